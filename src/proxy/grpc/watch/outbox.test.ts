// Proves: whenever the proxy discards what it holds for a client, or loses its member, the client still gets each event
// once, in intact responses and on the same stream. The memory for that stays within the budget.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, concatBytes, text, utf8 } from '../../../base/bytes.js';
import type { Init } from '../../../base/message-table.js';
import { Random } from '../../../base/random.js';
import type { Caller, Stream, StreamEvents } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
import { type Event, type WatchCreateRequest, WatchRequest, WatchResponse } from '../../../gen/api.js';
import { RecordingCall } from '../../../server/fixtures/recording-call.js';
import { grpcCode } from '../../../wire/grpc/service.js';
import { decode, encode } from '../../../wire/proto/table-codec.js';
import { respond, testedMethod } from './fixtures/tested-method.js';

const turn = () => new Promise(setImmediate);

class MemberStream {
  readonly requests: Init<WatchRequest>[] = [];
  readonly watches = new Map<number, Init<WatchCreateRequest> & { next: number }>();
  readonly responses: Init<WatchResponse>[] = [];
  isPaused = false;

  constructor(readonly events: StreamEvents<WatchResponse>) {}
}

/** Cuts its history into responses and fragments at random, so a second fetch is framed differently. */
class Member implements Caller {
  readonly history: Init<Event>[][] = [[], []];
  readonly streams = new Set<MemberStream>();
  sentBytes = 0;
  readonly created: Init<WatchCreateRequest>[] = [];

  constructor(
    readonly random: Random,
    readonly revisionsOf = () => 1 + random.below(4),
  ) {}

  get header() {
    return { revision: this.history.length - 1 };
  }

  write(key: string, ...sizes: number[]): void {
    const modRevision = this.history.length;
    const filled = (size: number, at: number) => new Uint8Array(size).fill(modRevision + at);
    this.history.push(sizes.map((size, at) => ({ kv: { key: utf8(key), modRevision, value: filled(size, at) } })));
  }

  eventsOf(key: string, from: number, to?: number): Init<Event>[] {
    return this.history.slice(from, to).flatMap((events) => events.filter(({ kv }) => kv?.key && text(kv.key) === key));
  }

  call<_, Response>(): Promise<Response> {
    return Promise.resolve({ header: this.header } as Response);
  }

  open<Request, Response>(_method: unknown, events: StreamEvents<Response>): Stream<Request> {
    const stream = new MemberStream(events as unknown as StreamEvents<WatchResponse>);
    this.streams.add(stream);
    const pausing = (isPaused: boolean) => () => void Object.assign(stream, { isPaused });
    const send = (request: unknown) => void stream.requests.push(request as Init<WatchRequest>);
    return {
      send,
      halfClose() {},
      cancel: () => this.streams.delete(stream),
      pause: pausing(true),
      resume: pausing(false),
    };
  }

  /** Sends at most one response on each stream. */
  step(): void {
    for (const stream of [...this.streams]) {
      if (stream.isPaused || !this.streams.has(stream)) continue;
      if (stream.responses.length === 0) this.#prepare(stream);
      const response = stream.responses.shift();
      this.sentBytes += response?.events?.reduce((sum, { kv }) => sum + (kv?.value?.length ?? 0), 0) ?? 0;
      if (response !== undefined) respond(stream.events, response);
    }
  }

  #prepare({ requests, watches, responses }: MemberStream): void {
    const { header } = this;
    const isSynced = () => watches.size > 0 && [...watches.values()].every(({ next }) => next === header.revision + 1);
    for (const { createRequest: create, cancelRequest, progressRequest } of requests.splice(0)) {
      if (create) watches.set(create.watchId ?? 0, { ...create, next: create.startRevision || header.revision + 1 });
      if (create) this.created.push(create);
      if (create) responses.push({ header, watchId: create.watchId ?? 0, created: true });
      if (cancelRequest) watches.delete(cancelRequest.watchId ?? 0);
      if (progressRequest && isSynced()) responses.push({ header, watchId: -1 });
    }
    for (const [watchId, watch] of watches) {
      const to = Math.max(watch.next, Math.min(watch.next + this.revisionsOf(), header.revision + 1));
      const left = this.eventsOf(text(watch.key ?? utf8('')), watch.next, to);
      watch.next = to;
      while (left.length > 0) {
        const events = left.splice(0, watch.fragment ? 1 + this.random.below(3) : left.length);
        responses.push({ header, watchId, events, fragment: left.length > 0 });
      }
    }
  }

  fail(): void {
    const streams = [...this.streams];
    this.streams.clear();
    for (const { events } of streams) events.ended(new EtcdError(grpcCode.unavailable, 'connection lost'));
  }
}

