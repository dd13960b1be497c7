/** The run of one seed: its actions in order, interrupted by what operators and accidents do to servers. */
import { Random } from '../../../../dist/base/random.js';
import { KV, Maintenance } from '../../../../dist/gen/etcdserverpb/rpc_pb.js';
import { ordinaryUse } from '../../../../dist/server/fixtures/ordinary-use.js';
import { check } from './check.js';
import { Difference, Pair } from './pair.js';
import { callOf } from './requests.js';

/** etcd's own limit on a request, minus some room for everything around the value. */
const valueBytesMax = 1_572_864 - 200;
/** Number of actions between two comparisons of all data. */
const checkEvery = 2000;
/** The approximate number of disturbances in a run. Compactions are disturbed more often. */
const disturbances = 6;
const disturbedCompactionOneIn = 6;
/** A run with large transactions ends early, after this many operations per requested action. */
const operationsPerAction = 8;
/** A hang must be reported too. This does not measure speed. */
const patienceMs = 240_000;

export class Run {
  /** The state of the run, on which the requests depend. */
  #place;
  #random;
  #use;
  #actionsMax;
  #pair;
  #actions = 0;
  #operations = 0;
  #restarts = 0;

  constructor(seed, actions) {
    this.#random = new Random(seed);
    this.#place = { random: this.#random.fork(), revision: 1, compacted: 0 };
    const keysMax = this.#random.pick([500, 5000, 50_000]);
    this.#use = ordinaryUse(this.#random.fork(), { actions, keysMax, valueBytesMax });
    this.#actionsMax = actions;
  }

  /** Resolves to a description of the problem, or to undefined. */
  async play(scope) {
    const snapshots = `--snapshot-count=${this.#random.pick([100, 1000, 10_000])}`;
    this.#pair = await Pair.start(scope, [snapshots, '--unsafe-no-fsync', '--log-level=error']);
    const watchdog = new AbortController();
    let problem;
    try {
      await Promise.race([this.#actAll(), this.#stuck(watchdog.signal)]);
    } catch (error) {
      const what = error instanceof Difference ? error.message : error.stack;
      problem = `action ${this.#actions}: ${what}\n${this.#pair.lastWords()}`;
    }
    watchdog.abort();
    await this.#pair.stop();
    return problem;
  }

  story() {
    const { revision } = this.#place;
    return `${this.#actions} actions, ${this.#operations} operations, ${this.#restarts} restarts, revision ${revision}`;
  }

  async #actAll() {
    for (const action of this.#use) {
      await this.#act(action);
      if (this.#operations >= operationsPerAction * this.#actionsMax) break;
    }
    await check(this.#pair, this.#place);
  }

  async #act(action) {
    this.#actions++;
    this.#operations += action.success?.length ?? 1;
    // A Go etcd reads the previous key-value only when it sends an event. By then a compaction might have removed it.
    if (action.kind === 'compact') await this.#pair.compareLive(this.#place.revision);
    const [method, request] = callOf(action, this.#place);
    const answer = await this.#pair.ask(method, request);
    if (answer?.header) this.#place.revision = Number(answer.header.revision);
    if (answer && method === KV.method.compact) this.#place.compacted = Number(request.revision);
    const calm = action.kind === 'compact' ? disturbedCompactionOneIn : this.#actionsMax / disturbances;
    if (this.#random.oneIn(calm)) await this.#disturb();
    if (this.#actions % checkEvery === 0) await check(this.#pair, this.#place);
  }

  async #disturb() {
    if (this.#random.oneIn(5)) return this.#pair.ask(Maintenance.method.defragment, {});
    this.#restarts++;
    await this.#pair.compareLive(this.#place.revision);
    const kinds = this.#random.pick([['quorate'], ['quorate'], ['etcd'], ['etcd', 'quorate']]);
    await this.#pair.restart(kinds, this.#random.pick(['SIGTERM', 'SIGKILL']));
  }

  /** Rejects if there has been no response for a long time. */
  #stuck(signal) {
    return new Promise((_, reject) => {
      let seen = -1;
      const timer = setInterval(() => {
        const { calls, asked } = this.#pair;
        if (calls === seen) reject(new Error(`no answer for minutes, after ${calls} calls, to ${asked()}`));
        seen = calls;
      }, patienceMs);
      signal.addEventListener('abort', () => clearInterval(timer));
    });
  }
}
