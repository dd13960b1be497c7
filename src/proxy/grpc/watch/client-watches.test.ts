// Proves: watches have the IDs that their client chose, and progress is reported only once the cluster has confirmed it
// for all of them.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { utf8 } from '../../../base/bytes.js';
import type { Init } from '../../../base/message-table.js';
import type { Caller, Stream, StreamEvents } from '../../../client/caller.js';
import { WatchRequest, WatchResponse } from '../../../gen/api.js';
import { WatchRequestSchema, WatchResponseSchema } from '../../../gen/etcdserverpb/rpc_pb.js';
import { RecordingCall } from '../../../server/fixtures/recording-call.js';
import { decode, encode } from '../../../wire/proto/table-codec.js';
import { Span } from '../span.js';
import { JoiningWatchMethod } from './watch-method.js';

const revision = 9;
const header = { clusterId: 0n, memberId: 0n, revision, raftTerm: 1 };

/** Answers when the test says so. */
class Cluster implements Caller {
  readonly #requests: Init<WatchRequest>[] = [];
  #events: StreamEvents<WatchResponse> | undefined;

  call<_, Response>(): Promise<Response> {
    return Promise.resolve({ header } as Response);
  }

  open<Request, Response>(_method: unknown, events: StreamEvents<Response>): Stream<Request> {
    this.#events = events as unknown as StreamEvents<WatchResponse>;
    const nothing = () => {};
    const send = (request: unknown) => void this.#requests.push(request as Init<WatchRequest>);
    return { send, halfClose: nothing, cancel: nothing, pause: nothing, resume: nothing };
  }

  /** Answers the oldest request. */
  answer(): number {
    const request = this.#requests.shift();
    const created = request?.createRequest !== undefined;
    const watchId = request?.createRequest?.watchId ?? -1;
    this.say({ header, watchId, created });
    return Number(watchId);
  }

  say(response: Init<WatchResponse>): void {
    this.#events?.message(decode(WatchResponse, encode(WatchResponse, response)));
  }

  put(watchId: number, key: string, modRevision: number): void {
    this.say({
      header: { ...header, revision: modRevision },
      watchId,
      events: [{ kv: { key: utf8(key), modRevision } }],
    });
  }
}

const turn = () => new Promise(setImmediate);

test('a watch that begins after a progress request is not part of the answer', async () => {
  const cluster = new Cluster();
  const method = new JoiningWatchMethod(cluster, () => {});
  const client = new RecordingCall(method);
  const ask = (request: Init<WatchRequest>) => client.write(encode(WatchRequest, request));
  const answers = () =>
    client.sent.splice(0).map((bytes) => {
      const { watchId, created } = decode(WatchResponse, bytes);
      return created ? `created ${watchId}` : `progress of ${watchId}`;
    });

  ask({ createRequest: { key: utf8('a'), startRevision: 5 } });
  await turn();
  cluster.answer();
  ask({ progressRequest: {} });
  ask({ createRequest: { key: utf8('b'), startRevision: 5 } });
  await turn();
  deepEqual(answers(), ['created 0', 'created 1']);
  cluster.answer();
  deepEqual(answers(), []);

  cluster.answer();
  cluster.answer();
  deepEqual(answers(), ['progress of -1']);
  method.close();
});

test('an id may be any number of 64 bits', async () => {
  const method = new JoiningWatchMethod(new Cluster(), () => {});
  const client = new RecordingCall(method);
  for (const watchId of [2n ** 62n + 1n, -(2n ** 63n), 5n]) {
    const request = { requestUnion: { case: 'createRequest', value: { key: utf8('a'), watchId } } } as const;
    client.write(toBinary(WatchRequestSchema, create(WatchRequestSchema, request)));
    await turn();
    equal(fromBinary(WatchResponseSchema, client.sent.pop() ?? utf8('')).watchId, watchId);
  }
  method.close();
});

const prefix = (name: string) => ({ key: utf8(`${name}/`), rangeEnd: utf8(`${name}0`) });

async function watching(method: JoiningWatchMethod, ...requests: Init<WatchRequest>['createRequest'][]) {
  const client = new RecordingCall(method);
  for (const createRequest of requests) client.write(encode(WatchRequest, { createRequest }));
  await turn();
  return client;
}

test('a watcher that resumes from the events in the proxy gets up to a thousand revisions in one response', async () => {
  const cluster = new Cluster();
  const method = new JoiningWatchMethod(cluster, () => {});
  await watching(method, prefix('a'));
  const id = cluster.answer();
  for (let at = 10; at < 2410; at++) cluster.put(id, at % 2 === 0 ? 'a/even' : 'a/odd', at);
  const { sent } = await watching(method, { key: utf8('a/even'), startRevision: 10 });
  const responses = sent.slice(1).map((bytes) => decode(WatchResponse, bytes));
  deepEqual(
    responses.map(({ events, header }) => `${events.length} up to ${header?.revision}`),
    ['1000 up to 2009', '200 up to 2409'],
  );
  method.close();
});

test('an event is not compared with the ranges of other watchers', async (t) => {
  for (const isCovered of [false, true]) {
    const cluster = new Cluster();
    const method = new JoiningWatchMethod(cluster, () => {});
    const { sent } = await watching(method, prefix('a'));
    const id = cluster.answer();
    await watching(method, ...Array.from({ length: 200 }, (_, i) => prefix(isCovered ? `a/${i}` : `b${i}`)));
    const spies = [t.mock.method(Span.prototype, 'has'), t.mock.method(Span.prototype, 'covers')];
    cluster.put(id, 'a/key', 10);
    deepEqual([sent.length, ...spies.map(({ mock }) => mock.callCount())], [2, 0, 0]);
    t.mock.restoreAll();
    method.close();
  }
});
