// Proves: the watch stream answers every request like etcd, and sends events in whole, ordered responses.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { utf8 } from '../base/bytes.js';
import type { ClusterId, MemberId } from '../base/ids.js';
import { TaskQueue } from '../base/tasks/task-queue.js';
import {
  WatchCreateRequest_FilterType as Filter,
  type WatchCreateRequestSchema,
  WatchRequestSchema,
  type WatchResponse,
  WatchResponseSchema,
} from '../gen/etcdserverpb/rpc_pb.js';
import type { MemberApi } from '../member/ports/member-api.js';
import { WatchHub } from '../mvcc/watch/hub.js';
import { PlainHistory } from '../server/fixtures/plain-history.js';
import { RecordingCall } from '../server/fixtures/recording-call.js';
import { RecordingGuard } from '../server/fixtures/recording-guard.js';
import { grpcCode } from '../wire/grpc/service.js';
import { TransitBudget } from '../wire/transit/budget.js';
import { Responder } from './responder.js';
import { WatchMethod } from './watch.js';

class Server {
  readonly history = new PlainHistory();
  readonly hub = new WatchHub(this.history);
  readonly taskQueue = new TaskQueue();
  readonly transit = new TransitBudget();
  nowMs = 0;
  readonly guard = new RecordingGuard();
  readonly method: WatchMethod;

  constructor(maxRequestBytes = 1_572_864) {
    this.history.listener = this.hub;
    const { history } = this;
    const member: Partial<MemberApi> = {
      clusterId: 0xc1n as ClusterId,
      memberId: 0xa2n as MemberId,
      term: 7,
      nowMs: () => this.nowMs,
      get revision() {
        return history.revision;
      },
    };
    const deps = {
      hub: this.hub,
      taskQueue: this.taskQueue,
      transit: this.transit,
      random: (below: number) => below - 1,
    };
    const options = { maxRequestBytes, progressNotifyMs: 1000 };
    this.method = new WatchMethod({ ...deps, answers: new Responder(member as MemberApi, this.guard) }, options);
  }

  put(key: string, value: string): void {
    this.history.write([[utf8(key), utf8(value)]]);
  }

  open(headers: Record<string, string> = {}): Client {
    return new Client(new RecordingCall(this.method, '/test', headers));
  }
}

class Client {
  #taken = 0;
  constructor(readonly call: RecordingCall) {}

  create(fields: MessageInitShape<typeof WatchCreateRequestSchema>): WatchResponse[] {
    return this.request({ requestUnion: { case: 'createRequest', value: fields } });
  }

  cancel(watchId: bigint): WatchResponse[] {
    return this.request({ requestUnion: { case: 'cancelRequest', value: { watchId } } });
  }

  progress(): WatchResponse[] {
    return this.request({ requestUnion: { case: 'progressRequest', value: {} } });
  }

  request(fields: MessageInitShape<typeof WatchRequestSchema>): WatchResponse[] {
    this.call.write(toBinary(WatchRequestSchema, create(WatchRequestSchema, fields)));
    return this.take();
  }

