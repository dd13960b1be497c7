// Proves: each rule is silent below its threshold and without its metrics, and reports from the threshold on.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { noSpaceFailure } from '../repair/damage/status.js';
import { advice } from './advice.js';
import { diagnose } from './diagnose.js';
import { parseRepair } from './repair.js';
import { secondsUntilFull } from './space.js';
import type { ClusterState, MemberState } from './state.js';
import { fillTemplate, stepsOf } from './template.js';
import { parseSamples, type Vitals, vitalsOf } from './vitals.js';

const now = 1_800_000_000;
const [hour, day, GiB] = [3600, 86_400, 2 ** 30];

const member = (id: number, change: Partial<MemberState> = {}): MemberState => ({
  ...{ id: String(id), name: `m${id}`, isLearner: false, isStarted: true, endpoint: '', peerUrls: [], responds: true },
  ...change,
});

/** The kinds that are found in a cluster of three, of which the first members differ from the plain ones. */
function kinds(changes: readonly Partial<MemberState>[], rest: Partial<ClusterState> = {}): string {
  const findings = diagnose({ now, alarms: [], members: [1, 2, 3].map((id) => member(id, changes[id - 1])), ...rest });
  for (const finding of findings) {
    const values = { ...finding.stepValues?.[0], ...finding.values };
    const words = fillTemplate(JSON.stringify(advice[finding.kind]), values);
    equal(/\{\w+\}/.exec(words)?.[0], undefined, `${finding.kind} has all its values`);
  }
  return findings.map(({ kind }) => kind).join();
}

const ofVitals = (...all: Vitals[]) => kinds(all.map((vitals) => ({ vitals })));
const database = (sizeBytes: number, inUseBytes = sizeBytes) => ({ sizeBytes, inUseBytes, quotaBytes: 1e9 });
const disk = (diskAvailableBytes: number, diskSizeBytes: number) => ({ diskAvailableBytes, diskSizeBytes });

test('members that tell nothing are well', () => equal(kinds([]), ''));

test('a member needs a client URL of its own', () => {
  const at = (host: number, ...clientUrls: string[]) => ({ peerUrls: [`http://10.0.0.${host}:2380`], clientUrls });
  const [one, two, shared] = ['http://10.0.0.1:2379', 'http://10.0.0.2:2379', 'http://balancer:2379'];
  equal(kinds([at(1, one, shared), at(2, two, shared), at(3)]), '');
  equal(kinds([at(1, one), at(2, 'http://localhost:2379')]), 'noOwnClientUrl');
  equal(kinds([at(1, shared), at(2, shared)]), 'noOwnClientUrl');
  equal(kinds([{ peerUrls: ['http://127.0.0.1:2380'], clientUrls: ['http://127.0.0.1:2379'] }]), '');
  const members = [member(1, at(1, 'http://localhost:2379')), member(2, at(2, two)), member(3)];
  deepEqual(
    diagnose({ now, alarms: [], members }).map(({ level }) => level),
    ['risky'],
  );
  deepEqual(diagnose({ now, alarms: [], members: members.slice(0, 1) }), []);
});

test('a replica may be far away, is no third member, and must leave room for a learner', () => {
  const replica = { isLearner: true, followerAckMs: 400, vitals: { isReplica: 1, learnersMax: 2 } };
  equal(kinds([{}, {}, replica]), 'twoMembers');
  equal(kinds([{ vitals: { learnersMax: 1 } }, {}, replica]), 'twoMembers,learnerLimit');
  equal(kinds([{ vitals: { learnersMax: 1 } }, {}, { ...replica, vitals: {} }]), 'slowFollower');
});

test('unsafe settings are reported once', () => {
  equal(ofVitals({ peerPortAcceptsClients: 0, hasOnlyV2Auth: 0, replicaVotes: 0 }), '');
  const open = { peerPortAcceptsClients: 1, hasOnlyV2Auth: 1 };
  equal(ofVitals(open, open, { replicaVotes: 1 }), 'peerPortOpen,onlyV2Auth,replicaVotes');
});

