// Proves: only a difference that full comparisons confirm has consequences, they fall on the right member, and an idle
// or large member hashes seldom. `tests/chaos/scrub.test.js` does the same with real members.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { fromBinary } from '@bufbuild/protobuf';
import { noBytes, utf8 } from '../../base/bytes.js';
import type { ClusterId, MemberId } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import { AlarmRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { hashKvErrors } from '../../member/peers/peer-hashes.js';
import type { PeerState } from '../../member/peers/survey.js';
import type { PeerRequest, PeerResponse } from '../../member/ports/peers.js';
import type { KvHash } from '../../mvcc/compaction-hashes.js';
import { decodeHashKvRequest, encodeHashKvResponse } from '../../wire/messages/hash-kv-json.js';
import { HashCheck, type HashCheckDeps } from './hash-check.js';
import { checkHashPath } from './mismatch-handler.js';

const minute = 60_000;

class Other {
  revision = 100;
  compactRevision = -1;
  /** The hash that its last compaction has left. */
  compactionHash: KvHash | undefined;
  isLearner = false;
  isCopy = false;
  isConnected = true;
  /** It has not applied all that is committed. */
  lags = false;
  isEtcd = true;
  /** Its answer when it is told to check itself. */
  status = 200;
  checkRequests = 0;
  hashRequests = 0;

  constructor(public hash: number) {}

  respond({ path, body }: PeerRequest): PeerResponse {
    if (path === checkHashPath) this.checkRequests++;
    if (path === checkHashPath) return { status: this.status, body: noBytes };
    if (path === '/downgrade/enabled') return { status: this.lags ? 500 : 200, body: noBytes };
    this.hashRequests++;
    const target = decodeHashKvRequest(body) ?? 0;
    if (target > this.revision) return { status: 400, body: utf8(hashKvErrors.futureRevision) };
    // The newest revision is another one for each member.
    if (target === 0) {
      const newest = { hash: this.hash + this.revision - 100, compactRevision: this.compactRevision };
      return { status: 200, body: encodeHashKvResponse({ ...newest, revision: 0, current: this.revision }) };
    }
    const { hash, compactRevision } = this.compactionHash?.revision === target ? this.compactionHash : this;
    return { status: 200, body: encodeHashKvResponse({ hash, compactRevision, revision: 0, current: this.revision }) };
  }
}

const stateOf = (other: Other | undefined): PeerState =>
  other?.isEtcd === false
    ? { kind: 'intact', applied: 1, revision: other.revision, isLeader: false }
    : { kind: 'etcd' };

/** This member has the id 1 and the hash 7. */
function clusterOf(...hashes: number[]) {
  const others = hashes.map((hash) => new Other(hash));
  const otherOf = (id: MemberId) => others[Number(id) - 2];
  const state = {
    applied: () => 1,
    nowMs: 0,
    hashed: 0,
    repairs: 0,
    alarms: [] as bigint[],
    canRepair: true,
    hasNoKeys: false,
  };
  const own = { isLearner: false };
  const store = {
    revision: 100,
    compactedRevision: -1,
    resets: 0,
    hashes: { all: [] as KvHash[] },
    values: { sizeInUseBytes: () => 0 },
    index: { liveKeys: 10 },
    counters: { hashMismatches: 0, lastHashMatchSeconds: 0 },
  };
  const ids = [1n, ...others.map((_, i) => BigInt(i + 2))] as MemberId[];
  const blank = { name: '', clientUrls: [], peerUrls: ['http://peer'] };
  const assembled: HashCheckDeps = {
    store,
    member: {
      memberId: 1n as MemberId,
      clusterId: 9n as ClusterId,
      leader: 2n as MemberId,
      get revision() {
        return store.revision;
      },
      get applied() {
        return state.applied();
      },
      nowMs: () => state.nowMs,
      readIndex: (waiter) => waiter.confirmed(),
      propose: (_field, bytes) => state.alarms.push(fromBinary(AlarmRequestSchema, bytes).memberID),
    },
    members: { list: () => ids.map((id) => ({ ...blank, id, isLearner: (otherOf(id) ?? own).isLearner })) },
    peers: {
      activeSinceMs: (id) => (otherOf(id)?.isConnected ? 0 : undefined),
      request: (id, request, onResponse) => onResponse(otherOf(id)?.respond(request)),
    },
    hashing: {
      hashKv(target, done) {
        state.hashed++;
        const { revision, compactedRevision: compactRevision } = store;
        const { hasNoKeys } = state;
        done({ ok: true, hash: 7, compactRevision, revision: target || revision, current: revision, hasNoKeys });
      },
    },
    alarms: { list: () => [] },
    mode: { current: 'running' },
    log: silentLogger,
    repair: {
      get isPossible() {
        return state.canRepair;
      },
      isCopy: false,
      hadHashMismatch: false,
      survey: (done) =>
        done(new Map(ids.map((id) => [id, { state: stateOf(otherOf(id)), isCopy: otherOf(id)?.isCopy === true }]))),
      onHashMatch() {},
      onHashMismatch: () => void state.repairs++,
    },
    revisionAt: () => store.revision,
    wallMs: () => 5000,
  };
  const check = new HashCheck(assembled, minute);
  const pass = (seconds: number, each = () => {}) => {
    for (let i = 0; i < seconds; i++) {
      state.nowMs += 1000;
      each();
      check.tick(state.nowMs);
    }
    return { repairs: state.repairs, alarms: state.alarms };
  };
  return { others: others as [Other, Other, ...Other[]], own, state, store, check, pass };
}

const nothing = { repairs: 0, alarms: [] };

test('a member that differs from a majority repairs itself, or else names itself', () => {
  deepEqual(clusterOf(8, 8).pass(70), { repairs: 1, alarms: [] });
  const { state, pass, check } = clusterOf(8, 8);
  state.canRepair = false;
  deepEqual(pass(70), { repairs: 0, alarms: [1n] });
  equal(check.requestCheck(), false);
});

test('another member that differs is told, and named only if it does not repair itself', () => {
  for (const status of [200, 503, 404, 409]) {
    const { others, pass } = clusterOf(7, 8);
    others[1].status = status;
    deepEqual(pass(70), { repairs: 0, alarms: status === 404 || status === 409 ? [3n] : [] });
    deepEqual([others[0].checkRequests, others[1].checkRequests], [0, 1]);
  }
});

test('without a majority of the voters, the alarm names member 0', () => {
  deepEqual(clusterOf(8, 9).pass(65), { repairs: 0, alarms: [0n] });
  const { others, pass } = clusterOf(8, 8);
  others[1].isLearner = true;
  deepEqual(pass(65), { repairs: 0, alarms: [0n] });
});

test('a learner is asked for its hash only for the dashboard, and stops nobody', () => {
  const { others, check, pass } = clusterOf(7, 8);
  Object.assign(others[1], { isLearner: true, status: 404 });
  deepEqual(pass(600), nothing);
  deepEqual([others[0].hashRequests > 0, others[1].hashRequests], [true, 0]);
  check.refresh();
  deepEqual(check.result?.hashes, { 1: 7, 2: 7, 3: 8 });
});

test('a learner repairs itself, and accuses nobody', () => {
  for (const [hashes, canRepair, repairs] of [
    [[8, 8], true, 1],
    [[8, 8], false, 0],
    [[8, 9], true, 0],
    [[7, 7, 8], true, 0],
  ] as const) {
    const { others, own, state, store, pass } = clusterOf(...hashes);
    own.isLearner = true;
    state.canRepair = canRepair;
    for (const other of others) other.status = 404;
    deepEqual(pass(70), { repairs, alarms: [] });
    equal(store.counters.hashMismatches, 1);
  }
});

test('a voter that is away may still decide a split', () => {
  const { others, pass } = clusterOf(8, 8);
  others[1].isConnected = false;
  deepEqual(pass(200), nothing);
  others[1].isConnected = true;
  deepEqual(pass(65), { repairs: 1, alarms: [] });
});

test('a split raises the alarm after a few minutes, even if a voter stays away', () => {
  const { others, pass } = clusterOf(8, 8);
  others[1].isConnected = false;
  deepEqual(pass(300), { repairs: 0, alarms: [0n] });
});

test('hashes of other compactions, of an empty store, or of a single moment prove nothing', () => {
  const compacted = clusterOf(8, 8);
  for (const other of compacted.others) other.compactRevision = 50;
  deepEqual(compacted.pass(300), nothing);
  const empty = clusterOf(8, 8);
  empty.state.hasNoKeys = true;
  deepEqual(empty.pass(300), nothing);
  const once = clusterOf(8, 8);
  once.pass(61);
  for (const other of once.others) other.hash = 7;
  deepEqual(once.pass(300), nothing);
});

test('a wrong hash that others remember of a compaction only starts a full comparison', () => {
  const { others, store, state, pass } = clusterOf(7, 7);
  store.index.liveKeys = 1_000_000;
  pass(70);
  store.compactedRevision = 100;
  store.hashes.all.push({ hash: 1, compactRevision: -1, revision: 100 });
  for (const other of others)
    Object.assign(other, { compactRevision: 100, compactionHash: { ...store.hashes.all[0], hash: 2 } });
  deepEqual(pass(300), nothing);
  equal(state.hashed, 2);
});

test('a member that lacks revisions, or has too many, is found', () => {
  const behind = clusterOf(7, 7);
  for (const other of behind.others) other.revision = 101;
  equal(behind.pass(70).repairs, 1);
  const ahead = clusterOf(8, 8);
  ahead.store.revision = 105;
  ok(ahead.pass(600).repairs > 0);
});

test('one member with another number of equal revisions is found by each of the three, idle or busy', () => {
  for (const difference of [-20, -1, 1, 20])
    for (const isBusy of [false, true]) {
      const run = (change: (cluster: ReturnType<typeof clusterOf>) => void) => {
        const cluster = clusterOf(7, 7);
        cluster.others[1].status = 404;
        change(cluster);
        const write = () => [cluster.store, ...cluster.others].map((each) => each.revision++);
        // Slower than the difference grows stale, so that no hash can show it.
        return cluster.pass(70, () => void (isBusy && cluster.state.nowMs % 10_000 === 0 && write()));
      };
      deepEqual(
        run(({ store }) => (store.revision += difference)),
        { repairs: 1, alarms: [] },
      );
      deepEqual(
        run(({ others }) => (others[1].revision += difference)),
        { repairs: 0, alarms: [3n] },
      );
    }
});

test('three different numbers of revisions are no majority', () => {
  for (const revisions of [
    [99, 98],
    [101, 102],
    [99, 101],
  ]) {
    const { others, pass } = clusterOf(7, 7);
    for (const [i, other] of others.entries()) other.revision = revisions[i] ?? 0;
    deepEqual(pass(70), { repairs: 0, alarms: [0n] });
  }
});

test('while entries are applied, members that are both short count only if their newest hashes are equal', () => {
  for (const [revision, repairs] of [
    [98, 0],
    [99, 1],
  ] as const) {
    const { others, state, pass } = clusterOf(7, 7);
    let applied = 0;
    state.applied = () => applied++;
    [others[0].revision, others[1].revision] = [99, revision];
    deepEqual(pass(70), { repairs, alarms: [] });
  }
});

test('a large idle member soon notices writes that only etcd has applied', () => {
  const { others, store, state, pass } = clusterOf(7, 7);
  store.index.liveKeys = 1_000_000;
  pass(600);
  equal(others[0].hashRequests, 2, 'once for a hash, and once for the next revision');
  state.applied = () => 2;
  for (const other of others) other.revision++;
  ok(pass(75).repairs > 0);
});

test('a member that only lags is never taken for one that differs', () => {
  const { others, store, pass } = clusterOf(7, 7);
  Object.assign(others[1], { revision: 50, lags: true, status: 404 });
  deepEqual(pass(600), nothing);
  Object.assign(others[0], { revision: 50, lags: true });
  store.revision++;
  deepEqual(pass(600), nothing);
  // Only the one that does not lag has made the further revisions so far.
  Object.assign(others[0], { revision: 120, lags: false, status: 404 });
  others[1].revision = store.revision;
  deepEqual(pass(180), nothing);
  // Those two do differ, but the one that lags cannot tell which of them is right.
  const { repairs, alarms } = pass(420);
  deepEqual({ repairs, named: new Set(alarms) }, { repairs: 0, named: new Set([0n]) });
});

test('another revision at one applied index brings a full comparison forward, but only once for each that is due', () => {
  const large = () => {
    const cluster = clusterOf(7, 7);
    cluster.store.index.liveKeys = 1_000_000;
    for (const other of cluster.others) other.isEtcd = false;
    cluster.pass(70);
    return cluster;
  };
  const forked = large();
  forked.store.revision++;
  equal(forked.pass(70).repairs, 1);
  const unproven = large();
  Object.assign(unproven.others[1], { revision: 99, lags: true });
  deepEqual(unproven.pass(3600), nothing);
  equal(unproven.state.hashed, 3);
});

test('in an hour, an idle member hashes once, and a busy one with a million keys twice', () => {
  const idle = clusterOf(7, 7);
  idle.pass(3600);
  deepEqual([idle.state.hashed, idle.store.counters.lastHashMatchSeconds], [1, 5]);
  const { store, others, state, pass } = clusterOf(7, 7);
  store.index.liveKeys = 1_000_000;
  pass(3600, () => {
    for (const each of [store, ...others]) each.revision++;
  });
  equal(state.hashed, 2);
});

test('a member with a million keys does not hash in every interval while nobody can compare', () => {
  const { store, others, state, pass } = clusterOf(7, 7);
  store.index.liveKeys = 1_000_000;
  for (const other of others) other.compactRevision = 50;
  pass(3600);
  equal(state.hashed, 5);
});

test('a majority that includes a copy outvotes nobody', () => {
  const { others, pass } = clusterOf(8, 8);
  others[0].isCopy = true;
  deepEqual(pass(70), { repairs: 0, alarms: [0n] });
});

test('a member that promises to check itself, and goes on differing, is named', () => {
  deepEqual(clusterOf(7, 8).pass(280), { repairs: 0, alarms: [3n] });
});
