// Proves: nothing of a history that a restore has discarded reaches a new watch, and running watches are told when they
// must act: after a restore, and when their token has expired.
import { deepEqual, equal } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { utf8 } from '../../../base/bytes.js';
import type { Init } from '../../../base/message-table.js';
import type { Caller, Stream, StreamEvents } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
import { type RangeRequest, WatchRequest, WatchResponse } from '../../../gen/api.js';
import { RecordingCall } from '../../../testing/recording-call.js';
import { errors } from '../../../wire/errors.js';
import { grpcCode } from '../../../wire/grpc/service.js';
import { decode, encode } from '../../../wire/proto/table-codec.js';
import { JoiningWatchMethod } from './watch-method.js';

const key = utf8('key');

/** One key, whose values have the revisions from 2 on. */
class Cluster implements Caller {
  values: string[] = [];
  clusterId = 1n;
  raftTerm = 3;
  /** How many revisions the member is behind the leader. */
  lag = 0;
  refusal = '';
  readonly #streams = new Map<StreamEvents<WatchResponse>, Map<number, number>>();

  #header(lag = this.lag) {
    return { clusterId: this.clusterId, memberId: 1n, revision: this.values.length + 1 - lag, raftTerm: this.raftTerm };
  }

  call<Request, Response>(_method: unknown, request: Init<Request>): Promise<Response> {
    const { serializable } = request as Init<RangeRequest>;
    return Promise.resolve({ header: this.#header(serializable === true ? this.lag : 0) } as Response);
  }

  open<Request, Response>(_method: unknown, given: StreamEvents<Response>): Stream<Request> {
    const events = given as unknown as StreamEvents<WatchResponse>;
    this.#streams.set(events, new Map());
    const nothing = () => {};
    const send = (request: unknown) => queueMicrotask(() => this.#serve(events, request as Init<WatchRequest>));
    return { send, cancel: () => this.#streams.delete(events), halfClose: nothing, pause: nothing, resume: nothing };
  }

  #serve(events: StreamEvents<WatchResponse>, { createRequest, cancelRequest }: Init<WatchRequest>): void {
    if (cancelRequest !== undefined) this.#streams.get(events)?.delete(cancelRequest.watchId ?? 0);
    if (createRequest === undefined) return;
    const { watchId = 0, startRevision = 0 } = createRequest;
    if (this.refusal !== '')
      return this.#send(events, { watchId: -1, created: true, canceled: true, cancelReason: this.refusal });
    this.#streams.get(events)?.set(watchId, startRevision);
    this.#send(events, { watchId, created: true });
    this.put();
  }

  #send(events: StreamEvents<WatchResponse>, response: Init<WatchResponse>): void {
    events.message(decode(WatchResponse, encode(WatchResponse, { header: this.#header(), ...response })));
  }

  put(...values: readonly string[]): void {
    this.values.push(...values);
    for (const [stream, watches] of this.#streams)
      for (const [watchId, next] of watches) {
        const kvs = this.values.map((value, at) => ({ key, value: utf8(value), modRevision: at + 2 })).slice(next - 2);
        if (kvs.length === 0) continue;
        watches.set(watchId, next + kvs.length);
        this.#send(stream, { watchId, events: kvs.map((kv) => ({ kv })) });
      }
  }

  /** The member stops. Unless the proxy `notices`, its streams only fall silent. */
  restart(notices = true): void {
    const streams = [...this.#streams.keys()];
    this.#streams.clear();
    if (notices) for (const stream of streams) stream.ended(new EtcdError(grpcCode.unavailable, 'connection lost'));
  }
}

async function watched(t: TestContext) {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const cluster = new Cluster();
  const seen = { restores: 0 };
  const method = new JoiningWatchMethod(cluster, { changed() {}, restored: () => void seen.restores++ });
  t.after(() => method.close());
  const settle = async () => {
    t.mock.timers.tick(1_000);
    await new Promise(setImmediate);
  };
  const watch = async (startRevision: number) => {
    const call = new RecordingCall(method);
    call.write(encode(WatchRequest, { createRequest: { key, startRevision } }));
    await settle();
    return call;
  };
  const old = await watch(2);
  cluster.put('kept', 'lost 1', 'lost 2');
  deepEqual(valuesOf(old), ['kept', 'lost 1', 'lost 2']);
  return { cluster, old, watch, settle, seen };
}

const valuesOf = ({ sent }: RecordingCall): readonly string[] =>
  sent.flatMap((bytes) => decode(WatchResponse, bytes).events).map(({ kv }) => Buffer.from(kv?.value ?? []).toString());

const overtaken = ['kept', 'a', 'b', 'c'];
const restores = {
  'a lower revision': { values: ['kept'] },
  'another cluster id': { values: overtaken, clusterId: 2n },
  'a lower term': { values: overtaken, raftTerm: 2 },
};

for (const [sign, state] of Object.entries(restores))
  for (const notices of [true, false])
    test(`a restore with ${sign}, ${notices ? 'after' : 'before'} the old stream has ended`, async (t) => {
      const { cluster, old, watch, settle, seen } = await watched(t);
      cluster.restart(notices);
      Object.assign(cluster, structuredClone(state));
      await settle();
      equal(old.ended, notices);
      const fresh = await watch(3);
      cluster.put('real');
      deepEqual(valuesOf(fresh), cluster.values.slice(1));
      equal(old.status?.code, grpcCode.unavailable);
      equal(fresh.ended, false);
      equal(seen.restores, 1);
    });

for (const isLeft of [false, true])
  test(`a restore that nothing shows, when the old watch ${isLeft ? 'has ended' : 'goes on'}`, async (t) => {
    const { cluster, old, watch, settle } = await watched(t);
    if (isLeft) old.cancel();
    cluster.restart();
    cluster.values = [...overtaken];
    await settle();
    const fresh = await watch(3);
    cluster.put('real');
    deepEqual(valuesOf(fresh), ['a', 'b', 'c', 'real']);
  });

test('a member that is behind is no restore', async (t) => {
  const { cluster, old, watch, settle, seen } = await watched(t);
  cluster.restart();
  cluster.lag = 2;
  await settle();
  const fresh = await watch(3);
  cluster.put('next');
  deepEqual(valuesOf(old), cluster.values);
  deepEqual(valuesOf(fresh), cluster.values.slice(1));
  deepEqual([old.ended, seen.restores], [false, 0]);
});

for (const error of ['invalidAuthToken', 'authOldRevision', 'userEmpty', 'permissionDenied'] as const)
  test(`a running watch that the next member refuses with ${error}`, async (t) => {
    const { cluster, old, settle } = await watched(t);
    cluster.restart();
    cluster.refusal = errors[error].text;
    await settle();
    const { canceled } = decode(WatchResponse, old.sent.at(-1) ?? key);
    const expected = error === 'permissionDenied' ? [true, undefined] : [false, grpcCode.unavailable];
    deepEqual([canceled, old.status?.code], expected);
  });