test('a rejected proof is reported once for each member that rejects, from either side', () => {
  const of = (text: string) => vitalsOf(parseSamples(text));
  const rejects = of('quorate_peer_proof_rejected{peer="2",proof="peer"} 1\n');
  const isRejected = of('quorate_peer_proof_rejected{peer="1",proof="own"} 1\n');
  for (const vitals of [[rejects], [{}, isRejected], [rejects, isRejected, isRejected]])
    equal(ofVitals(...vitals), 'peerUnverified');
  const open = (reason: string) => of(`quorate_peer_port_open{reason="${reason}"} 1\n`);
  equal(ofVitals(open('flag'), open('member'), open('member')), 'unprovenPeersAllowed,memberSendsNoProofs');
});

test('nobody is told to remove a replica that has become the only voter', () => {
  const members = [member(1, { vitals: { replicaVotes: 1 } })];
  const steps = diagnose({ now, alarms: [], members }).flatMap(({ kind, values }) => stepsOf(advice[kind], values));
  deepEqual(steps, [{ text: 'If it should vote, restart it without --replica.' }]);
});

const limits: readonly (readonly [kind: string, fine: number, bad: number, (value: number) => string])[] = [
  ['lagging', 5000, 5001, (behindEntries) => kinds([{ behindEntries }])],
  ['nearlyFull', 8e8 - 1, 8e8, (bytes) => kinds([{ database: database(bytes, 5e8) }])],
  ['unusedSpace', 1e8, 1e8 - 1, (bytes) => kinds([{ database: database(2e8, bytes) }])],
  ['slowDisk', 100, 101, (syncMs) => kinds([{ syncMs }])],
  ['diskStalled', 2, 2.1, (diskWaitSeconds) => ofVitals({ diskWaitSeconds })],
  ['slowAnswer', 500, 501, (responseMs) => kinds([{ responseMs }])],
  ['slowFollower', 250, 251, (followerAckMs) => kinds([{ followerAckMs }])],
  ['threadSaturated', 0.39, 0.4, (watch) => ofVitals({ threadShares: { inline: 0.5, watch } })],
  ['leaderChanges', 3, 4, (leaderChanges) => kinds([], { leaderChanges })],
  ['failedWrites', 5, 6, (failedWrites) => kinds([], { failedWrites })],
  ['diskLow', GiB + 1, GiB - 1, (free) => ofVitals(disk(free, 10 * GiB))],
  ['diskLow', 5 * GiB, 5 * GiB - 1, (free) => ofVitals(disk(free, 1000 * GiB))],
  ['diskLow', 7e8, 7e8 - 1, (free) => kinds([{ vitals: disk(free, 2e9), database: database(7e8) }])],
  ['memoryHigh', 899, 900, (residentBytes) => ofVitals({ residentBytes, memoryLimitBytes: 1000 })],
  ['heapHigh', 849, 850, (heapUsedBytes) => ofVitals({ heapUsedBytes, heapLimitBytes: 1000 })],
  ['descriptorsHigh', 699, 700, (openFds) => ofVitals({ openFds, maxFds: 1000 })],
  ['damaged', 0, 1, (damagedFiles) => ofVitals({ damagedFiles })],
  ['calledByOtherCluster', 0, 1, (isCalledByOtherCluster) => ofVitals({ isCalledByOtherCluster })],
  ['writesSetAside', 0, 1, (hasDifferingFiles) => ofVitals({ hasDifferingFiles })],
  ['certificateExpires', 28 * day, 28 * day - 1, (left) => ofVitals({ certificates: { 'peer-ca': now + left } })],
  ['certificateExpired', day * 99, -1, (left) => ofVitals({ certificates: { client: now + left } })],
  ['ownCertificateExpires', 28 * day, 0, (left) => kinds([], { ownCertificates: { '--cert': now + left } })],
  ['ownCertificateExpired', 28 * day, -1, (left) => kinds([], { ownCertificates: { '--cert': now + left } })],
  ['backupLate', 600, 601, (age) => ofVitals({ backupEnabled: 1, backedUpAt: now - age })],
  ['backupLate', 600, 601, (age) => ofVitals({ backupEnabled: 1, backedUpAt: 0, startedAt: now - age })],
];

