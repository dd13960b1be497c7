// Proves: a replacement ends with one new voter after a failure or a crash at any call, removes no other member, and
// changes nothing if it must refuse.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterId, MemberId } from '../../../base/ids.js';
import { silentLogger } from '../../../base/logger.js';
import { EtcdError } from '../../../client/errors.js';
import type { PeerState } from '../../../cluster/first-start.js';
import type { Member } from '../../../cluster/member.js';
import type { AdminClient } from './admin-client.js';
import { Replacement } from './replacement.js';

const memberOf = (name: string, id: number): Member => ({
  ...{ id: BigInt(id) as MemberId, name, isLearner: false },
  ...{ peerUrls: [`http://${name}:2380`], clientUrls: [`http://${name}:2379`] },
});
const own = memberOf('a', 1);
const clusterId = 9n as ClusterId;

/** Keeps the members. `after` runs when a call has had its effect, and before it is answered. */
class Cluster implements AdminClient {
  members = [own, memberOf('b', 2), memberOf('c', 3)];
  learnersMax = 1;
  readReplica = false;
  learnersMaxOfOthers = (): number | undefined => this.learnersMax;
  states: Record<string, PeerState> = {};
  after: () => Promise<void> = async () => {};
  #lastId = 10n;

  get running(): PeerState {
    return { kind: 'running', cluster: { id: clusterId, members: this.members }, isCurrent: false };
  }

  async list() {
    await this.after();
    return this.members;
  }
  async remove(id: MemberId) {
    this.members = this.members.filter((member) => member.id !== id);
    await this.after();
  }
  async add(peerUrls: readonly string[], isLearner = true) {
    const id = ++this.#lastId as MemberId;
    this.members = [...this.members, { id, peerUrls, isLearner, name: '', clientUrls: [] }];
    await this.after();
    return id;
  }
  async promote(id: MemberId) {
    this.members = this.members.map((member) => (member.id === id ? { ...member, isLearner: false } : member));
    await this.after();
  }
  [Symbol.dispose]() {}

  /** One process of the member. Resolves to its ID. */
  async run(as = own, loggedId?: MemberId): Promise<MemberId> {
    const replacement = new Replacement({
      log: silentLogger,
      counters: { replacing: 0, replacements: 0 },
      connect: async () => this,
      pause: async () => {},
    });
    const current = () => ({ id: clusterId, members: this.members });
    const stateOf = async ({ name }: Member) => this.states[name] ?? 'silent';
    const entered = await replacement.join({
      own: as,
      cluster: current(),
      walMemberId: loggedId,
      learnersMax: this.learnersMax,
      readReplica: this.readReplica,
      learnersMaxOf: async () => this.learnersMaxOfOthers(),
      stateOf,
    });
    await replacement.promote(entered.own.id, current, new AbortController().signal);
    return entered.own.id;
  }
}

function checkReplaced({ members }: Cluster, id: MemberId): void {
  ok(id > 10n);
  deepEqual(
    members.map((member) => [member.id, member.isLearner]),
    [2n, 3n, id].map((each) => [each, false]),
  );
}

const callsOfOneRun = 6;

test('a replica never takes the place of a voter', async () => {
  const cluster = Object.assign(new Cluster(), { readReplica: true, learnersMax: 2 });
  const { members } = cluster;
  await rejects(cluster.run(), /is a voter: start it without --replica/);
  equal(cluster.members, members);
});

test('a replica adds itself only once every member has room for it and one more learner', async () => {
  const cluster = Object.assign(new Cluster(), { readReplica: true, learnersMax: 2 });
  const limits = [undefined, 1, 2].flatMap((limit) => [limit, limit, limit]);
  cluster.learnersMaxOfOthers = () => {
    equal(cluster.members.length, 3);
    return limits.shift();
  };
  await cluster.run(memberOf('r', 4));
  deepEqual([limits.length, cluster.members.length], [0, 4]);
});

test('a lost learner is removed only once enough voters run to add it again', async () => {
  const cluster = Object.assign(new Cluster(), { readReplica: true, learnersMax: 2 });
  const replica = { ...memberOf('r', 4), isLearner: true };
  cluster.members = [...cluster.members, replica];
  const { running } = cluster;
  cluster.states = { a: running, b: running };
  let calls = 0;
  cluster.after = async () => {
    if (++calls === 5) cluster.states = { a: running, b: running, c: running };
    if (calls <= 5) ok(cluster.members.includes(replica));
  };
  ok((await cluster.run(replica)) > 10n);
});

test('a lost learner does not wait for a voter that has lost its data too', async () => {
  const cluster = new Cluster();
  const learner = { ...memberOf('d', 4), isLearner: true };
  cluster.members = [...cluster.members, learner];
  cluster.states = { a: cluster.running, b: cluster.running, c: { kind: 'empty', plannedId: undefined } };
  let calls = 0;
  cluster.after = () => (++calls > 20 ? Promise.reject(EtcdError.of('permissionDenied')) : Promise.resolve());
  ok((await cluster.run(learner)) > 10n);
});

