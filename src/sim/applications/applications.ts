/** Three simulated programs, each with a client, and the helpers that workloads use to run and check them. */
import type { Random } from '../../base/random.js';
import { type Etcd, EtcdError, LeaseEndedError, type Limits, LockEndedError } from '../../client/index.js';
import type { Fact } from '../../server/fixtures/naive-store.js';
import { Violation } from '../checkers/checker.js';
import type { Client, Deployment } from './deployment.js';
import { type Property, properties } from './properties.js';
import { type Program, sleep } from './runtime.js';

export interface Application extends Client {
  readonly program: Program;
}

/** Starts loops in the applications, and registers the checks for the end of the run. */
export type Workload = (applications: Applications) => void;

/** What a caller knows about a write. */
export type Outcome = 'applied' | 'unknown' | 'rejected';

/** A summary of the faults so far, which determines the guarantees that still apply. */
export interface Conditions {
  /** `single`: one faulty member at a time. `slow`: all responses are slow. `mixed`: anything. */
  readonly kind: 'single' | 'slow' | 'mixed';
  /** The last time at which a fault began, the cluster lacked a healthy leader, or a member served badly. */
  lastUnstableMs: number;
  /** The longest time without a healthy leader. */
  leaderlessMsMax: number;
  faults: number;
  /** How many calls and streams the members have rejected, or lost with their connections. */
  retries: number;
}

const settleMsMax = 60_000;

export class Applications {
  readonly random: Random;
  isEnding = false;
  steps = 0;
  /** Postpones the first fault, for a workload that needs more time in a healthy cluster. */
  faultDelayMs = 0;
  readonly #finalChecks: { readonly property: Property; readonly problem: () => string | false }[] = [];

  constructor(
    readonly deployment: Deployment,
    readonly all: readonly [Application, Application, Application],
    readonly conditions: Conditions,
  ) {
    this.random = deployment.random.fork();
  }

  get nowMs(): number {
    return this.deployment.nowMs;
  }

  /** Fails the run unless `holds` is true. Does not throw, because a recipe might catch the exception. */
  check(property: Property, holds: boolean, detail: string): void {
    if (holds) return;
    const text = `${property}: ${properties[property]}; but at ${Math.round(this.nowMs)} ms ${detail}`;
    this.deployment.fail(new Violation(text));
  }

  /** After the faults, `problem` must eventually return false. */
  eventually(property: Property, problem: () => string | false): void {
    this.#finalChecks.push({ property, problem });
  }

  /** Starts background work that may still be running when the run ends. */
  start({ etcd, program }: Application, work: (etcd: Etcd) => Promise<unknown>): void {
    const unlessClosed = (cause: unknown) => (this.#finalChecks.length === 0 ? undefined : Promise.reject(cause));
    this.deployment.spawn(() => work(etcd).catch(unlessClosed), program);
  }

  /** Repeats `step` until the faults have ended. Ordinary client errors from `step` are ignored. */
  loop(application: Application, name: string, step: (etcd: Etcd) => Promise<unknown>): void {
    let hasEnded = false;
    this.eventually('progress', () => !hasEnded && `${name} still waits`);
    this.start(application, async (etcd) => {
      for (await this.pause(); !this.isEnding; await this.pause())
        if ((await outcomeOf(step(etcd))) === 'applied') this.steps++;
      hasEnded = true;
    });
  }

  pause(): Promise<void> {
    return sleep(this.random.below(1500));
  }

  /** Draws call options, some with a short timeout. */
  randomLimits(): Limits {
    return this.random.oneIn(4) ? { timeoutMs: this.random.pick([2, 5, 300, 2500]) } : {};
  }

  /** Every change under a prefix, according to the checker. */
  changes(prefix: string): Fact[] {
    return this.deployment.model.store.history.filter(({ key }) => key.startsWith(prefix));
  }

  keysIn(prefix: string): Fact[] {
    const { store } = this.deployment.model;
    return store.keysOf(prefix, `${prefix}\xff`, store.revision);
  }

  /** Requires the values of each key under a prefix to grow for as long as the key exists. */
  checkMonotonic(property: Property, prefix: string, numberOf: (value: string) => number = Number): void {
    this.eventually(property, () => {
      const last = new Map<string, string | undefined>();
      for (const { key, value } of this.changes(prefix)) {
        const before = last.get(key);
        if (value && before && numberOf(value) < numberOf(before)) return `${key} went from ${before} to ${value}`;
        last.set(key, value);
      }
      return false;
    });
  }

  async end(): Promise<void> {
    this.isEnding = true;
    const untilMs = this.nowMs + settleMsMax;
    do await sleep(1000);
    while (this.nowMs < untilMs && this.#finalChecks.some(({ problem }) => problem()));
    for (const { property, problem } of this.#finalChecks.splice(0)) this.check(property, !problem(), `${problem()}`);
  }
}

export async function outcomeOf(call: Promise<unknown>): Promise<Outcome> {
  try {
    await call;
    return 'applied';
  } catch (cause) {
    if (cause instanceof EtcdError) return cause.is('outcomeUnknown') ? 'unknown' : 'rejected';
    if (cause instanceof LockEndedError || cause instanceof LeaseEndedError) return 'rejected';
    throw cause;
  }
}

/** Retries a call until it succeeds, even after quota errors. */
export async function untilApplied<Result>(call: () => Promise<Result>): Promise<Result> {
  for (; ; await sleep(500)) {
    const result = call();
    if ((await outcomeOf(result)) === 'applied') return result;
  }
}

/** Describes the first write that took effect more or less often than its reported outcome allows. */
export function findMisreport(outcomes: readonly Outcome[], copiesOf: (at: number) => number, copiesMax = 1) {
  const allowed = { applied: [1, copiesMax], unknown: [0, copiesMax], rejected: [0, 0] } as const;
  const at = outcomes.findIndex(
    (outcome, at) => copiesOf(at) < allowed[outcome][0] || copiesOf(at) > allowed[outcome][1],
  );
  return at >= 0 && `write ${at} was reported as ${outcomes[at]}, and took effect ${copiesOf(at)} times`;
}