for (const [kind, fine, bad, found] of limits)
  test(`${kind}: not at ${fine}, but at ${bad}`, () => deepEqual([found(fine), found(bad)], ['', kind]));

test('a member is not outvoted by another and its copy', () => {
  const data = { groups: [['1', '2'], ['3']], unknown: [] };
  deepEqual(
    [0, 1].map((isCopy) => kinds([{ vitals: { isCopy } }], { data })),
    ['otherData', 'splitData'],
  );
});

test('a replica is defragmented, but no other learner', () => {
  const found = (isReplica: number) => kinds([{ isLearner: true, database: database(2e8, 1), vitals: { isReplica } }]);
  deepEqual([found(0), found(1)], ['', 'twoMembers,unusedSpace']);
});

test('a limit of 0 is unknown', () => {
  equal(ofVitals({ ...disk(0, 0), residentBytes: 5, memoryLimitBytes: 0, openFds: 5, maxFds: 0 }), '');
});

test('the newest backup of any member counts, and verification is due by its own interval', () => {
  const at = (backupAge: number, verifiedAge: number, verifyIntervalSeconds: number) => ({
    ...{ backupEnabled: 1, verifyIntervalSeconds, backedUpAt: now - backupAge, verifiedAt: now - verifiedAge },
  });
  equal(ofVitals(at(day, day, hour), at(1, 2 * hour, hour)), '');
  equal(ofVitals(at(1, 2 * hour + 1, hour)), 'backupUnverified');
  equal(ofVitals(at(1, 99 * day, 0)), '');
  equal(ofVitals({ ...at(day, day, hour), backupEnabled: 0 }), '');
});

test('a backup that fails is reported at once, until it works again', () => {
  const young = { backupEnabled: 1, startedAt: now - 5, backedUpAt: 0 };
  equal(ofVitals({ ...young, backupFailing: 0 }), '');
  equal(ofVitals(young, { ...young, backupFailing: 1 }), 'backupNeverWorked');
  equal(ofVitals({ ...young, backedUpAt: now - 3 }, { ...young, backupFailing: 1 }), 'backupFailing');
});

test('members whose login is slow count for the quorum', () => {
  const slow = { responds: false, isLoginSlow: true };
  equal(kinds([slow, slow]), 'slowLogin,slowLogin');
});

test('a compaction is missing if many old revisions are kept and nobody drops them', () => {
  const never = { compactRevision: -1, keys: 100, startedAt: now - 60, compactedAt: 0 };
  const found = (revision: number, change: Vitals = {}) => kinds([{ revision, vitals: { ...never, ...change } }]);
  deepEqual([found(10_101), found(10_102)], ['', 'noCompaction']);
  equal(found(1e6, { keys: 1e6 }), '', 'each revision has created a key');
  equal(found(1e6, { autoCompaction: 1 }), '');
  const once = { compactRevision: 50, startedAt: now - 9 * day };
  equal(found(1e6, { ...once, compactedAt: now - hour }), '');
  equal(found(1e6, { ...once, compactedAt: now - 2 * day }), 'noCompaction');
  equal(found(1e6, { compactRevision: 50 }), '', 'it may have been compacted just before the start');
});

test('once the space has been freed, only the alarm is left to disarm', () => {
  const alarmed = (first: Partial<MemberState>) => kinds([first], { alarms: [{ member: '1', alarm: 'NOSPACE' }] });
  deepEqual(
    [8e8, 8e8 - 1].map((bytes) => alarmed({ database: database(bytes) })),
    ['noSpace', 'alarmLeftOver'],
  );
  equal(alarmed({ database: { ...database(1e6), quotaBytes: 0 } }), 'noSpace', 'its quota is unknown');
});

test('the alarm NOSPACE is blamed on the disk if the database is far from its quota', () => {
  const alarmed = (sizeBytes: number) =>
    kinds([{ database: database(sizeBytes), vitals: disk(0, GiB) }], { alarms: [{ member: '1', alarm: 'NOSPACE' }] });
  deepEqual([alarmed(1e6), alarmed(1e9)], ['diskFull', 'noSpace,diskLow']);
});

