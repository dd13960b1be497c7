// Proves: watches have the IDs that their client chose, and progress is reported only once the cluster has confirmed it
// for all of them.
import { deepEqual, equal } from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { utf8 } from '../../../base/bytes.js';
import type { Init } from '../../../base/message-table.js';
import type { Caller, Stream, StreamEvents } from '../../../client/caller.js';
import { WatchRequest, WatchResponse } from '../../../gen/api.js';
import { WatchRequestSchema, WatchResponseSchema } from '../../../gen/etcdserverpb/rpc_pb.js';
import { RecordingCall } from '../../../server/fixtures/recording-call.js';
import { errors } from '../../../wire/errors.js';
import { decode, encode } from '../../../wire/proto/table-codec.js';
import { filtersOf } from './client-watcher.js';
import { respond, testedMethod } from './fixtures/tested-method.js';
import type { WatchProxy } from './watch-method.js';

const revision = 9;
const header = { clusterId: 0n, memberId: 0n, revision, raftTerm: 1 };

/** One upstream stream, which answers when the test says so. */
class Upstream {
  readonly requests: Init<WatchRequest>[] = [];
  isCanceled = false;
  isPaused = false;

  constructor(readonly events: StreamEvents<WatchResponse>) {}

  /** Confirms the oldest watch that waits for it. */
  confirm(at = revision): number {
    const index = this.requests.findIndex(({ createRequest }) => createRequest !== undefined);
    const watchId = this.requests.splice(index, 1)[0]?.createRequest?.watchId ?? -1;
    this.say({ header: { ...header, revision: at }, watchId, created: true });
    return watchId;
  }

  progress(at: number): void {
    this.say({ header: { ...header, revision: at }, watchId: -1 });
  }

  say(response: Init<WatchResponse>): void {
    respond(this.events, response);
  }

  put(watchId: number, key: string, modRevision: number): void {
    this.say({
      header: { ...header, revision: modRevision },
      watchId,
      events: [{ kv: { key: utf8(key), modRevision } }],
    });
  }
}

class Cluster implements Caller {
  readonly #streams: Upstream[] = [];

  /** The stream that was opened last. */
  get last(): Upstream {
    return this.#streams.at(-1) as Upstream;
  }

  call<_, Response>(): Promise<Response> {
    return Promise.resolve({ header } as Response);
  }

  open<Request, Response>(_method: unknown, events: StreamEvents<Response>): Stream<Request> {
    const stream = new Upstream(events as unknown as StreamEvents<WatchResponse>);
    this.#streams.push(stream);
    const nothing = () => {};
    const send = (request: unknown) => void stream.requests.push(request as Init<WatchRequest>);
    const cancel = () => void Object.assign(stream, { isCanceled: true });
    const pausing = (isPaused: boolean) => () => void Object.assign(stream, { isPaused });
    return { send, halfClose: nothing, cancel, pause: pausing(true), resume: pausing(false) };
  }
}

const turn = () => new Promise(setImmediate);

function connected(t: TestContext) {
  const cluster = new Cluster();
  const { method, pass, freeze } = testedMethod(cluster);
  t.after(() => method.close());
  const client = new RecordingCall(method);
  const ask = (request: Init<WatchRequest>) => {
    client.write(encode(WatchRequest, request));
    return turn();
  };
  const answers = () =>
    client.sent.splice(0).map((bytes) => {
      const { header, created, events } = decode(WatchResponse, bytes);
      return `${created ? 'created' : events.length > 0 ? 'event' : 'progress'} at ${header?.revision}`;
    });
  return { cluster, method, client, ask, answers, pass, freeze };
}

for (const isConfirmed of [false, true])
  test(`an answer to an earlier request, ${isConfirmed ? 'after' : 'before'} a replay is confirmed, is not for it`, async (t) => {
    const { cluster, ask, answers } = connected(t);
    await ask({ createRequest: { key: utf8('a'), startRevision: 5 } });
    const first = cluster.last;
    first.confirm();
    await ask({ progressRequest: {} });
    await ask({ createRequest: { key: utf8('b'), startRevision: 5 } });
    if (isConfirmed) first.confirm();
    first.progress(revision);
    deepEqual(answers(), ['created at 9', 'created at 9']);

    // No later answer on that stream could be told from an earlier one, unless the cluster is written to.
    equal(first.isCanceled, isConfirmed);
    if (!isConfirmed) return;
    cluster.last.confirm();
    cluster.last.put(cluster.last.confirm(), 'b', 7);
    cluster.last.progress(revision);
    deepEqual(answers(), ['event at 7', 'progress at 9']);
  });

