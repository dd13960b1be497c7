// Proves: a watch believes only those reports of progress that no event can follow.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { Init } from '../../base/message-table.js';
import { type Event, WatchResponse } from '../../gen/api.js';
import { decode, encode } from '../../wire/proto/table-codec.js';
import type { Caller, Stream, StreamEvents } from '../caller.js';
import { EtcdError } from '../errors.js';
import { WatchStream } from './stream.js';
import { Watcher } from './watcher.js';

const span = { key: new Uint8Array([1]), rangeEnd: new Uint8Array(), filters: [], prevKv: false };

/** A stream with a watch from revision 5 on, whose server says what the test wants. */
function watching() {
  const server: { says(response: Init<WatchResponse>): void } = { says: () => {} };
  const caller = {
    call: () => Promise.reject(new Error('only streams')),
    open: (_method: unknown, events: StreamEvents<unknown>): Stream<unknown> => {
      server.says = (response) => events.message(decode(WatchResponse, encode(WatchResponse, response)));
      return { send() {}, halfClose() {}, cancel() {}, pause() {}, resume() {} };
    },
  } as Caller;
  const nothing = () => {};
  const stream = new WatchStream(caller, { accepted: nothing, rejected: nothing, lost: nothing });
  const watcher = new Watcher({ attach: nothing, detach: nothing }, span, 5);
  return { server, stream, watcher };
}

const progress = (revision: number) => ({ watchId: -1, header: { revision } });
const event = (modRevision: number): Init<Event> => ({ kv: { key: span.key, modRevision } });

test('progress is that of all watches which have begun', async () => {
  const { server, stream, watcher } = watching();
  stream.probeProgress();
  stream.create(watcher);
  server.says({ created: true, header: { revision: 7 } });
  void watcher.next();
  equal(watcher.revision, 4);
  server.says(progress(7));
  equal(watcher.revision, 7);
});

test('a server that reports progress before there is a watch is not believed', async () => {
  const { server, stream, watcher } = watching();
  stream.probeProgress();
  server.says(progress(7));
  stream.create(watcher);
  server.says({ created: true, header: { revision: 7 } });
  server.says(progress(7));
  server.says({ events: [event(6)] });
  equal((await watcher.next())?.event.kv?.modRevision, 6);
});

test('the last event of a revision is known, also if it comes in parts', async () => {
  const { server, stream, watcher } = watching();
  stream.create(watcher);
  server.says({ created: true });
  server.says({ events: [event(6), event(6), event(7)], fragment: true });
  server.says({ events: [event(7)], fragment: true });
  server.says({ events: [event(8)] });
  const seen = [];
  for (let i = 0; i < 5; i++) {
    const reported = await watcher.next();
    seen.push([reported?.event.kv?.modRevision, reported?.isLast]);
  }
  deepEqual(seen, [
    [6, false],
    [6, true],
    [7, false],
    [7, true],
    [8, true],
  ]);
});

test('a resumed watch that a quota refuses is created again', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const [before, { server, stream }] = [watching(), watching()];
  before.stream.create(before.watcher);
  before.server.says({ created: true });
  stream.create(before.watcher);
  server.says({ watchId: -1, created: true, canceled: true, cancelReason: 'quorate: quota exceeded: user a' });
  t.mock.timers.tick(1000);
  server.says({ watchId: 1, created: true });
  server.says({ watchId: 1, events: [event(6)] });
  equal(before.watcher.nextRevision, 7);
});

test('after a compaction, only an owner that could not recover waits for a silent member', async () => {
  const caller = {
    call: () => Promise.reject(EtcdError.of('compacted')),
    open: () => ({ send() {}, cancel() {} }),
  } as unknown as Caller;
  const left: boolean[] = [];
  for (const endsOnCompaction of [true, false]) {
    const lost = () => void left.push(endsOnCompaction);
    const stream = new WatchStream(caller, { endsOnCompaction, accepted() {}, rejected() {}, lost });
    stream.create(watching().watcher);
    stream.silent(false);
  }
  await new Promise(setImmediate);
  deepEqual(left, [false]);
});