test('the answer to any call may be lost', async () => {
  for (let lost = 1; lost <= callsOfOneRun; lost++) {
    const cluster = new Cluster();
    cluster.states = { b: cluster.running, c: cluster.running };
    let calls = 0;
    cluster.after = async () => {
      if (++calls === lost) throw EtcdError.of('timeout');
    };
    checkReplaced(cluster, await cluster.run());
    ok(calls >= lost);
  }
});

test('the process may end after any call before its promotion', async () => {
  for (let last = 1; last < callsOfOneRun; last++) {
    const cluster = new Cluster();
    cluster.states = { b: cluster.running, c: cluster.running };
    let calls = 0;
    await new Promise<void>((killed) => {
      cluster.after = () => (++calls === last ? new Promise(() => killed()) : Promise.resolve());
      void cluster.run();
    });
    checkReplaced(cluster, await cluster.run());
  }
});

test('a learner is used again only if the empty log is its own', async () => {
  for (const hasLog of [true, false]) {
    const cluster = new Cluster();
    cluster.states = { b: cluster.running, c: cluster.running };
    await cluster.remove(own.id);
    const learner = await cluster.add(own.peerUrls);
    equal((await cluster.run(own, hasLog ? learner : undefined)) === learner, hasLog);
  }
});

test('a member that returns at another URL is found by its name', async () => {
  const cluster = new Cluster();
  checkReplaced(cluster, await cluster.run({ ...own, id: 8n as MemberId, peerUrls: ['http://new:2380'] }));
});

test('nothing is removed or added while another learner has the only place', async () => {
  const cluster = new Cluster();
  const other = await cluster.add(['http://d:2380']);
  let calls = 0;
  cluster.after = async () => {
    ok(cluster.members.filter(({ isLearner }) => isLearner).length <= 1);
    if (calls < 10) ok(cluster.members.includes(own), 'the old member is still there');
    if (++calls === 10) cluster.members = cluster.members.filter(({ id }) => id !== other);
  };
  checkReplaced(cluster, await cluster.run());
  ok(calls > 10);
});

for (const limit of [1, undefined])
  test(`of four voters, none is removed beside a learner while the limit of the others is ${limit}`, async () => {
    const cluster = new Cluster();
    cluster.members.push(memberOf('e', 5));
    cluster.learnersMax = 2;
    await cluster.add(['http://d:2380']);
    cluster.states = { b: { kind: 'running', cluster: { id: clusterId, members: [own] }, isCurrent: false } };
    let calls = 0;
    cluster.learnersMaxOfOthers = () => {
      ok(cluster.members.includes(own), 'the old member is still there');
      return ++calls < 5 ? limit : 2;
    };
    await cluster.run();
    ok(calls >= 5 && !cluster.members.includes(own));
  });

test('beside a learner and members that report no limit, one of three voters returns as a voter', async () => {
  const cluster = Object.assign(new Cluster(), { learnersMax: 2, learnersMaxOfOthers: () => undefined });
  await cluster.add(['http://d:2380']);
  cluster.states = { b: cluster.running, c: cluster.running };
  let learnersMost = 0;
  cluster.after = async () => {
    learnersMost = Math.max(learnersMost, cluster.members.filter(({ isLearner }) => isLearner).length);
  };
  const id = await cluster.run();
  deepEqual([learnersMost, cluster.members.map((member) => member.id)], [1, [2n, 3n, 11n, id]]);
});

test('voters that do not run keep nobody from being replaced beside a learner', async () => {
  const cluster = new Cluster();
  cluster.learnersMax = 2;
  await cluster.add(['http://d:2380']);
  let calls = 0;
  cluster.learnersMaxOfOthers = () => (++calls < 10 ? undefined : 2);
  await cluster.run();
  ok(calls < 10 && !cluster.members.includes(own));
});

test('refusals change nothing', async () => {
  const failing = (name: 'noLeader' | 'permissionDenied') => () => Promise.reject(EtcdError.of(name));
  const running = { kind: 'running', cluster: { id: clusterId, members: [own] }, isCurrent: false } as const;
  const cases: readonly (readonly [Partial<Cluster>, Member, RegExp])[] = [
    [{ states: { a: running } }, own, /is still running/],
    [{ learnersMax: 0 }, own, /--max-learners is 0/],
    [{}, { ...own, peerUrls: [...own.peerUrls, 'http://c:2380'] }, /member 3 .* has one of this member's peer URLs/],
    [{}, { ...own, name: 'z' }, /has this member's peer URL, but is not named z/],
    [
      { after: failing('permissionDenied') },
      own,
      /is not authorized to change the cluster membership .*permission denied/,
    ],
    [{ after: failing('noLeader'), states: { b: { kind: 'empty', plannedId: undefined } } }, own, /without a and b/],
  ];
  for (const [fields, as, text] of cases) {
    const cluster = Object.assign(new Cluster(), fields);
    await rejects(cluster.run(as), text);
    deepEqual(cluster.members, new Cluster().members);
  }
});
