// Proves: the leadership goes to the voter of highest priority once it has been healthy for a while, and stays where it
// is if that voter would lead worse, or if an operator has put it there.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { requestField } from '../apply/request-field.js';
import type { LeaseId } from '../base/ids.js';
import { MemoryCluster, type TestMember } from '../server/fixtures/memory-cluster.js';
import { messageType } from '../wire/raftpb/types.js';
import { memberDefaults } from './config/options.js';
import { backgroundContext } from './ports/member-api.js';

const waitMs = 3000;

/** Member 1 leads. */
function started(priorities: readonly number[], handOverWaitMs = waitMs) {
  const cluster = new MemoryCluster(priorities.length, { handOverWaitMs });
  cluster.untilLeader();
  cluster.settle();
  for (const [at, member] of cluster.members.entries()) {
    member.options = { ...member.options, leaderPriority: priorities[at] ?? 0 };
    member.crash();
    member.restart();
    for (const other of cluster.members) if (member !== other) member.activeSince.set(other.id, -10_000);
  }
  cluster.untilLeader().assembled.loop.transferLeader(cluster.member(1).id);
  cluster.until(() => cluster.leader === cluster.member(1), 'member 1 leads');
  const leaders = [1];
  const write = (ms: number) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      cluster.leader?.put('k');
      cluster.pass(100);
      const id = Number(cluster.leader?.id ?? leaders.at(-1));
      if (id !== leaders.at(-1)) leaders.push(id);
    }
  };
  return { cluster, write, leaders };
}

function moveLeader(cluster: MemoryCluster, to: number): void {
  const waiter = { isOperator: true, context: backgroundContext, moved() {}, failed() {} } as const;
  cluster.leader?.assembled.transfer.move(cluster.member(to).id, cluster.nowMs + 5000, waiter);
}

test('equal priorities move nothing, and cost no request', () => {
  const { cluster, write, leaders } = started([0, 0, 0]);
  write(3 * waitMs);
  deepEqual([leaders, cluster.surveys], [[1], 0]);
});

test('a voter that does not say whom it reaches gets no leadership', (t) => {
  const { write, leaders } = started([-1, 0, 0]);
  const { parse } = JSON;
  t.mock.method(JSON, 'parse', (json: string) => parse(json.replace('"connected":', '"unknown":')));
  write(3 * waitMs);
  deepEqual(leaders, [1]);
});

test('the leadership goes straight to the highest priority, and only after the wait', () => {
  const { write, leaders } = started([-1, 0, 5]);
  write(waitMs);
  deepEqual(leaders, [1]);
  write(3 * waitMs);
  deepEqual(leaders, [1, 3]);
});

const unfit: Record<string, (preferred: TestMember, cluster: MemoryCluster) => void> = {
  'has a stalled disk': (preferred) => Object.assign(preferred, { isStalled: true }),
  'falls behind': (preferred) => Object.assign(preferred, { diskMs: 1500 }),
  'is full': (preferred) => Object.defineProperty(preferred.assembled.resources, 'isFull', { value: true }),
  'does not reach the third voter': (preferred, cluster) => preferred.activeSince.delete(cluster.member(2).id),
  'may have wrong data': (_, cluster) =>
    Object.defineProperty(cluster.member(1).assembled.alarms, 'corrupt', { value: true }),
  'does not answer': (preferred) => preferred.crash(),
};
for (const [name, spoil] of Object.entries(unfit))
  test(`a preferred voter that ${name} does not get the leadership`, () => {
    const { cluster, write, leaders } = started([0, 0, 1]);
    const transfers = cluster.sent.get(messageType.timeoutNow);
    spoil(cluster.member(3), cluster);
    write(4 * waitMs);
    deepEqual([leaders, cluster.sent.get(messageType.timeoutNow)], [[1], transfers]);
  });

test('a disk that stalls again and again does not trade the leadership back and forth', () => {
  const { cluster, write, leaders } = started([0, 0, 1]);
  for (let round = 0; round < 8; round++) {
    write(3 * waitMs);
    cluster.member(3).isStalled = true;
    write(3000);
    cluster.member(3).isStalled = false;
  }
  equal(leaders.length, 3, `${leaders}`);
});

for (const [name, priority, isOnlyAsLeader, transfers] of [
  ['without priorities, a member fails every 20 s', 0, false, 0],
  ['a preferred member fails every 20 s', 1, false, 0],
  ['a preferred member fails within 20 s whenever it leads', 1, true, 2],
] as const)
  test(`${name}, for ten minutes, with the default wait`, (t) => {
    const { cluster, leaders, write } = started([priority, 0, 0], memberDefaults.handOverWaitMs);
    const failing = cluster.member(1);
    const ttlSeconds = 60;
    const dueMs = new Map<LeaseId, number>();
    const lateMs: number[] = [];
    const pass = (seconds: number) => {
      for (let second = 0; second < seconds; second++) {
        cluster.pass(900);
        write(100);
        for (const [id, atMs] of dueMs)
          if (!cluster.member(2).assembled.leases.has(id) && dueMs.delete(id)) lateMs.push(cluster.nowMs - atMs);
      }
    };
    for (let round = 1; round <= 30; round++) {
      const fails = !isOnlyAsLeader || cluster.leader === failing;
      if (fails) failing.crash();
      pass(3);
      if (fails) failing.restart();
      cluster.member(2).propose(requestField.leaseGrant, Uint8Array.of(0x08, ttlSeconds, 0x10, round));
      dueMs.set(BigInt(round) as LeaseId, cluster.nowMs + 1000 * ttlSeconds);
      pass(17);
    }
    equal(leaders.slice(1).filter((id) => id === 1).length, transfers, `${leaders}`);
    pass(2 * ttlSeconds);
    // Each change of leader gives the leases that nobody renews a full TTL again.
    equal(lateMs.filter((ms) => ms >= 0 && ms <= 2000 * ttlSeconds).length, 30, `${lateMs}`);
    t.diagnostic(`${name}: a lease ended at most ${Math.max(...lateMs) / 1000} s late`);
  });

test("an operator's choice stands for its time, even if the preferred voter restarts", () => {
  const { cluster, write, leaders } = started([1, 0, 0], 100);
  moveLeader(cluster, 2);
  write(2000);
  cluster.member(1).crash();
  cluster.member(1).restart();
  write(9000);
  deepEqual(leaders, [1, 2]);
  write(3000);
  deepEqual(leaders, [1, 2, 1]);
});

test('choosing the present leader begins that time again', () => {
  const { cluster, write, leaders } = started([0, 0, 1], 100);
  moveLeader(cluster, 1);
  write(11_000);
  deepEqual(leaders, [1]);
});

test('a leader that stops names the highest priority, and that is no choice of an operator', () => {
  const { cluster, write, leaders } = started([2, 0, 1], 100);
  cluster.settle();
  cluster.member(1).assembled.transfer.beforeStop(() => {});
  write(5000);
  deepEqual(leaders, [1, 3, 1]);
});

test('a transfer from a leader that gives no reason counts as a choice', () => {
  const { cluster, write, leaders } = started([1, 0, 0], 100);
  cluster.hasFeatures = false;
  moveLeader(cluster, 2);
  write(11_000);
  deepEqual(leaders, [1, 2]);
});
