// Proves: on virtual time, a turn's input takes a few slices, renewals and small calls wait for no uploads, and every
// connection advances in its own order, with its backlog in the kernel.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { Account, TransitBudget } from './budget.js';
import { InputPacer, sliceMs, sliceMsMax } from './input-pacer.js';
import { PacedInput, smallInputBytes } from './paced-input.js';

/** A part of what a client has sent. */
interface Chunk {
  readonly at: number;
  readonly length: number;
}

const readBytesMax = 65_536;
const recordBytes = 16_384;
const costMsOf = (bytes: number) => 0.02 + bytes / 200_000;

/** An event loop like Node's, whose clock advances only by the cost of the input that it handles. */
class Loop {
  nowMs = 0;
  readonly budget = new TransitBudget(() => 256 << 20);
  readonly clients: Client[] = [];
  #isServingDue = false;
  readonly pacer = new InputPacer({
    nowMs: () => this.nowMs,
    beginTurn() {},
    scheduleServing: () => {
      equal(this.#isServingDue, false);
      this.#isServingDue = true;
    },
  });

  connect(count: number, isSecure = false): Client[] {
    const added = Array.from({ length: count }, () => new Client(this, isSecure));
    this.clients.push(...added);
    return added;
  }

  /** Returns the time that the turn has spent on input. */
  turn(otherMs = 0): number {
    const startedMs = this.nowMs;
    for (const client of this.clients) client.poll();
    const isServingDue = this.#isServingDue;
    this.#isServingDue = false;
    if (isServingDue) this.pacer.serveWaiting();
    this.pacer.endTurn();
    const inputMs = this.nowMs - startedMs;
    this.nowMs += otherMs;
    return inputMs;
  }
}

class Client {
  sentBytes = 0;
  readBytes = 0;
  handledBytes = 0;
  readonly account: Account;
  readonly input: PacedInput<Chunk>;
  readonly #isSecure: boolean;
  #isStopped = false;

  constructor(loop: Loop, isSecure: boolean) {
    this.#isSecure = isSecure;
    this.account = new Account(loop.budget);
    const handle = ({ at, length }: Chunk, isLatest: boolean) => {
      equal(at, this.handledBytes);
      const hasRest = isLatest && !isSecure && length === smallInputBytes;
      const bytes = length + (hasRest ? this.#read(readBytesMax - length).length : 0);
      this.handledBytes += bytes;
      loop.nowMs += costMsOf(bytes);
    };
    const [stop, start] = [() => (this.#isStopped = true), () => (this.#isStopped = false)];
    this.input = new PacedInput(loop.pacer, { handle, retain: (chunk) => chunk, stop, start }, this.account);
  }

  get isDone(): boolean {
    return this.handledBytes === this.sentBytes;
  }

  #read(bytesMax: number): Chunk {
    const chunk = { at: this.readBytes, length: Math.min(bytesMax, this.sentBytes - this.readBytes) };
    this.readBytes += chunk.length;
    return chunk;
  }

  /** Node reads a socket up to 32 times. TLS passes on all records of a read, even after a stop. */
  poll(): void {
    for (let reads = 0; reads < 32 && !this.#isStopped && this.readBytes < this.sentBytes; reads++)
      for (let records = this.#isSecure ? 4 : 1; records > 0 && this.readBytes < this.sentBytes; records--)
        this.input.received(this.#read(this.#isSecure ? recordBytes : smallInputBytes));
  }
}

function send(clients: readonly Client[], bytes: number): void {
  for (const client of clients) client.sentBytes += bytes;
}

test('any input is handled in order and in full, in turns of bounded length', () =>
  forSeeds(30, (random) => {
    const loop = new Loop();
    const clients = [...loop.connect(random.below(400)), ...loop.connect(random.below(100), true)];
    for (const { account } of clients) account.renewsLeases = random.oneIn(10);
    const otherMs = random.pick([0, 20, 300]);
    for (let turn = 0; turn < 10 || !clients.every(({ isDone }) => isDone); turn++) {
      ok(turn < 2000, 'every connection advances');
      for (const client of turn < 10 ? clients : [])
        if (random.oneIn(3)) client.sentBytes += random.below(random.pick([100, 5000, 300_000]));
      const queueMs = Math.min(Math.max(sliceMs, otherMs / 2 + sliceMs), sliceMsMax);
      const inputMs = loop.turn(otherMs);
      ok(inputMs <= sliceMs + 4 * queueMs + 8 * costMsOf(readBytesMax), `a turn took ${inputMs} ms`);
    }
    equal(loop.budget.usedBytes, 0);
  }));

test('a light load never waits, and is never stopped', () => {
  const loop = new Loop();
  const clients = loop.connect(100);
  for (let turn = 0; turn < 10; turn++) {
    send(clients, 300);
    for (const client of clients) client.poll();
    ok(clients.every(({ isDone }) => isDone));
    loop.pacer.endTurn();
  }
});

test('a burst stays in the kernel, and small calls and a busy connection with renewals pass it', () => {
  const loop = new Loop();
  const [crowd, small, renewing] = [loop.connect(3000), loop.connect(20), loop.connect(1)];
  for (const { account } of renewing) account.renewsLeases = true;
  send(crowd, 170_000);
  for (let turn = 0; turn < 20; turn++) {
    send(small, 200);
    send(renewing, 30_000);
    loop.turn();
    ok([...small, ...renewing].every(({ isDone }) => isDone));
    ok(crowd.every(({ readBytes, handledBytes }) => readBytes - handledBytes <= smallInputBytes));
  }
  ok(crowd.filter(({ input }) => input.isWaiting).length > 2000);
});

test('a renewal passes the uploads of other connections that renew leases', () => {
  const loop = new Loop();
  const [crowd, idle] = [loop.connect(3000), loop.connect(1)];
  for (const { account } of loop.clients) account.renewsLeases = true;
  send(crowd, 170_000);
  for (let turn = 0; turn < 20; turn++) {
    send(idle, 20);
    loop.turn();
    ok(idle.every(({ isDone }) => isDone));
  }
  ok(crowd.filter(({ input }) => input.isWaiting).length > 2000);
});

test('endless uploads advance at a similar pace, also beside endless small calls', () => {
  const loop = new Loop();
  const [uploads, small] = [loop.connect(100), loop.connect(1000)];
  loop.clients.reverse();
  send(uploads, 1e9);
  for (let turn = 0; turn < 100; turn++) {
    send(small, 20);
    loop.turn();
  }
  const reads = uploads.map(({ handledBytes }) => handledBytes / readBytesMax);
  ok(Math.min(...reads) >= Math.max(10, 0.75 * Math.max(...reads)), reads.join());
});

test('input keeps its share beside long work', () => {
  const turnsOf = (otherMs: number) => {
    const loop = new Loop();
    const crowd = loop.connect(1000);
    send(crowd, 60_000);
    let turns = 0;
    for (; !crowd.every(({ isDone }) => isDone); turns++) loop.turn(otherMs);
    return turns;
  };
  ok(turnsOf(100) < turnsOf(0) / 3);
});

test('TLS reads are held only while the pool has room, and without it each socket gets one read', () => {
  const loop = new Loop();
  const crowd = loop.connect(1000, true);
  send(crowd, 1e6);
  loop.turn();
  ok(loop.budget.usedBytes <= loop.budget.poolBytesMax / 2 + readBytesMax);
  deepEqual(new Set(crowd.slice(2).map(({ readBytes }) => readBytes)), new Set([readBytesMax]));
  for (let turn = 0; turn < 100; turn++) ok(loop.turn() < 5 * sliceMs);
});