test('a watch from now on starts where its feed is certain to have started', async (t) => {
  const { cluster, ask, answers } = connected(t);
  await ask({ createRequest: { key: utf8('a') } });
  const id = cluster.last.confirm(12);
  await turn();
  cluster.last.put(id, 'a', 12);
  cluster.last.put(id, 'a', 13);
  deepEqual(answers(), ['created at 12', 'event at 13']);
});

test('a watch fetches what was written before its feed started, and then moves to it', async (t) => {
  const { cluster, ask, answers } = connected(t);
  await ask({ createRequest: { key: utf8('a'), startRevision: 10 } });
  const shared = cluster.last;
  const id = shared.confirm(12);
  const own = cluster.last;
  equal(own.requests.at(-1)?.createRequest?.startRevision, 10);
  shared.put(id, 'a', 13);
  own.put(own.confirm(13), 'a', 11);
  own.progress(12);
  deepEqual([answers(), own.isCanceled], [['created at 9', 'event at 11', 'event at 13'], true]);
});

test('a progress request gets an answer of its own if another was already in flight', async (t) => {
  const { cluster, ask, answers } = connected(t);
  await ask({ createRequest: { key: utf8('a'), startRevision: 10 } });
  cluster.last.confirm();
  await ask({ progressRequest: {} });
  await ask({ progressRequest: {} });
  cluster.last.progress(10);
  cluster.last.progress(11);
  deepEqual(answers(), ['created at 9', 'progress at 10', 'progress at 11']);
});

test('a client that does not read pauses its replay, and not the feeds', async (t) => {
  const { cluster, client, ask } = connected(t);
  await ask({ createRequest: { key: utf8('live'), startRevision: 10 } });
  const shared = cluster.last;
  await ask({ createRequest: { key: utf8('old'), startRevision: 2 } });
  const own = cluster.last;
  client.writable = false;
  shared.put(shared.confirm(), 'live', 10);
  own.put(own.confirm(), 'old', 2);
  deepEqual([shared.isPaused, own.isPaused], [false, true]);
  client.drain();
  equal(own.isPaused, false);
});

for (const fragment of [false, true])
  test(`a replay asks for fragments only if its client does: ${fragment}`, async (t) => {
    const { cluster, ask } = connected(t);
    await ask({ createRequest: { key: utf8('a'), startRevision: 2, fragment } });
    equal(cluster.last.requests.at(-1)?.createRequest?.fragment, fragment);
  });

for (const hasEnded of [false, true])
  test(`a watch waits for the quota of an equal replay that ${hasEnded ? 'has ended' : 'runs'}, however late its rejection is read`, async (t) => {
    const { cluster, method, ask, pass, freeze } = connected(t);
    const cancelReason = errors.quotaExceeded.text;
    const reject = () => cluster.last.say({ header, watchId: -1, created: true, canceled: true, cancelReason });
    await ask({ createRequest: { key: utf8('a'), startRevision: 2 } });
    cluster.last.confirm();
    const other = new RecordingCall(method);
    other.write(encode(WatchRequest, { createRequest: { key: utf8('a'), startRevision: 2 } }));
    await turn();
    if (hasEnded) await ask({ cancelRequest: { watchId: 0 } });
    freeze(6000);
    reject();
    const isCanceled = () => other.sent.some((bytes) => decode(WatchResponse, bytes).canceled);
    equal(isCanceled(), false);
    pass(100);
    reject();
    equal(isCanceled(), hasEnded);
  });

test('a compacted watch is canceled upstream, because etcd would report no more progress', async (t) => {
  const { cluster, ask } = connected(t);
  await ask({ createRequest: { key: utf8('quiet'), startRevision: 5 } });
  await ask({ createRequest: { key: utf8('old'), startRevision: 2 } });
  cluster.last.confirm();
  const watchId = cluster.last.confirm();
  cluster.last.say({ header, watchId, canceled: true, compactRevision: 4 });
  deepEqual(cluster.last.requests.at(-1), { cancelRequest: { watchId } });
});

