/** One seed: a deployment, two workloads and a few faults, all drawn at random. */
import { Random } from '../../base/random.js';
import { Monitor } from '../../client/channel/monitor.js';
import { StreamCall } from '../../client/channel/stream-call.js';
import { noLimits, type Rule } from '../../quotas/rules.js';
import { type Application, Applications, type Conditions, outcomeOf } from './applications.js';
import { keepBusy, randomStyles } from './client-styles.js';
import { Deployment, type DeploymentOptions, type PathOwner } from './deployment.js';
import { type FaultName, faults, memberFaults, partialFaults } from './faults.js';
import type { MemberPort } from './member-port.js';
import { Program, type Runtime, sleep } from './runtime.js';
import * as client from './workloads/client.js';
import * as counters from './workloads/counters.js';
import * as everyday from './workloads/everyday.js';
import * as indexes from './workloads/indexes.js';
import * as jobs from './workloads/jobs.js';
import * as locks from './workloads/locks.js';
import * as proxy from './workloads/proxy.js';
import * as services from './workloads/services.js';

const workloads = { ...client, ...everyday, ...counters, ...indexes, ...locks, ...services, ...jobs, ...proxy };
export type WorkloadName = keyof typeof workloads;

export interface RunOptions {
  /** Runs this workload alone. */
  readonly workload?: WorkloadName;
  readonly plant?: (runtime: Runtime) => void;
  readonly trace?: ((line: string) => void) | undefined;
}

const namesOf = <Table extends object>(table: Table) => Object.keys(table) as (keyof Table)[];

/** Throws if a property or a rule of the members is broken. */
export async function simulateApplications(seed: number, options: RunOptions = {}) {
  const random = new Random(seed + 0x20000);
  const kind = random.pick<Conditions['kind']>(['single', 'single', 'single', 'slow', 'mixed', 'mixed', 'mixed']);
  const settings: DeploymentOptions = {
    size: random.oneIn(10) ? 5 : 3,
    learner: random.oneIn(5) ? random.pick(['replica', 'replica', 'plain']) : undefined,
    tokenLifetimeMs: random.oneIn(4) ? (kind === 'slow' ? 300_000 : 6000) : undefined,
    hasQuotas: kind === 'mixed' && random.oneIn(3),
  };
  const drawn = [
    random.pick(namesOf({ ...client, ...everyday, ...counters, ...indexes, ...proxy })),
    random.pick(namesOf({ ...locks, ...services, ...jobs })),
  ];
  const names = options.workload === undefined ? drawn : [options.workload];
  options.trace?.(`${kind} faults, ${names.join(' and ')}, ${JSON.stringify(settings)}`);
  const totals = { steps: 0, faults: 0, requests: 0, simulatedSeconds: 0 };
  const digest = await Deployment.run(seed, settings, async (deployment) => {
    options.plant?.(deployment.runtime);
    const run = new RandomRun(deployment, kind, settings, options.trace);
    for (const name of names) workloads[name](run.applications);
    await run.injectFaults();
    await run.applications.end();
    totals.steps = run.applications.steps;
    totals.faults = run.applications.conditions.faults;
    totals.requests = deployment.requests.length;
    totals.simulatedSeconds = Math.round(deployment.nowMs / 1000);
  });
  return { digest, totals };
}

class RandomRun {
  readonly applications: Applications;
  readonly #random: Random;
  readonly #conditions: Conditions;
  /** The clients and the proxy. */
  readonly #pathOwners: PathOwner[] = [];
  readonly #faulty = new Map<MemberPort, FaultName>();

