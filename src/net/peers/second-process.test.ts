// Proves: of two processes with one member's ID, the one at the listed URL gets the messages, and the other is told.
import { deepEqual, equal } from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { messageType } from '../../wire/raftpb/types.js';
import { a, b, closeAll, message, Place, until } from '../fixtures/peers.js';

afterEach(closeAll);

/** Connects `a` to `b`, and starts a second process with the ID of `b` that has not called yet. */
async function withSecond() {
  const places = { left: new Place(a), first: new Place(b), second: new Place(b) };
  for (const [processId, place] of Object.entries(places)) await Object.assign(place, { processId }).start();
  const { left, first } = places;
  left.transport?.add(b, [first.url]);
  first.transport?.add(a, [left.url]);
  const streams = () => left.log.lines.filter(({ msg }) => msg.startsWith('established TCP streaming')).length;
  await until(() => streams() === 4, 'streams');
  return places;
}

test('a clone is told to stop, and gets no message', async () => {
  const { left, first, second } = await withSecond();
  second.transport?.add(a, [left.url]);
  await until(() => second.displaced > 0, 'the rejection');
  left.transport?.send(b, message(messageType.heartbeat, a, b));
  await until(() => first.received.length === 1, 'the message');
  deepEqual([first.displaced, second.received], [0, []]);
});

test('a member that has moved loses no post while the old connections are open, and the old process is told', async () => {
  const { left, first, second } = await withSecond();
  left.transport?.update(b, [second.url]);
  second.transport?.add(a, [left.url]);
  second.transport?.send(a, message(messageType.heartbeatResp, b, a));
  await until(() => first.displaced > 0 && left.received.length === 1, 'the rejection and the post');
  equal(second.displaced, 0);
});