/** The steps of the findings in a cluster whose first member has raised NOSPACE. */
function stepsWhenFull(first: Partial<MemberState>): string {
  const others = [2, 3].map((id) => member(id, { revision: 12_345, database: database(3e7) }));
  return diagnose({ now, alarms: [{ member: '1', alarm: 'NOSPACE' }], members: [member(1, first), ...others] })
    .map(({ kind, values }) => fillTemplate(JSON.stringify(stepsOf<string>(advice[kind], values)), values))
    .join();
}

test('a full disk names the database and the damaged files if they take much of it', () => {
  const named = (sizeBytes: number, setAsideBytes: number, change: Partial<MemberState> = {}) => {
    const steps = stepsWhenFull({
      database: database(sizeBytes),
      vitals: { ...disk(0, 1e8), setAsideBytes },
      ...change,
    });
    return [steps.includes('compaction --physical 12345'), steps.includes('member/damaged')];
  };
  deepEqual(named(1e7 - 1, 1e7 - 1), [false, false]);
  deepEqual(named(1e7, 0), [true, false]);
  deepEqual(named(0, 1e7), [false, true]);
  deepEqual(named(0, 1e7, { repair: { phase: 'catching-up', detail: '', receivedBytes: 0 } }), [false, false]);
});

test('a repair that lacks space is blamed on the disk, and so is its alarm', () => {
  const repair = parseRepair({ repair: { phase: 'receiving', failure: noSpaceFailure, freeBytes: 5 } });
  const found = (sizeBytes: number) =>
    kinds([{ responds: false, repair }, { database: database(sizeBytes) }], {
      alarms: [{ member: '1', alarm: 'NOSPACE' }],
    });
  deepEqual([found(3e7), found(1e9)], ['noSpare,repairNoSpace,alarmOfAbsent', 'noSpare,repairNoSpace,noSpace']);
  equal(stepsWhenFull({ responds: false, repair }).includes('compaction --physical 12345'), true);
});

test('a member under repair is reported as that alone', () => {
  const reported = (phase: string) => parseRepair({ repair: { phase, detail: 'so it says', receivedBytes: 7 } });
  equal(kinds([{ responds: false, repair: reported('receiving') }]), 'noSpare,repairReceiving');
  equal(
    kinds([{ repair: reported('catching-up'), behindEntries: 1e6, vitals: { damagedFiles: 1 } }]),
    'noSpare,repairCatchingUp',
  );
  deepEqual(
    [reported('done'), reported('toString'), parseRepair(null), parseRepair({ repair: null })],
    Array(4).fill(undefined),
  );
});

test('steady growth tells the seconds that are left, and a jump or a short record does not', () => {
  const row = (length: number, at: (i: number) => number | null) => Array.from({ length }, (_, i) => at(i));
  const steady = row(31, (i) => 1000 * i);
  deepEqual([secondsUntilFull(steady, 630_000), secondsUntilFull(steady, 10_000)], [600, 0]);
  const others = [row(31, (i) => (i < 20 ? 0 : 900)), row(31, (i) => 900 - i), steady.slice(1), row(31, () => null)];
  for (const sizes of others) equal(secondsUntilFull(sizes, 1e6), Infinity);
  const growing = (quotaBytes: number) =>
    kinds([{ recentSizes: steady, database: { ...database(30_000), quotaBytes } }]);
  deepEqual([growing(3_630_000), growing(3_629_000)], ['', 'filling']);
});

test('vitals are read from a page of metrics', () => {
  const page = [
    '# HELP process_open_fds Number of open file descriptors.',
    'process_open_fds 12',
    'process_open_fds_more 5',
    'process_max_fds NaN',
    'quorate_scrub_damaged_files_total{kind="a"} 1',
    'quorate_scrub_damaged_files_total{kind="b"} 2',
    'quorate_certificate_expiration_timestamp_seconds{use="peer"} 1.8e+09',
    'quorate_certificate_expiration_timestamp_seconds{use="__proto__"} 1',
  ];
  deepEqual(vitalsOf(parseSamples(page.join('\n'))), { openFds: 12, damagedFiles: 3, certificates: { peer: 1.8e9 } });
});

