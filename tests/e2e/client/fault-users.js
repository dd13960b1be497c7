/** Programs that use the client while members fail, and what must hold for them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { surely } from './sure-changes.js';

/** Nothing that works takes this long, even on a busy machine. */
const patienceMs = 600_000;
/** A write whose answer is lost must not hold up the others. */
const writeMs = 10_000;
const writesEach = 5;
const ttlSeconds = 5;

export class FaultUsers {
  problems = [];
  writes = 0;
  turns = 0;
  leases = 0;
  /** Leases that the cluster has ended before their time. */
  revokedEarly = 0;
  #mayRevokeEarly;
  #clients = [];
  #open;
  #watches = [];
  #logs = [];
  /** The revisions of all writes that were acknowledged, by value. */
  #acknowledged = new Map();
  #refused = new Set();
  #lastRevision = 0;
  #holder;
  #isOver = false;
  #work = [];

  /**
   * `open` makes a client. With `mayRevokeEarly`, the cluster may end leases before their time, which no client can know at
   * once. Go's members do that: a leader that was stopped revokes the leases that its successor has renewed meanwhile.
   */
  constructor(open, { mayRevokeEarly }) {
    this.#mayRevokeEarly = mayRevokeEarly;
    this.#open = () => {
      const client = open();
      this.#clients.push(client);
      return client;
    };
  }

  async begin() {
    for (let i = 0; i < 3; i++) {
      const watch = this.#open().watch({ prefix: 'log/' }, { revision: 1 });
      const log = [];
      this.#watches.push(watch);
      this.#logs.push(log);
      this.#work.push(collect(watch, log));
    }
    this.mirror = this.#open().mirror({ prefix: 'log/' });
    this.mirror.on('error', (cause) => this.problems.push(`the mirror has ended: ${cause.stack}`));
    await this.mirror.ready;
    this.#work.push(this.#write(this.#open()), this.#lease(this.#open()));
    for (let i = 0; i < 2; i++) this.#work.push(this.#lock(this.#open()));
  }

  /** Each write has a value of its own. */
  async #write(etcd) {
    for (let i = 0; !this.#isOver; i++) {
      try {
        const { revision } = await etcd.put(`log/${i % 20}`, `${i}`, { timeoutMs: writeMs });
        this.#acknowledged.set(`${i}`, revision);
        this.#lastRevision = revision;
        this.writes++;
      } catch (cause) {
        if (!cause.is?.('outcomeUnknown')) this.#refused.add(`${i}`);
      }
      await sleep(20);
    }
  }

  async #lock(etcd) {
    while (!this.#isOver) {
      // On a very busy machine, a member may need longer than any limit.
      const lock = await etcd.lock('job', { ttlSeconds }).catch(() => undefined);
      if (lock === undefined) continue;
      const before = this.#holder;
      if (before?.isHeld) await this.#wrong(`${before.key} seemed held, as ${lock.key} was`, () => before.isHeld);
      this.#holder = lock;
      this.turns++;
      // Two more writes of somebody else, or the end of the lock.
      for (const until = this.writes + 2; this.writes < until && lock.isHeld && !this.#isOver; ) await sleep(10);
      await lock.release({ timeoutMs: writeMs }).catch(() => {});
    }
  }

  async #lease(etcd) {
    let lease;
    let key = '';
    const watch = this.#open().watch({ prefix: 'alive/' }, { only: 'delete' });
    const watching = (async () => {
      for await (const change of watch) {
        const kept = lease;
        if (change.key === key && kept.isAlive)
          await this.#wrong(`the lease of ${key} seemed alive`, () => kept.isAlive);
      }
    })();
    while (!this.#isOver) {
      const granted = await etcd.lease(ttlSeconds).catch(() => undefined);
      if (granted === undefined) continue;
      lease = granted;
      key = `alive/${++this.leases}`;
      await etcd.put(key, '', { lease, timeoutMs: writeMs }).catch(() => {});
      while (lease.isAlive && !this.#isOver) await sleep(50);
    }
    watch.close();
    await watching;
  }

  /** Somebody believes in what has ended. */
  async #wrong(problem, believes) {
    if (!this.#mayRevokeEarly) return this.problems.push(problem);
    this.revokedEarly++;
    await this.#until(`the one who believes that ${problem}`, () => !believes());
  }

  /** Resolves when everybody has got further. Rejects with the name of the one who has not. */
  async goOn() {
    const { writes, turns } = this;
    await this.#until('the writer', () => this.writes >= writes + writesEach);
    const revision = this.#lastRevision;
    const limit = { timeoutMs: patienceMs };
    const late = (who) => () => Promise.reject(new Error(`${who} is stuck before revision ${revision}`));
    await Promise.all([
      ...this.#watches.map((watch, i) => watch.reached(revision, limit).catch(late(`watch ${i}`))),
      this.mirror.reached(revision, limit).catch(late('the mirror')),
      this.#until('the line for the lock', () => this.turns > turns),
    ]);
  }

  async #until(who, isTrue) {
    for (const deadline = Date.now() + patienceMs; !isTrue(); await sleep(10))
      if (Date.now() > deadline) throw new Error(`${who} is stuck`);
  }

  /** Compares what everybody has seen with what is in the cluster. */
  async judge() {
    const judge = this.#open();
    const { revision } = await surely(() => judge.put('log/last', 'last'));
    const history = [];
    const watch = judge.watch({ prefix: 'log/' }, { revision: 1 });
    this.#work.push(collect(watch, history));
    for (const each of [watch, ...this.#watches, this.mirror]) await each.reached(revision, { timeoutMs: patienceMs });
    const upTo = (log) => log.filter((change) => change.revision <= revision).map(({ text }) => text);
    const expected = upTo(history);
    this.#logs.forEach((log, i) => {
      const seen = upTo(log);
      const at = seen.findIndex((text, j) => text !== expected[j]);
      if (at >= 0 || seen.length !== expected.length)
        this.problems.push(`watch ${i} has ${seen.length} of ${expected.length} changes, and differs at ${at}`);
    });
    const values = new Map(history.map(({ value }) => [value, 0]));
    for (const { value } of history) values.set(value, values.get(value) + 1);
    for (const [value, written] of this.#acknowledged)
      if (written <= revision && values.get(value) !== 1)
        this.problems.push(`write ${value} was applied ${values.get(value) ?? 0} times`);
    for (const value of this.#refused)
      if (values.has(value)) this.problems.push(`write ${value} was applied, but was said to be refused`);
  }

  /** Closes all clients in the middle of their work. */
  async close() {
    this.#isOver = true;
    await Promise.all(this.#clients.map((client) => client.close()));
    const ends = await Promise.allSettled(this.#work);
    for (const { reason } of ends)
      if (reason !== undefined && !/client (is|was) closed/.test(reason.message))
        this.problems.push(`somebody has stopped with: ${reason.stack}`);
  }
}

async function collect(watch, log) {
  for await (const { revision, key, pair } of watch)
    log.push({ revision, value: pair?.text(), text: `${revision} ${key} ${pair?.text()}` });
}
