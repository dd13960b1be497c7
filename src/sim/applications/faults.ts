/** Faults for application runs. Each lasts for `ms`, and its promise resolves when it has ended. */
import type { Deployment, PathOwner } from './deployment.js';
import type { MemberPort } from './member-port.js';
import { sleep } from './runtime.js';
import type { Path } from './sockets.js';

export interface FaultTarget {
  readonly deployment: Deployment;
  readonly member: MemberPort;
  /** The clients and proxies whose paths to the member a network fault affects. */
  readonly users: readonly PathOwner[];
  readonly ms: number;
}

const pathsOf = ({ users, member }: FaultTarget): Path[] => users.flatMap(({ paths }) => paths.get(member) ?? []);

const blocking = (directions: readonly ('requests' | 'responses')[]) => async (target: FaultTarget) => {
  for (const path of pathsOf(target))
    for (const direction of directions) path[direction].blockedUntilMs = target.deployment.nowMs + target.ms;
  await sleep(target.ms);
};

/** Faults of the member itself. On the leader, they force an election. */
export const memberFaults = {
  async killed({ member: { machine }, ms }: FaultTarget) {
    machine.kill();
    await sleep(ms);
    if (!machine.up) machine.start();
  },
  async restarted({ member: { machine }, ms }: FaultTarget) {
    machine.stop();
    await sleep(ms);
    machine.kill();
    machine.start();
  },
  async paused({ member: { machine }, ms }: FaultTarget) {
    machine.sleep();
    await sleep(ms);
    machine.wake();
  },
  async cutOff({ deployment: { cluster }, member, ms }: FaultTarget) {
    cluster.cutOff(member.machine);
    await sleep(ms);
    cluster.network.openAll();
  },
  async diskHung({ deployment, member, ms }: FaultTarget) {
    member.machine.diskStallsToMs = deployment.nowMs + ms;
    await sleep(ms);
  },
};

/** Faults that keep clients from being served by a healthy member. */
export const pathFaults = {
  unreachable: blocking(['requests', 'responses']),
  lateRequests: blocking(['requests']),
  lateResponses: blocking(['responses']),
};

/** Faults under which the member still serves, but badly. */
export const partialFaults = {
  async slowLink(target: FaultTarget) {
    const roundTripMs = 200 + target.deployment.random.below(6000);
    for (const path of pathsOf(target)) path.roundTripMs = roundTripMs;
    await sleep(target.ms);
    for (const path of pathsOf(target)) path.roundTripMs = 0;
  },
  /** Connections break while requests or responses are in flight. */
  async resets(target: FaultTarget) {
    for (let passedMs = 0; passedMs < target.ms; passedMs += 3000) {
      await blocking([target.deployment.random.pick(['requests', 'responses'])])({ ...target, ms: 700 });
      for (const path of pathsOf(target)) path.reset();
      await sleep(2300);
    }
  },
  async overloaded({ deployment, member, ms }: FaultTarget) {
    member.requestsPerSecond = deployment.random.pick([3, 10, 30]);
    await sleep(ms);
    member.requestsPerSecond = Number.POSITIVE_INFINITY;
  },
};

export const faults = {
  ...memberFaults,
  ...pathFaults,
  ...partialFaults,
  /** Resets the clients' connections, but a TCP proxy still delivers their requests when the fault ends. */
  async heldByRelay(target: FaultTarget) {
    const blocked = pathFaults.lateRequests(target);
    await sleep(Math.min(900, target.ms));
    for (const path of pathsOf(target)) {
      path.hasRelay = true;
      path.reset();
    }
    await blocked;
  },
};

export type FaultName = keyof typeof faults;
