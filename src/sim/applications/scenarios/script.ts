/** The API with which a scenario connects clients, injects faults, and measures what an application sees. */
import { check } from '../../../base/check.js';
import type { Etcd } from '../../../client/index.js';
import { assert } from '../../checkers/checker.js';
import { outcomeOf } from '../applications.js';
import { type ClientOptions, Deployment, type DeploymentOptions, type PathOwner, type Server } from '../deployment.js';
import { type FaultName, faults } from '../faults.js';
import type { MemberPort } from '../member-port.js';
import { sleep } from '../runtime.js';
import type { Path } from '../sockets.js';

export interface ClientScenario extends DeploymentOptions {
  readonly name: string;
  run(script: Script): Promise<void>;
}

export const routes = ['directly', 'through the proxy'] as const;
export type Route = (typeof routes)[number];

/** Throws if a bound is exceeded. Resolves to the measurements as text. */
export async function runScenario(scenario: ClientScenario, seed = 1): Promise<string> {
  const results: Measurement[] = [];
  await Deployment.run(seed, scenario, (deployment) => scenario.run(new Script(deployment, results)));
  const text = results
    .map(({ name, actual, max }) => `${name}: ${actual}${actual > max ? ` > ${max}` : ''}`)
    .join(', ');
  assert(results.length > 0 && results.every(({ actual, max }) => actual <= max), () => text);
  return text;
}

interface Measurement {
  readonly name: string;
  readonly actual: number;
  readonly max: number;
}

export class Script {
  /** The roles at the start. `last` is the learner, if there is one. */
  readonly leader: MemberPort;
  readonly follower: MemberPort;
  readonly other: MemberPort;
  readonly last: MemberPort;
  /** All members, with the followers first. */
  readonly members: readonly MemberPort[];
  /** The client or proxy that was last connected to the members. */
  #pathOwner: PathOwner = { paths: new Map() };

  constructor(
    readonly deployment: Deployment,
    readonly results: Measurement[],
  ) {
    const { leader, members } = deployment;
    check(leader !== undefined, 'a script starts with a leader');
    const followers = members.filter((member) => member !== leader);
    this.members = [...followers, leader];
    [this.leader, this.follower, this.other] = [leader, followers[0] ?? leader, followers[1] ?? leader];
    this.last = followers.at(-1) ?? leader;
  }

  get nowMs(): number {
    return this.deployment.nowMs;
  }

  atMost(name: string, actual: number | boolean, max: number): void {
    this.results.push({ name, actual: Math.round(Number(actual)), max });
  }

  /** Connects the client under test. Faults of the network affect it alone. */
  connect(route: Route = 'directly', members = this.members, options?: ClientOptions): Etcd {
    const proxy = route === 'directly' ? undefined : this.deployment.proxy(members);
    const client = this.deployment.client(proxy ? [proxy] : members, options);
    this.#pathOwner = proxy ?? client;
    return client.etcd;
  }

  /** Connects another client, to one member. */
  bystander(member = this.other): Etcd {
    return this.deployment.client([member]).etcd;
  }

  pathTo(server: Server): Path {
    const path = this.#pathOwner.paths.get(server);
    check(path !== undefined, 'the server is an endpoint');
    return path;
  }

  fault(name: FaultName, member: MemberPort, ms: number): Promise<void> {
    return faults[name]({ deployment: this.deployment, member, users: [this.#pathOwner], ms });
  }

  /** Writes until the client has found the leader. */
  async warmUp(etcd: Etcd): Promise<void> {
    for (let round = 0; round < 3; round++) await etcd.put('warm', '').then(() => sleep(200));
  }

  /** Starts a call every 200 ms until `during` settles. Resolves to the longest time without a success. */
  async outageMs(during: Promise<unknown>, call: () => Promise<unknown>): Promise<number> {
    let [isOver, servedMs, longestMs] = [false, this.nowMs, 0];
    const served = () => {
      [servedMs, longestMs] = [this.nowMs, Math.max(longestMs, this.nowMs - servedMs)];
    };
    void during.then(() => (isOver = true));
    for (; !isOver; await sleep(200)) this.deployment.spawn(() => outcomeOf(call().then(served)));
    served();
    return longestMs;
  }

  /** Resolves to the time that a call takes, which is infinite if it fails. */
  async timeMs(call: Promise<unknown>): Promise<number> {
    const startedMs = this.nowMs;
    return (await outcomeOf(call)) === 'applied' ? this.nowMs - startedMs : Infinity;
  }

  /** Grants leases, evenly over `spreadMs`. Resolves to a function that counts the lost ones. */
  async holdLeases(etcd: Etcd, count: number, ttlSeconds: number, spreadMs = 0): Promise<() => number> {
    const grant = (_: unknown, at: number) => sleep((at * spreadMs) / count).then(() => etcd.lease(ttlSeconds));
    const leases = await Promise.all(Array.from({ length: count }, grant));
    return () => leases.filter(({ isAlive }) => !isAlive).length;
  }

  /** Returns a function that counts the requests for a method from now on. */
  requestCounter(method: string): () => number {
    const { requests } = this.deployment;
    const from = requests.length;
    return () => requests.slice(from).filter((request) => request.method === method).length;
  }

  /** Resolves to the member that serves the client's reads. */
  async serverOf(etcd: Etcd): Promise<MemberPort | undefined> {
    await etcd.leases.list({ timeoutMs: 10_000 });
    return this.deployment.requests.findLast(({ method }) => method === 'LeaseLeases')?.port;
  }
}