  constructor(
    readonly deployment: Deployment,
    kind: Conditions['kind'],
    readonly settings: DeploymentOptions,
    readonly trace: RunOptions['trace'],
  ) {
    this.#random = deployment.random.fork();
    this.#conditions = { kind, lastUnstableMs: 0, leaderlessMsMax: 0, faults: 0, retries: 0 };
    this.applications = new Applications(deployment, this.#connect(), this.#conditions);
    this.#countRetries();
    deployment.spawn(() => this.#trackStability());
    if (this.#random.oneIn(3)) deployment.spawn(() => this.#compact());
    if (kind !== 'slow' && this.#random.oneIn(5)) {
      this.#log('b blocks its event loop');
      keepBusy(deployment, this.applications.all[1].program, 1050, () => !this.applications.isEnding);
    }
  }

  #connect(): Applications['all'] {
    const [{ deployment }, random] = [this, this.#random];
    const { members } = deployment;
    const voters = members.slice(0, this.settings.size);
    const proxy = random.oneIn(4) ? deployment.proxy(voters) : undefined;
    if (proxy !== undefined) this.#pathOwners.push(proxy);
    const connect = (name: string): Application => {
      const prefer = random.oneIn(2) ? members.find(({ machine }) => machine.readReplica) : undefined;
      const requestTimeoutMs = this.#conditions.kind === 'slow' ? 10_000 : random.pick([1000, 2500, 10_000]);
      const styles = randomStyles(random);
      const options = { ...styles.options, order: 'random', prefer, requestTimeoutMs } as const;
      const client = deployment.client(proxy ? [proxy] : members, options);
      if (styles.names.length > 0) this.#log(`${name} is ${styles.names.join(', ')}`);
      this.#log(`${name} has a timeout of ${requestTimeoutMs} ms${proxy ? ', behind a proxy' : ''}`);
      this.#pathOwners.push(client);
      return { ...client, program: new Program(deployment.runtime) };
    };
    return [connect('a'), connect('b'), connect('c')];
  }

  /** Patches the prototypes to count retries, because the proxy retries too. */
  #countRetries(): void {
    const count = (text: string) => this.#log(`retry ${++this.#conditions.retries}: ${text}`);
    const [{ retrying }, { ended }] = [Monitor.prototype, StreamCall.prototype];
    this.deployment.runtime.replace(Monitor.prototype, {
      retrying(...event: Parameters<typeof retrying>) {
        count(event[0].message);
        retrying.apply(this, event);
      },
    });
    this.deployment.runtime.replace(StreamCall.prototype, {
      ended(...event: Parameters<typeof ended>) {
        if (this.settings.token !== undefined && event[2] !== 'context canceled') count(event[2]);
        ended.apply(this, event);
      },
    });
  }

  #log(line: string): void {
    this.trace?.(`${Math.round(this.deployment.nowMs)} ${line}`);
  }

  async #trackStability(): Promise<void> {
    const [{ deployment }, conditions] = [this, this.#conditions];
    for (let [ledMs, last] = [deployment.nowMs, deployment.leader]; ; await sleep(100)) {
      const { leader, nowMs } = deployment;
      if (leader !== last) this.#log(`the leader is ${leader?.machine.describe()}`);
      if (leader !== undefined && leader === last && !((this.#faulty.get(leader) ?? '') in memberFaults)) ledMs = nowMs;
      const servesBadly = [...this.#faulty.values()].some((name) => name in partialFaults);
      if (ledMs < nowMs || servesBadly || deployment.members.some((it) => it.hasBacklog))
        conditions.lastUnstableMs = nowMs;
      conditions.leaderlessMsMax = Math.max(conditions.leaderlessMsMax, nowMs - ledMs);
      last = leader;
    }
  }

  async #compact(): Promise<void> {
    const { etcd } = this.deployment.client();
    for (await sleep(4000); !this.applications.isEnding; await sleep(4000))
      await outcomeOf(etcd.compact(this.deployment.model.store.revision, { timeoutMs: 1000 }));
  }

  async injectFaults(): Promise<void> {
    const random = this.#random;
    await sleep(this.applications.faultDelayMs + 2000 + random.below(3000));
    if (this.#conditions.kind === 'slow') await this.#slowResponses();
    else if (this.#conditions.kind === 'single') {
      await this.#failMember(random.pick([3000, 12_000, 18_000]));
      await sleep(6000);
      if (random.oneIn(3)) await this.#failMember(500 + random.below(8000));
    } else await Promise.all([1, 2, 3, 4].map(() => sleep(random.below(10_000)).then(() => this.#injectAnyFault())));
    await sleep(1000);
  }

  #recordFault(what: string): void {
    this.#log(what);
    this.#conditions.faults++;
    this.#conditions.lastUnstableMs = this.deployment.nowMs;
  }

  async #slowResponses(): Promise<void> {
    const roundTripMs = 500 + this.#random.below(3500);
    const paths = this.#pathOwners.flatMap(({ paths }) => this.deployment.members.flatMap((to) => paths.get(to) ?? []));
    this.#recordFault(`all answers take ${roundTripMs} ms`);
    for (const path of paths) path.roundTripMs = roundTripMs;
    await sleep(18_000);
    for (const path of paths) path.roundTripMs = 0;
    await sleep(roundTripMs);
  }

  async #failMember(ms: number): Promise<void> {
    const [{ deployment }, random] = [this, this.#random];
    const member = (random.oneIn(2) ? deployment.leader : undefined) ?? random.pick(deployment.members);
    const name = random.pick<FaultName>([...namesOf(faults), 'paused', 'diskHung', 'heldByRelay']);
    if (this.#faulty.has(member)) return;
    this.#recordFault(`${member.machine.world.placement.own.name} ${name} for ${ms} ms`);
    this.#faulty.set(member, name);
    await faults[name]({ deployment, member, users: this.#pathOwners, ms });
    this.#faulty.delete(member);
  }

  async #injectAnyFault(): Promise<void> {
    const [{ deployment }, random] = [this, this.#random];
    const ms = 500 + random.below(10_000);
    const { program, paths } = random.pick(this.applications.all);
    if (this.settings.hasQuotas && random.oneIn(2)) {
      this.#recordFault(`a quota refuses for ${ms} ms`);
      deployment.quotas.rules = [{ ...unlimited, ...random.pick([{ keys: 2 }, { requestsPerSecond: 1 }]) }];
      await sleep(ms);
      deployment.quotas.rules = [];
    } else if (random.oneIn(3)) {
      const isPause = random.oneIn(2);
      this.#recordFault(`a client is ${isPause ? 'paused' : 'cut off'} for ${ms} ms`);
      if (isPause) program.pausedUntilMs = Math.max(program.pausedUntilMs, deployment.nowMs + ms);
      else for (const path of paths.values()) path.blockUntil(deployment.nowMs + ms);
      await sleep(ms);
    } else await this.#failMember(ms);
  }
}

const unlimited: Rule = {
  number: 1,
  subject: 'prefix',
  name: '',
  warnOnly: false,
  exemptUpdates: [],
  ...noLimits,
};
