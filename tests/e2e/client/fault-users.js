/** Programs that use the client while members fail, and what must hold for them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { eventOf, Recorder } from './recorder.js';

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
  #recorder = new Recorder('log/');
  #isWriting = false;
  #writer;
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
    this.#startWriter();
    this.#work.push(this.#lease(this.#open()));
    for (let i = 0; i < 2; i++) this.#work.push(this.#lock(this.#open()));
  }

  #startWriter() {
    this.#isWriting = true;
    this.#writer = this.#write(this.#open());
    this.#work.push(this.#writer);
  }

  async #write(etcd) {
    for (let i = 0; this.#isWriting && !this.#isOver; i++) {
      // The history has the errors.
      if (await this.#recorder.put(etcd, `${i % 20}`, { timeoutMs: writeMs }).catch(() => false)) this.writes++;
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
      const token = etcd.at('holder').put(`${lock.fencingToken}`);
      await etcd
        .txn()
        .if(lock.held)
        .then(token)
        .commit({ timeoutMs: writeMs })
        .catch(() => {});
      // Two more writes of somebody else, or the end of the lock.
      for (const until = this.writes + 2; this.writes < until && lock.isHeld && !this.#isOver;) await sleep(10);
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
    const revision = this.#recorder.history.acknowledgedRevision;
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
  async check() {
    this.#isWriting = false;
    await this.#writer;
    const checker = await this.#recorder.check(this.#open());
    for (const each of [...this.#watches, this.mirror]) await each.reached(checker.final, { timeoutMs: patienceMs });
    for (const [i, events] of this.#logs.entries()) checker.watch({ name: `watch ${i}`, events });
    this.problems.push(...checker.problems);
    const { pairs } = await this.#open().list({ prefix: 'log/' });
    const isSame = pairs.every(({ key, modRevision }) => this.mirror.get(key)?.modRevision === modRevision);
    if (!isSame || pairs.length !== this.mirror.size) this.problems.push('the mirror differs from the keys');
    const tokens = (await valuesOf(this.#open(), 'holder')).map(Number);
    if (tokens.some((token, i) => i > 0 && token <= tokens[i - 1])) this.problems.push('a lock had two holders');
    // `close` must find the writer at work, too.
    this.#startWriter();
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
  for await (const change of watch) log.push(eventOf(change));
}

/** Returns all values that a key has had. */
async function valuesOf(etcd, key) {
  const values = [];
  const { modRevision } = await etcd.get(key);
  for await (const { pair, revision } of etcd.watch(key, { revision: 1 })) {
    values.push(pair?.text());
    if (revision === modRevision) break;
  }
  return values;
}