test('an id may be any number of 64 bits', async () => {
  const { method } = testedMethod(new Cluster());
  const client = new RecordingCall(method);
  for (const watchId of [2n ** 62n + 1n, -(2n ** 63n), 5n]) {
    const request = {
      requestUnion: { case: 'createRequest', value: { key: utf8('a'), watchId, startRevision: 10n } },
    } as const;
    client.write(toBinary(WatchRequestSchema, create(WatchRequestSchema, request)));
    await turn();
    equal(fromBinary(WatchResponseSchema, client.sent.pop() ?? utf8('')).watchId, watchId);
  }
  method.close();
});

const prefix = (name: string) => ({ key: utf8(`${name}/`), rangeEnd: utf8(`${name}0`) });

async function watching(method: WatchProxy, ...requests: Init<WatchRequest>['createRequest'][]) {
  const client = new RecordingCall(method);
  for (const createRequest of requests) client.write(encode(WatchRequest, { createRequest }));
  await turn();
  return client;
}

test('a watcher that resumes from the events in the proxy gets up to a thousand revisions in one response', async () => {
  const cluster = new Cluster();
  const { method } = testedMethod(cluster);
  await watching(method, prefix('a'));
  const id = cluster.last.confirm();
  await turn();
  for (let at = 10; at < 2410; at++) cluster.last.put(id, 'a/key', at);
  const { sent } = await watching(method, { ...prefix('a'), startRevision: 10 });
  const responses = sent.slice(1).map((bytes) => decode(WatchResponse, bytes));
  deepEqual(
    responses.map(({ events, header }) => `${events.length} up to ${header?.revision}`),
    ['1000 up to 1009', '1000 up to 2009', '400 up to 2409'],
  );
  method.close();
});

test('a feed whose events are too large for the member ends only the watchers that want all of them', async (t) => {
  const cluster = new Cluster();
  const { method } = testedMethod(cluster);
  t.after(() => method.close());
  const wide = { ...prefix('a'), prevKv: true };
  const clients = [await watching(method, wide)];
  const watchId = cluster.last.confirm();
  await turn();
  for (const other of [
    { key: utf8('a/config') },
    prefix('a'),
    { ...wide, filters: filtersOf({ noPut: false, noDelete: true }) },
  ]) {
    clients.push(await watching(method, other));
    cluster.last.confirm();
  }
  cluster.last.say({ header, watchId, canceled: true, compactRevision: 11 });
  deepEqual(
    clients.map(({ sent }) => sent.some((bytes) => decode(WatchResponse, bytes).canceled)),
    [true, false, false, false],
  );
  equal(method.stats().watchers, 3);
});

test('watchers share an upstream watch only if they want the same events, and an unused one is closed', async () => {
  const cluster = new Cluster();
  const { method, pass } = testedMethod(cluster);
  const clients: RecordingCall[] = [];
  const counts: number[] = [];
  for (const request of [
    prefix('a'),
    { ...prefix('a'), progressNotify: true, fragment: true },
    { key: utf8('a/config') },
    { ...prefix('a'), prevKv: true },
  ]) {
    clients.push(await watching(method, request));
    if (cluster.last.requests.some(({ createRequest }) => createRequest)) cluster.last.confirm();
    counts.push(method.stats().feeds);
  }
  for (const client of clients.slice(0, 2)) client.cancel();
  for (const ms of [29_000, 1000]) {
    pass(ms);
    counts.push(method.stats().feeds);
  }
  deepEqual(counts, [1, 1, 2, 3, 3, 2]);
});

test('the logic of the watches has no clock and no timer of its own', () => {
  const folder = new URL('../../../../src/proxy/grpc/watch/', import.meta.url);
  const modules = readdirSync(folder).filter((name) => /(?<!\.test)\.ts$/.test(name));
  const clock = /\b(performance|Date|setTimeout|setInterval|setImmediate)\b/;
  deepEqual(
    modules.filter((name) => clock.test(readFileSync(new URL(name, folder), 'utf8'))),
    [],
  );
});