/** A gRPC call with flow control. */
class PacedCall extends RecordingCall {
  wasReset = false;
  lastPart: Bytes | undefined;
  #lackingBytes = 0;
  #parts: Bytes[] = [];

  override send(message: Bytes, start = 0, end = message.length): void {
    this.beginMessage(end - start);
    this.sendPart(message.slice(start, end));
  }

  override beginMessage(length: number): void {
    equal(this.#lackingBytes, 0, 'a message begins inside another');
    this.#lackingBytes = length;
  }

  override sendPart(part: Bytes): void {
    ok(part.buffer.byteLength <= 1 << 17, 'a part keeps a whole response in memory');
    this.#parts.push(part);
    this.lastPart = part;
    this.#lackingBytes -= part.length;
    if (this.#lackingBytes === 0) this.sent.push(concatBytes(this.#parts.splice(0)));
    this.queuedBytes += part.length;
    this.writable = this.queuedBytes < 1 << 16;
  }

  refuseStream(): void {
    this.ended = this.wasReset = true;
  }

  read(count = 1): void {
    for (let left = count; left > 0; left--) {
      this.queuedBytes = 0;
      this.drain();
    }
  }

  watch(createRequest: Init<WatchCreateRequest>): this {
    this.write(encode(WatchRequest, { createRequest }));
    return this;
  }

  /** Checks that the fragments of a response are adjacent, and that a response has whole revisions. */
  eventsOf(id: number): readonly Event[] {
    const responses = this.sent.map((bytes) => decode(WatchResponse, bytes));
    for (const [at, { fragment, watchId }] of responses.entries())
      if (fragment) deepEqual([responses[at + 1]?.watchId, responses[at + 1]?.events.length !== 0], [watchId, true]);
    const own = responses.filter(({ watchId, events }) => watchId === id && events.length > 0);
    for (const [at, { fragment, events }] of own.entries())
      if (!fragment) ok(events.at(-1)?.kv?.modRevision !== own[at + 1]?.events[0]?.kv?.modRevision);
    return own.flatMap(({ events }) => events);
  }
}

function equalEvents(got: readonly Init<Event>[], want: readonly Init<Event>[], message = 'the events differ'): void {
  const outline = (events: readonly Init<Event>[]) => events.map(({ kv }) => `${kv?.modRevision}:${kv?.value?.length}`);
  deepEqual(outline(got), outline(want), message);
  equal(Buffer.compare(encode(WatchResponse, { events: got }), encode(WatchResponse, { events: want })), 0, message);
}

test('clients that stall at random get their events under a small budget, while the member fails', async () => {
  // With seed 74, a live watcher loses its fragments, and then its replay.
  for (const seed of [1, 2, 3, 4, 5, 6, 7, 8, 74]) {
    const random = new Random(seed);
    const member = new Member(random);
    const { method, pass } = testedMethod(member, random.pick([1000, 300_000]));
    const clients = Array.from({ length: 4 }, () => new PacedCall(method));
    const watches: { client: PacedCall; watchId: number; key: string; from: number }[] = [];
    const sizes = seed % 6 === 0 ? [10, 10, 10, 800_000] : [10, 10, 70_000];
    for (let step = 0; step < 200; step++) {
      const [client, key] = [random.pick(clients), random.pick(['a', 'b'])];
      if (random.oneIn(8)) member.write(key, ...Array.from({ length: 1 + random.below(6) }, () => random.pick(sizes)));
      if (random.oneIn(15)) {
        const watch = { client, watchId: watches.length + 1, key, from: 1 + random.below(member.history.length) };
        watches.push(watch);
        client.watch({ key: utf8(key), watchId: watch.watchId, startRevision: watch.from, fragment: random.oneIn(2) });
        await turn();
      }
      if (random.oneIn(3)) client.read(1 + random.below(3));
      if (random.oneIn(40)) member.fail();
      if (random.oneIn(4)) pass(random.pick([100, 100, 1500]));
      member.step();
    }
    for (let quietSteps = 0; quietSteps < 100; quietSteps++, pass(100)) {
      const { sentBytes } = member;
      member.step();
      for (const client of clients) client.read(20);
      if (member.sentBytes > sentBytes) quietSteps = 0;
    }
    for (const { client, watchId, key, from } of watches)
      equalEvents(client.eventsOf(watchId), member.eventsOf(key, from), `seed ${seed}, watch ${watchId}`);
    equal(method.stats().feeds, new Set(watches.map(({ key }) => key)).size, `seed ${seed}`);
    method.close();
    equal(method.stats().windowBytes, 0, `seed ${seed}`);
  }
});

/** Clients resume before one revision of a megabyte, in a budget that has room for one. */
async function resuming(count: number) {
  const member = new Member(new Random(1));
  member.write('a', 500_000, 500_000);
  const { method, pass } = testedMethod(member, 1_500_000);
  const clients = Array.from({ length: count }, () =>
    new PacedCall(method).watch({ key: utf8('a'), startRevision: 2 }),
  );
  await turn();
  let peakBytes = 0;
  const run = (ms: number, readers: readonly PacedCall[]) => {
    for (let left = ms; left > 0; left -= 100, pass(100)) {
      member.step();
      peakBytes = Math.max(peakBytes, method.stats().windowBytes);
      for (const client of readers) client.read();
    }
    return peakBytes;
  };
  return { member, method, clients, run };
}

/** The budget of `resuming`, and one response. */
const heldBytesMax = 2_500_000;

test('clients that read slowly all get a large revision, within the budget', async () => {
  const { member, clients, run } = await resuming(10);
  ok(run(24_000, clients) < heldBytesMax);
  for (const client of clients) equalEvents(client.eventsOf(0), member.eventsOf('a', 2));
});

test('clients that stall give way to one that reads, and go on in the middle of their messages', async () => {
  const { member, clients, run } = await resuming(10);
  ok(run(24_000, clients.slice(-1)) < heldBytesMax);
  deepEqual(
    clients.map((client) => client.eventsOf(0).length),
    [0, 0, 0, 0, 0, 0, 0, 0, 0, 2],
  );
  run(24_000, clients);
  for (const client of clients) equalEvents(client.eventsOf(0), member.eventsOf('a', 2));
});

test('a client that stalls keeps its events while nobody needs the room', async () => {
  const { member, clients, run } = await resuming(1);
  run(60_000, []);
  run(3000, clients);
  deepEqual([clients.map((client) => client.eventsOf(0).length), member.sentBytes], [[2], 1_000_000]);
});

test('a message is never completed with events that have changed', async () => {
  for (const size of [499_999, 500_001]) {
    const { member, clients, run } = await resuming(3);
    const [stalled, ...others] = clients as [PacedCall];
    run(2000, []);
    run(5000, others);
    member.history.pop();
    member.write('a', size, 500_000);
    run(3000, clients);
    deepEqual([stalled.wasReset, stalled.eventsOf(0).length], [true, 0]);
  }
});

test('live clients that stall at different events stay within the budget', async () => {
  const member = new Member(new Random(1));
  const { method } = testedMethod(member, 1_000_000);
  const clients = Array.from({ length: 20 }, () => new PacedCall(method).watch({ key: utf8('a') }));
  await turn();
  member.step();
  for (const at of clients.keys()) {
    member.write('a', 300_000);
    member.step();
    for (const client of clients.slice(at + 1)) client.read(10);
    ok(method.stats().windowBytes < 1_600_000);
  }
  equal(member.sentBytes, 20 * 300_000, 'those that read need no replay');
  equal(clients.at(-1)?.eventsOf(0).length, 19);
});

/** The history of `a` is one response of 6 MB, which takes more than half of the budget. */
function withLargeHistory(seed = 1, sizesOf = (_random: Random) => [100_000]) {
  const member = new Member(new Random(seed), () => 1000);
  for (let revision = 0; revision < 60; revision++) member.write('a', ...sizesOf(member.random));
  const { method, pass } = testedMethod(member, 10_000_000);
  const resume = async (key: string, startRevision = 2) => {
    const client = new PacedCall(method).watch({ key: utf8(key), startRevision });
    await turn();
    return client;
  };
  const run = (steps: number, readers: readonly PacedCall[] = [], reads = 1) => {
    for (let step = 0; step < steps; step++, pass(100)) {
      member.step();
      for (const client of readers) client.read(reads);
    }
  };
  return { member, method, pass, resume, run };
}

test('a client that reads a large response slowly delays no other replay', async () => {
  const { member, resume, run } = withLargeHistory();
  const slow = await resume('a');
  run(5, [slow]);
  member.write('b', 10);
  const fast = await resume('b', member.header.revision);
  run(3, [slow]);
  equal(fast.eventsOf(0).length, 1);
});

test('large replays run side by side, and fetch their history at most twice', async () => {
  const { member, method, resume, run } = withLargeHistory();
  const clients = await Promise.all(Array.from({ length: 5 }, () => resume('a')));
  run(5, clients);
  ok(method.stats().windowBytes < 15_000_000);
  run(120, clients);
  for (const client of clients) equalEvents(client.eventsOf(0), member.eventsOf('a', 2));
  ok(member.sentBytes < 2 * 5 * 6_000_000);
});

test('replays of small events ask for no fragments, which would cost etcd seconds each', async () => {
  const { member, resume, run } = withLargeHistory(1, () => Array<number>(100).fill(1000));
  const clients = await Promise.all(Array.from({ length: 3 }, () => resume('a')));
  run(60, clients, 5);
  for (const client of clients) equalEvents(client.eventsOf(0), member.eventsOf('a', 2));
  ok(member.created.length > 4 && !member.created.some(({ fragment }) => fragment));
});

test('clients that read and exceed the budget lose their upstream watches at most once a second', async () => {
  const { member, method, clients } = await resuming(10);
  for (let step = 0; step < 100; step++) {
    member.step();
    for (const client of clients) client.read();
  }
  method.close();
  ok(member.created.length <= clients.length + 1, `${member.created.length} upstream watches while no time passed`);
});

test('replays in fragments pass on complete revisions of any size, while the member fails', async () => {
  for (const seed of [1, 2, 3]) {
    const sizesOf = (random: Random) => Array<number>(random.pick([1, 1, 2, 3, 9])).fill(40_000);
    const { member, resume, run } = withLargeHistory(seed, sizesOf);
    const clients = await Promise.all(Array.from({ length: 4 }, () => resume('a')));
    for (let round = 0; round < 40; round++) {
      run(3, [member.random.pick(clients)], 5);
      if (member.random.oneIn(8)) member.fail();
    }
    run(200, clients, 20);
    for (const client of clients) equalEvents(client.eventsOf(0), member.eventsOf('a', 2), `seed ${seed}`);
  }
});

test('clients that pause keep their events while another replay is starved', async () => {
  const { member, pass, resume, run } = withLargeHistory();
  const replaying = await resume('a');
  const live = await resume('b', 0);
  run(5);
  await turn();
  member.write('b', 500_000);
  run(5);
  await resume('c');
  // The member is silent meanwhile.
  pass(3000);
  live.read(20);
  deepEqual([replaying.ended, live.eventsOf(0).length], [false, 1]);
});

test('live clients share the memory of the parts that they have yet to read', async () => {
  const { member, resume, run } = withLargeHistory();
  const clients = await Promise.all([resume('b', 0), resume('b', 0)]);
  run(2);
  await turn();
  member.write('b', 500_000);
  run(2);
  ok(clients[0].lastPart !== undefined && clients[0].lastPart === clients[1].lastPart);
});

test('if many clients read at once, only some are sent more in that turn', async () => {
  const { member, resume, run } = withLargeHistory();
  const clients = await Promise.all(Array.from({ length: 200 }, () => resume('b', 0)));
  run(2);
  await turn();
  member.write('b', 500_000);
  run(1);
  await turn();
  const served = () => clients.filter(({ queuedBytes }) => queuedBytes > 0).length;
  for (const client of clients) client.read();
  equal(served(), 64);
  await turn();
  equal(served(), 200);
});

test('a live client that falls behind the cache fetches large events in fragments', async () => {
  const { member, method, resume, run } = withLargeHistory();
  const client = await resume('b', 0);
  run(2);
  await turn();
  for (let count = 0; count < 40; count++, run(1)) member.write('b', 500_000);
  for (let step = 0; step < 100; step++, run(1, [client], 10)) ok(method.stats().windowBytes < 13_000_000);
  equalEvents(client.eventsOf(0), member.eventsOf('b', 2));
});

test('a large revision of small events is fetched again without fragments', async () => {
  const member = new Member(new Random(1));
  member.write('a', ...Array<number>(3000).fill(1000));
  const { method, pass } = testedMethod(member, 4_000_000);
  const clients = Array.from({ length: 4 }, () => new PacedCall(method).watch({ key: utf8('a'), startRevision: 2 }));
  await turn();
  for (let step = 0; step < 100; step++, pass(100)) {
    member.step();
    for (const client of clients) client.read(5);
  }
  ok(member.created.filter(({ startRevision }) => startRevision === 2).length > clients.length);
  ok(!member.created.some(({ fragment }) => fragment));
  for (const client of clients) equalEvents(client.eventsOf(0), member.eventsOf('a', 2));
});

test('when memory is short, a replay keeps only the first revision of a response, however large that is', async () => {
  const member = new Member(new Random(1), () => 1000);
  for (let revision = 0; revision < 5; revision++) member.write('a', 2_200_000);
  const { method, pass } = testedMethod(member, 20_000_000);
  const createRequest = { key: utf8('a'), startRevision: 2 };
  const clients = Array.from({ length: 4 }, () => new PacedCall(method).watch(createRequest));
  await turn();
  for (let step = 0; step < 5; step++) member.step();
  ok(method.stats().windowBytes < 20_000_000, `${method.stats().windowBytes} bytes are held`);
  for (let step = 0; step < 30; step++, pass(100)) {
    member.step();
    for (const client of clients) client.read(100);
  }
  for (const client of clients) equalEvents(client.eventsOf(0), member.eventsOf('a', 2));
});