  /** The responses since the last call. */
  take(): WatchResponse[] {
    const fresh = this.call.sent.slice(this.#taken);
    this.#taken = this.call.sent.length;
    return fresh.map((bytes) => fromBinary(WatchResponseSchema, bytes));
  }
}

/** A response in short form: `id@revision flags events`. */
function brief(response: WatchResponse): string {
  const words = [`${response.watchId}@${response.header?.revision}`];
  if (response.created) words.push('created');
  if (response.canceled) words.push('canceled');
  if (response.fragment) words.push('fragment');
  if (response.compactRevision !== 0n) words.push(`compact=${response.compactRevision}`);
  if (response.cancelReason !== '') words.push(response.cancelReason);
  for (const { type, kv, prevKv } of response.events) {
    const text = (bytes?: Uint8Array) => new TextDecoder().decode(bytes);
    const previous = prevKv === undefined ? '' : ` was ${text(prevKv.value)}`;
    words.push(`${type === 0 ? 'put' : 'delete'} ${text(kv?.key)}=${text(kv?.value)}/${kv?.modRevision}${previous}`);
  }
  return words.join(' ');
}

const key = utf8('k');
const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

test('create, events, cancel', () => {
  const server = new Server();
  const client = server.open();
  const [created] = client.create({ key });
  equal(created?.header?.clusterId, 0xc1n);
  equal(created?.header?.memberId, 0xa2n);
  equal(created?.header?.raftTerm, 7n);
  equal(created && brief(created), '0@1 created');
  deepEqual(client.create({ ...all, prevKv: true }).map(brief), ['1@1 created']);
  deepEqual(client.create({ key, filters: [Filter.NOPUT] }).map(brief), ['2@1 created']);
  server.put('k', 'x');
  deepEqual(client.take().map(brief).sort(), ['0@2 put k=x/2', '1@2 put k=x/2']);
  server.put('k', 'y');
  deepEqual(client.take().map(brief).sort(), ['0@3 put k=y/3', '1@3 put k=y/3 was x']);
  server.history.write([[key, undefined]]);
  deepEqual(client.take().map(brief).sort(), ['0@4 delete k=/4', '1@4 delete k=/4 was y', '2@4 delete k=/4']);
  deepEqual(client.cancel(0n).map(brief), ['0@4 canceled']);
  deepEqual(client.cancel(0n), []);
  deepEqual(client.cancel(99n), []);
  deepEqual(client.create({ key, watchId: -1n }).map(brief), ['-1@4 created']);
  deepEqual(client.create({ key, watchId: 2n ** 63n - 1n }).map(brief), ['9223372036854775807@4 created']);
  server.put('other', '');
  deepEqual(client.take().map(brief), ['1@5 put other=/5']);
  client.call.cancel();
  equal(server.hub.watchers, 0);
  equal(server.hub.streams, 0);
});

test('a refused creation has a reason, and the stream stays open', () => {
  const server = new Server();
  const client = server.open();
  const reasons = (responses: WatchResponse[]) => responses.map(brief);
  const compacted = 'etcdserver: mvcc: required revision has been compacted';
  deepEqual(reasons(client.create({ key, startRevision: -1n })), [`-1@1 created canceled ${compacted}`]);
  const empty = '-1@1 created canceled mvcc: watcher range is empty';
  deepEqual(reasons(client.create({ key, rangeEnd: key })), [empty]);
  deepEqual(reasons(client.create({ key, rangeEnd: utf8('a') })), [empty]);
  equal(client.create({ key, watchId: 5n }).length, 1);
  deepEqual(reasons(client.create({ key, watchId: 5n })), [
    '-1@1 created canceled mvcc: duplicate watch ID provided on the WatchStream',
  ]);
  server.guard.rejections.set('read', 'permissionDenied');
  deepEqual(reasons(client.create({ key })), [
    '-1@1 created canceled rpc error: code = PermissionDenied desc = etcdserver: permission denied',
  ]);
  server.guard.rejections.set('read', 'invalidAuthToken');
  deepEqual(reasons(client.create({ key })), [
    '-1@1 created canceled rpc error: code = Unauthenticated desc = etcdserver: invalid auth token',
  ]);
  server.guard.rejections.set('read', 'roleNotFound');
  ok(reasons(client.create({ key }))[0]?.includes('PermissionDenied'));
  server.guard.rejections.clear();
  deepEqual(client.request({}), []);
  equal(client.call.ended, false);
  equal(client.create({}).length, 1);
});

test('a stream whose login has ended is told to resume, and a watcher that lost its permission is canceled', () => {
  for (const headers of [{}, { token: 'ada' }]) {
    for (const error of ['invalidAuthToken', 'authOldRevision', 'userEmpty', 'permissionDenied'] as const) {
      const server = new Server();
      const client = server.open(headers);
      client.create({ key: utf8('a') });
      server.guard.rejections.set('read', error);
      server.guard.revision++;
      server.put('a', 'secret');
      const seen = [client.call.status?.code, client.take().map(({ canceled, events }) => [canceled, events.length])];
      deepEqual(seen, error === 'permissionDenied' ? [undefined, [[true, 0]]] : [grpcCode.unavailable, []], error);
    }
  }
});

test('history follows the created response, which has the current revision; a compacted revision cancels', () => {
  const server = new Server();
  for (const value of ['1', '2', '3']) server.put('k', value);
  const client = server.open();
  deepEqual(client.create({ key, startRevision: 3n }).map(brief), ['0@4 created']);
  while (server.hub.catchUp());
  deepEqual(client.take().map(brief), ['0@4 put k=2/3 put k=3/4']);
  server.history.compact(3);
  deepEqual(client.create({ key, startRevision: 2n }).map(brief), ['1@4 created']);
  deepEqual(client.create({ key, startRevision: 3n }).map(brief), ['2@4 created']);
  while (server.hub.catchUp());
  deepEqual(client.take().map(brief), ['1@0 canceled compact=3', '2@4 put k=2/3 put k=3/4']);
  // The id stays in use until the client cancels it.
  ok(brief(client.create({ key, watchId: 1n })[0] as WatchResponse).includes('duplicate'));
  deepEqual(client.cancel(1n).map(brief), ['1@4 canceled']);
});

test('a watcher with a pattern is told of skipped changes after a pause or a compaction, while it may read them', () => {
  const server = new Server();
  const client = server.open({ token: 'ada' });
  const [created] = client.create({ ...all, glob: utf8('k*') });
  equal(created?.filtered, true);
  const afterTurn = (nowMs: number) => {
    server.hub.endTurn();
    server.taskQueue.stepOwnTask(nowMs);
    return client.take().map((response) => `${brief(response)}${response.filtered ? ' skipped' : ''}`);
  };
  server.put('other', 'x');
  deepEqual(afterTurn(0), ['0@2 skipped']);
  server.put('other', 'x');
  deepEqual(afterTurn(99), []);
  deepEqual(afterTurn(100), ['0@3 skipped']);
  server.put('other', 'x');
  server.history.compact(4);
  deepEqual(afterTurn(101), ['0@4 skipped']);
  server.put('other', 'x');
  server.put('k', 'x');
  deepEqual(afterTurn(300), ['0@6 put k=x/6']);
  server.put('other', 'x');
  client.call.writable = false;
  deepEqual(afterTurn(400), []);
  client.call.drain();
  deepEqual(afterTurn(500), ['0@7 skipped']);
  server.guard.revision++;
  server.guard.rejections.set('read', 'permissionDenied');
  server.put('other', 'x');
  deepEqual(afterTurn(600), ['0@0 canceled rpc error: code = PermissionDenied desc = etcdserver: permission denied']);
});

test('a bad pattern, or one without a key, is rejected', () => {
  const client = new Server().open();
  ok(client.create({ key, glob: utf8('k\\') })[0]?.cancelReason.includes('backslash'));
  equal(client.create({ glob: utf8('k*') })[0]?.cancelReason, 'etcdserver: key is not provided');
});

test('progress on request and at intervals', () => {
  const server = new Server();
  const client = server.open();
  deepEqual(client.progress(), []);
  client.create({ key, progressNotify: true });
  client.create({ key: utf8('quiet'), progressNotify: true });
  client.create({ key: utf8('deaf') });
  deepEqual(client.progress().map(brief), ['-1@1']);
  server.put('k', '1');
  client.take();
  server.nowMs = 1098;
  server.method.tick(server.nowMs);
  deepEqual(client.take(), []);
  server.nowMs = 1099;
  server.method.tick(server.nowMs);
  deepEqual(client.take().map(brief), ['1@2']);
  server.nowMs = 2198;
  server.method.tick(server.nowMs);
  deepEqual(client.take().map(brief), ['0@2', '1@2']);
  client.create({ key, startRevision: 9n });
  deepEqual(client.progress(), []);
});

test('a full stream gets no events, only its cancels are read without end, and no event is lost', () => {
  const server = new Server();
  const client = server.open();
  client.create({ key });
  client.call.writable = false;
  server.put('k', '1');
  server.put('k', '2');
  equal(server.hub.slowWatchers, 1);
  for (let i = 0; i < 200; i++) client.cancel(7n);
  equal(client.call.paused, false);
  deepEqual(client.take(), []);
  for (let i = 0; i < 101; i++) client.create({ key: Uint8Array.of(i) });
  ok(client.call.paused);
  client.call.drain();
  equal(client.call.paused, false);
  while (server.hub.catchUp());
  deepEqual(client.take().map(brief), ['0@3 put k=1/2 put k=2/3']);
  equal(server.hub.slowWatchers, 0);
});

test('fragments stay below the limit, and all but the last are marked', () => {
  const server = new Server(0); // 512 KiB
  const client = server.open();
  client.create({ ...all, fragment: true });
  client.create(all);
  const value = 'v'.repeat(200_000);
  const writes = ['a', 'b', 'c', 'd', 'e'].map((name) => [utf8(name), utf8(value)] as const);
  server.history.write(writes);
  const responses = client.take();
  const pieces = responses.filter((response) => response.watchId === 0n);
  deepEqual(
    pieces.map((piece) => [piece.events.length, piece.fragment]),
    [
      [2, true],
      [2, true],
      [1, false],
    ],
  );
  deepEqual(
    responses
      .filter((response) => response.watchId === 1n)
      .map((response) => [response.events.length, response.fragment]),
    [[5, false]],
  );
  for (const response of responses) {
    for (const { kv } of response.events) equal(kv?.value.length, 200_000);
  }
});

test('all recipients share a large response, and its bytes never change', () => {
  const server = new Server();
  const client = server.open();
  const kept: (readonly [Uint8Array, Uint8Array])[] = [];
  const sendPart = client.call.sendPart.bind(client.call);
  client.call.sendPart = (part) => {
    kept.push([part, part.slice()]);
    sendPart(part);
  };
  for (const prevKv of [false, false, true]) client.create({ ...all, prevKv });
  client.take();
  const names = Array.from({ length: 100 }, (_, at) => `k${at}`);
  for (const letter of ['a', 'b']) {
    server.history.write(names.map((name) => [utf8(name), utf8(letter.repeat(20_000))]));
    while (server.hub.catchUp());
    for (const response of client.take())
      ok(
        response.events.length === names.length &&
          response.events.every(({ kv }) => kv?.value[999] === utf8(letter)[0]),
      );
  }
  equal(new Set(kept.map(([{ buffer }]) => buffer)).size < kept.length, true);
  for (const [part, copy] of kept) deepEqual(part, copy);
});

test('a message that cannot be decoded ends the stream', () => {
  const server = new Server();
  const client = server.open();
  client.create({ key });
  client.call.write(Uint8Array.of(0x0a, 0x7f));
  deepEqual(client.call.status, {
    code: 13,
    text: 'grpc: failed to unmarshal the received message: proto: cannot parse invalid wire-format data',
  });
  equal(server.hub.streams, 0);
});
