// Proves: nothing of a history that a restore has discarded reaches a new watch, and running watches are told when they
// must act: after a restore, and when their token has expired.
import { deepEqual, equal } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { utf8 } from '../../../base/bytes.js';
import type { Init } from '../../../base/message-table.js';
import type { Caller, Stream, StreamEvents } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
import { WatchRequest, WatchResponse } from '../../../gen/api.js';
import { RecordingCall } from '../../../server/fixtures/recording-call.js';
import { errors } from '../../../wire/errors.js';
import { grpcCode } from '../../../wire/grpc/service.js';
import { decode, encode } from '../../../wire/proto/table-codec.js';
import { respond, testedMethod } from './fixtures/tested-method.js';

const key = utf8('key');

/** One key, whose values have the revisions from 2 on. */
class Cluster implements Caller {
  values: string[] = [];
  refusal = '';
  /** New streams wait, as they do while the channel looks for a restore. */
  isHeld = false;
  readonly #streams = new Map<StreamEvents<WatchResponse>, Map<number, number>>();

  #header() {
    return { clusterId: 1n, memberId: 1n, revision: this.values.length + 1, raftTerm: 1 };
  }

  call<_, Response>(): Promise<Response> {
    return Promise.resolve({ header: this.#header() } as Response);
  }

  open<Request, Response>(_method: unknown, listener: StreamEvents<Response>): Stream<Request> {
    const events = listener as unknown as StreamEvents<WatchResponse>;
    this.#streams.set(events, new Map());
    const nothing = () => {};
    const send = (request: unknown) => queueMicrotask(() => this.#serve(events, request as Init<WatchRequest>));
    return { send, cancel: () => this.#streams.delete(events), halfClose: nothing, pause: nothing, resume: nothing };
  }

  #serve(events: StreamEvents<WatchResponse>, { createRequest, cancelRequest }: Init<WatchRequest>): void {
    if (cancelRequest !== undefined) this.#streams.get(events)?.delete(cancelRequest.watchId ?? 0);
    if (createRequest === undefined || this.isHeld) return;
    const { watchId = 0, startRevision = 0 } = createRequest;
    if (this.refusal !== '')
      return this.#send(events, { watchId: -1, created: true, canceled: true, cancelReason: this.refusal });
    this.#streams.get(events)?.set(watchId, startRevision || this.values.length + 2);
    this.#send(events, { watchId, created: true });
    this.put();
  }

  #send(events: StreamEvents<WatchResponse>, response: Init<WatchResponse>): void {
    respond(events, { header: this.#header(), ...response });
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

  progress(revision: number): void {
    for (const [stream, watches] of this.#streams)
      for (const watchId of watches.keys()) this.#send(stream, { watchId, header: { ...this.#header(), revision } });
  }

  /** The member stops. Unless the proxy `notices`, its streams only fall silent. */
  restart(notices = true): void {
    const streams = [...this.#streams.keys()];
    this.#streams.clear();
    if (notices) for (const stream of streams) stream.ended(new EtcdError(grpcCode.unavailable, 'connection lost'));
  }
}

async function watched(t: TestContext) {
  const cluster = new Cluster();
  const { method, pass } = testedMethod(cluster);
  t.after(() => method.close());
  const settle = async () => {
    pass(1_000);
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
  return { cluster, old, watch, settle, method };
}

const valuesOf = ({ sent }: RecordingCall): readonly string[] =>
  sent.flatMap((bytes) => decode(WatchResponse, bytes).events).map(({ kv }) => Buffer.from(kv?.value ?? []).toString());

const overtaken = ['kept', 'a', 'b', 'c'];

for (const notices of [true, false])
  test(`a restore is reported ${notices ? 'after' : 'before'} the old stream has ended`, async (t) => {
    const { cluster, old, watch, method } = await watched(t);
    cluster.restart(notices);
    cluster.values = ['kept'];
    cluster.isHeld = true;
    const early = notices ? [await watch(3)] : [];
    cluster.isHeld = false;
    method.restored();
    equal(old.status?.code, grpcCode.unavailable);
    const fresh = [...early, await watch(3)];
    cluster.put('real');
    for (const call of fresh) deepEqual([valuesOf(call), call.ended], [['real'], false]);
  });

test('after a restart, a watch goes on unnoticed', async (t) => {
  const { cluster, old, settle } = await watched(t);
  cluster.restart();
  cluster.put('missed');
  await settle();
  deepEqual([valuesOf(old), old.ended], [cluster.values, false]);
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

const endings: Record<string, (setup: Awaited<ReturnType<typeof watched>>) => unknown> = {
  'its client must log in again': ({ cluster, settle }) => {
    cluster.restart();
    cluster.refusal = errors.invalidAuthToken.text;
    return settle();
  },
  'the proxy stops': ({ method, old }) => method.beforeEnd(old),
  'the cluster is restored': ({ method }) => method.restored(),
};

for (const [ending, end] of Object.entries(endings))
  test(`the progress that a quiet watch gets when ${ending}`, async (t) => {
    const setup = await watched(t);
    setup.cluster.progress(50);
    const before = setup.old.sent.length;
    await end(setup);
    const sent = setup.old.sent.slice(before).map((bytes) => decode(WatchResponse, bytes));
    deepEqual(
      sent.map(({ watchId, header }) => [watchId, header?.revision]),
      ending.includes('restored') ? [] : [[0, 50]],
    );
  });

test('a watch from "now" without events gets progress when the proxy stops, even if nothing was written since', async (t) => {
  const { watch, method } = await watched(t);
  const fresh = await watch(0);
  method.beforeEnd(fresh);
  const sent = fresh.sent.map((bytes) => decode(WatchResponse, bytes));
  deepEqual(
    sent.map(({ created, header }) => [created, header?.revision]),
    [
      [true, 4],
      [false, 4],
    ],
  );
});