test('compacted space counts against the quota only on a member that does not say what it uses', () => {
  const compacted = database(9e8, 6e8);
  equal(kinds([{ database: compacted }]), 'nearlyFull');
  equal(kinds([{ database: compacted, vitals: { quotaUsedBytes: 6e8 } }]), '');
});

test('the member whose memory or disk makes the cluster refuse growth is named', () => {
  const disk = { diskAvailableBytes: 1e6, diskSizeBytes: 1e9, diskPressure: 2 };
  equal(kinds([{ vitals: { memoryPressure: 1 } }]), 'stateHigh');
  equal(kinds([{ vitals: { memoryPressure: 2, refusesGrowth: 1 } }]), 'stateRefuses');
  equal(kinds([{ vitals: { memoryPressure: 3 } }]), 'stateHigh');
  equal(kinds([{ vitals: { ...disk, refusesGrowth: 1 } }]), 'diskRefuses');
  equal(kinds([{ vitals: disk }]), 'diskLow');
  equal(kinds([{ vitals: { ...disk, waitsForSpace: 1, diskWaitSeconds: 9 } }]), 'diskWaits');
});

test('nothing says that updates work while no quorum can store them', () => {
  const disk = { diskAvailableBytes: 1e6, diskSizeBytes: 1e9, diskPressure: 2, refusesGrowth: 1 };
  const memory = { memoryPressure: 2, refusesGrowth: 1 };
  const stalled = { diskWaitSeconds: 9 };
  equal(ofVitals(disk, stalled), 'diskRefuses,diskStalled');
  equal(ofVitals(disk, stalled, { ...disk, waitsForSpace: 1 }), 'diskLow,diskWaits,diskStalled');
  equal(ofVitals(memory, stalled, stalled), 'stateHigh,diskStalled,diskStalled');
});

test('free disk space is compared with the size of the database on disk', () => {
  const [vitals, large] = [
    { diskAvailableBytes: 6e8, diskSizeBytes: 8e8 },
    { ...database(7e8, 7e8), quotaBytes: 0 },
  ];
  equal(kinds([{ database: large, vitals }]), 'diskLow');
  equal(kinds([{ database: large, vitals: { ...vitals, compressedBytes: 1e8 } }]), '');
});

test('leases, watches and the history of a tenant are named when they can fill a member', () => {
  const state = { memoryPressure: 1, stateBytes: 100 };
  equal(ofVitals({ ...state, leaseBytes: 10, watchBytes: 79, watchBudgetBytes: 100 }), 'stateHigh');
  equal(
    ofVitals({ ...state, leaseBytes: 60, watchBytes: 80, watchBudgetBytes: 100 }),
    'stateHigh,leasesFillMemory,watchesFillMemory',
  );
  const rules = { quotasChecksum: 1, tenantBytesPerSecond: 1e6, historySeconds: 600 };
  const withLimits = (limits: Vitals) => ofVitals(rules, rules, { ...rules, ...limits });
  deepEqual([{ quotaBytes: 18e8 }, { quotaBytes: 1, hasNoQuota: 1 }].map(withLimits), ['', '']);
  deepEqual([{ quotaBytes: 17e8 }, disk(17e8, 2e9)].map(withLimits), ['tenantHistory', 'tenantHistory']);
  deepEqual([{ stateBudgetBytes: 19e8 }, { stateBudgetBytes: 21e8 }].map(withLimits), ['tenantHistoryMemory', '']);
  equal(withLimits({ unratedRule: 2 }), 'tenantWithoutRate');
  equal(ofVitals(rules, rules, { quotasChecksum: 1, tenantBytesPerSecond: 1 }), 'tenantRevisions');
  equal(withLimits({ quotasLackUsers: 1 }), 'quotasLackUsers');
});
