// Proves: a member lists only the events that happened while it served, and names them as they happened.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { KV } from '../../gen/etcdserverpb/rpc_pb.js';
import { backgroundContext } from '../../member/ports/member-api.js';
import { MemoryServers } from '../../server/fixtures/memory-servers.js';

const ignored = { context: backgroundContext, changed() {}, failed() {} };

/** Three founders with a compacted history, and a fourth member that is added some seconds before it starts. */
function grown(isLearner: boolean) {
  const servers = new MemoryServers(3, { strictReconfigCheck: false });
  servers.pass(2000);
  servers.request(1, KV.method.put, { key: utf8('a') });
  servers.request(1, KV.method.compact, { revision: 2n });
  servers.pass(2000);
  const id = 4n as MemberId;
  const { reconfiguration } = servers.untilLeader().assembled;
  const added = servers.join(id);
  servers.isolate(4);
  reconfiguration.add({ id, name: '', peerUrls: ['http://4'], clientUrls: [], isLearner }, ignored);
  servers.pass(2000);
  servers.heal();
  servers.until(() => added.assembled.background.publication.done, 'a published member');
  servers.pass(2000);
  const eventsOf = (number: number) =>
    servers.member(number).server.recorder.events.newest.map(({ kind, about }) => `${kind} ${about}`.trim());
  return { servers, eventsOf, promote: () => reconfiguration.promote(id, undefined, ignored) };
}

test('a new member does not take the log that it replays for news', () => {
  const { servers, eventsOf, promote } = grown(true);
  deepEqual(eventsOf(4), []);
  promote();
  servers.pass(2000);
  deepEqual(eventsOf(4), ['votes m4']);
});

test('an added voter is not promoted, and is named once it has started', () => {
  deepEqual(grown(false).eventsOf(1), ['added m4', 'compacted 2']);
});

test('a leader that a member finds again has not become the leader again', () => {
  const servers = new MemoryServers(3);
  const follower = (Number(servers.untilLeader().id) % 3) + 1;
  servers.pass(2000);
  servers.isolate(follower);
  servers.pass(6000);
  servers.heal();
  servers.pass(4000);
  deepEqual(
    servers.member(follower).server.recorder.events.newest.map(({ kind }) => kind),
    ['leaderless'],
  );
});
