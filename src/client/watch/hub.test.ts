// Proves: a watch loses no event to etcd's late progress notifications, and spares etcd the cost of fragments.
import { deepEqual, equal } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import type { Init } from '../../base/message-table.js';
import { type WatchRequest, WatchResponse } from '../../gen/api.js';
import { decode, encode } from '../../wire/proto/table-codec.js';
import type { StreamEvents } from '../caller.js';
import type { ClosableCaller } from '../etcd.js';
import { Etcd, EtcdError } from '../index.js';

class ScriptedStream {
  readonly sent: Init<WatchRequest>[] = [];

  constructor(readonly events: StreamEvents<WatchResponse>) {}

  send(request: Init<WatchRequest>): void {
    this.sent.push(request);
  }

  cancel(): void {}

  get latest() {
    return this.sent.findLast(({ createRequest }) => createRequest)?.createRequest;
  }

  /** Responds to the latest watch, unless the response names another. */
  say(response: Init<WatchResponse>): Promise<void> {
    this.events.message(decode(WatchResponse, encode(WatchResponse, { watchId: this.latest?.watchId, ...response })));
    return turn();
  }
}

/** Starts a watch at revision 5. `last` returns the newest stream. */
async function watching(t: TestContext, { isCompacted = false } = {}) {
  const streams: ScriptedStream[] = [];
  const last = () => streams.at(-1) as ScriptedStream;
  const etcd = new Etcd({
    call: () => (isCompacted ? Promise.reject(EtcdError.of('compacted')) : Promise.resolve({})),
    open: (_: unknown, events: StreamEvents<WatchResponse>) => streams.push(new ScriptedStream(events)) && last(),
    close() {},
  } as unknown as ClosableCaller);
  t.after(() => etcd.close());
  const watch = etcd.watch('a', { revision: 5 });
  await last().say(created);
  const askProgress = () => {
    watch.reached(9).catch(() => {});
    return turn();
  };
  return { etcd, watch, last, askProgress };
}

const created = { created: true, header: { revision: 9 } };
const progress = { watchId: -1, header: { revision: 9 } };
const put = (modRevision: number, bytes = 0) => ({
  kv: { key: Uint8Array.of(97), value: new Uint8Array(bytes), modRevision },
});

test('a watch that resumes after its reader fell behind ignores the answer to an earlier request', async (t) => {
  const { watch, last, askProgress } = await watching(t);
  await askProgress();
  const requested = last();
  await requested.say(created);
  await requested.say({ events: [put(5, 5 << 20)] });
  await watch.next();
  await last().say(created);
  await requested.say(progress);
  await last().say({ events: [put(6), put(10)] });
  equal((await watch.next()).value?.revision, 6);
});

test('progress on the shared stream does not count for a watch that may be newer than the request', async (t) => {
  const { etcd, watch, last, askProgress } = await watching(t, { isCompacted: true });
  const shared = last();
  void watch.next();
  await askProgress();
  await last().say(created);
  const newer = etcd.watch('a', { revision: 8 });
  await shared.say(created);
  await shared.say(progress);
  await shared.say({ events: [put(8), put(10)] });
  equal(watch.revision, 9);
  equal((await newer.next()).value?.revision, 8);
});

test('the shared stream is not asked for progress unless its own member has passed the test', async (t) => {
  for (const response of [progress, { created: true, header: { memberId: 2n } }]) {
    const { last, askProgress } = await watching(t, { isCompacted: true });
    const shared = last();
    await askProgress();
    await last().say(response);
    deepEqual(shared.sent.flatMap(Object.keys), ['createRequest']);
  }
});

test('a watch asks for fragments only if it may have history to fetch', async (t) => {
  const { etcd, last } = await watching(t);
  equal(last().latest?.fragment, true);
  etcd.watch('b');
  await turn();
  equal(last().latest?.fragment, false);
});
