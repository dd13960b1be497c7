// Proves: doctor finds each problem in a cluster, reports it once, and is silent about a healthy one.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { downMember, member } from '../fixtures/members.js';
import { diagnose } from './diagnosis.js';
import type { MemberInfo } from './member-info.js';

const equalData = (members: readonly MemberInfo[]) => ({ groups: [members], unknown: [] });
const findingsIn = (...members: MemberInfo[]) => diagnose({ members, data: equalData(members) });
const texts = (...members: MemberInfo[]) => findingsIn(...members).map(({ level, text }) => `${level}: ${text}`);

test('three good members are healthy', () => deepEqual(texts(member(1), member(2), member(3)), []));

test('a move from etcd is open while the data have an older version than all servers', () => {
  const all = (change: object) => texts(member(1, change), member(2, change), member(3, change)).join();
  match(all({ storageVersion: '' }), /migration from etcd 3.5 is not finalized/);
  match(all({ storageVersion: '3.6.0' }), /migration from etcd 3.6 is not finalized/);
  equal(all({ storageVersion: '3.6.0', version: '3.6.9' }), '');
});

test('a learner is added again as a learner, and nobody waits for it', () => {
  const [voters, learner] = [
    [member(1), member(2), member(3)],
    { ...member(4, { raftAppliedIndex: 0 }), isLearner: true },
  ];
  const ahead = voters.map((each) => member(Number(each.id), { raftIndex: 9000, raftAppliedIndex: 9000 }));
  deepEqual(findingsIn(...ahead, learner)[0]?.remedy, ['Check its disk, network and log.']);
  const [differs] = diagnose({ members: [...voters, learner], data: { groups: [voters, [learner]], unknown: [] } });
  match(differs?.remedy.join('\n') ?? '', /member add m4 --peer-urls=\S+ --learner$/m);
});

test('a member without a client URL', () => {
  match(texts(member(1), member(2), { ...downMember(3), endpoint: '' }).join(), /No response from m3: /);
});

test('a member that is gone', () => {
  deepEqual(texts(member(1), member(2), downMember(3)), [
    'risky: 2 of 3 voting members are responding: one more failure will block writes.',
    'broken: No response from m3 at http://10.0.0.3:2379: connection refused.',
  ]);
  equal(
    findingsIn(member(1), member(2), downMember(3))[1]?.remedy[1],
    'Only if its disk is lost: quoratectl member remove 3',
  );
  const [lost, ...others] = findingsIn(member(1, { leader: 0n }), downMember(2), downMember(3));
  equal(lost?.text, 'No quorum. Writes are blocked. Voters responding: 1 of 3. A quorum needs 2.');
  equal(
    others.flatMap(({ remedy }) => remedy).some((line) => line.includes('member remove')),
    false,
  );
});

test('without a leader, the remedy is a command that needs none', () => {
  const finding = findingsIn(member(1, { leader: 0n }), downMember(2), downMember(3)).find(({ text }) =>
    /^No leader/.test(text),
  );
  match(finding?.remedy.join() ?? '', /quoratectl member list --consistency=s$/);
});

test('a member that runs and does not serve may have the last copy of a change', () => {
  const [, finding] = findingsIn(member(1), member(2), { ...downMember(3), clusterId: 9n });
  equal(finding?.text, 'm3 is running, but is not serving clients at http://10.0.0.3:2379.');
  match(finding?.remedy.join() ?? '', /check its log\..*Keep its data/);
  equal(finding?.remedy.join().includes('remove'), false);
});

test('what will become a problem', () => {
  deepEqual(texts(member(1), member(2), member(3, { raftIndex: 5001, raftAppliedIndex: 0 })), [
    'risky: m3 is far behind. It has 5001 entries left to apply.',
  ]);
  match(texts(member(1, { dbSize: 1.9e9, dbSizeInUse: 1.8e9 }))[0] ?? '', /is using 1.9 GB of 2.0 GB/);
  match(
    texts(member(1, { dbSize: 1e9, dbSizeInUse: 1e8 }))[0] ?? '',
    /The database of m1 has 900 MB of reclaimable space/,
  );
  match(texts(member(1), member(2, { version: '3.6.0' }), member(3))[0] ?? '', /different versions: 3.6.0, 3.7.1/);
  match(texts(member(1), member(2))[0] ?? '', /A two-member cluster/);
  deepEqual(texts(member(1), member(2), { ...member(3), isLearner: true }), []);
});

test('a member with an expired certificate runs, and nobody is told to start it', () => {
  const fault = 'tls: failed to verify certificate: x509: certificate has expired or is not yet valid';
  const expired = (number: number) => ({ ...downMember(number), fault, vitals: { certificates: { client: 1000 } } });
  const findings = diagnose({ members: [member(1), expired(2), expired(3)], now: 1000 + 3 * 86_400 });
  deepEqual(
    findings.map(({ text }) => text.replace(fault, 'FAULT')),
    [
      'm2 is running, but the TLS handshake at http://10.0.0.2:2379 fails: FAULT.',
      'm3 is running, but the TLS handshake at http://10.0.0.3:2379 fails: FAULT.',
      'A certificate of m2, m3 expired 3 days ago. It is set by --cert-file. New connections that depend on it are rejected.',
    ],
  );
});

test('the quota of an etcd that does not report it in its status comes from its metrics', () => {
  const old = { ...member(1, { dbSize: 9e7, dbSizeInUse: 9e7, dbSizeQuota: 0 }), vitals: { quotaBytes: 1e8 } };
  match(texts(old).join(), /is using 90 MB of 100 MB/);
});

test('members that do not belong together', () => {
  const stranger = { ...downMember(3), clusterId: 8n };
  match(texts(member(1), member(2), stranger)[1] ?? '', /m3 is running, but belongs to another cluster/);
  const members = [member(1), member(2), member(3)];
  const [one, two, three] = members as [MemberInfo, MemberInfo, MemberInfo];
  const parted = (...groups: MemberInfo[][]) => diagnose({ members, data: { groups, unknown: [] } });
  const [finding] = parted([one, three], [two]);
  match(finding?.text ?? '', /^Data on m2 differs .* while m1, m3 kept/);
  deepEqual(finding?.remedy, [
    'First look for changes that only m2 has: quoratectl get KEY --consistency=s --endpoints=http://10.0.0.2:2379',
    'Replace it: quoratectl member remove 2',
    'Move its data directory aside, and keep it until you are sure that nothing is missing. Then: quoratectl member add m2 --peer-urls=http://10.0.0.2:2380',
    'Start it with --initial-cluster-state=existing',
  ]);
  match(parted([one], [two], [three])[0]?.text ?? '', /different data\. Members that agree: m1 \| m2 \| m3\. /);
});

test('nobody is told to delete data while half of the members could be right', () => {
  // The first one was restored on its own. The others still serve what they had.
  const alone = { ...member(1), clusterId: 8n };
  const findings = findingsIn(alone, member(2), member(3));
  match(findings[1]?.text ?? '', /^m1 is running, but belongs to another cluster/);
  equal(findings.length, 2);
  const split = findingsIn(alone, member(2), downMember(3));
  match(split[0]?.text ?? '', /^The members belong to different clusters: m1 \| m2\./);
  match(split[1]?.text ?? '', /^No response from m3/);
  deepEqual(
    split.flatMap(({ remedy }) => remedy).filter((line) => line.includes('data directory')),
    [],
  );
  const members = [member(1), member(2), member(3), downMember(4), downMember(5)];
  const [one, two, three] = members as [MemberInfo, MemberInfo, MemberInfo];
  const parted = diagnose({ members, data: { groups: [[one, two], [three]], unknown: [] } });
  equal(parted.filter(({ text }) => text.startsWith('The members have different data')).length, 1);
});

test('alarms come with the way out', () => {
  const inUse = member(1, { errors: ['memberID:1  alarm:NOSPACE '], dbSize: 1.99e9, dbSizeInUse: 1.99e9 });
  const [finding] = findingsIn(inUse);
  equal(
    finding?.text,
    'Out of space. Writes are rejected. The database of m1 is using 2.0 GB of 2.0 GB. Reads and deletes still work.',
  );
  const commands = [
    'Compact the history: quoratectl compaction 100',
    'Reclaim the space: quoratectl defrag --cluster',
    'Accept writes again: quoratectl alarm disarm',
  ];
  const orDelete =
    'If that frees too little, delete keys that you no longer need, or raise --quota-backend-bytes on all members.';
  deepEqual(finding?.remedy, commands.toSpliced(2, 0, orDelete));
  // The size in use may be all history, so nobody is told to delete keys before a compaction.
  for (const vitals of [{}, { compactRevision: 3 }])
    deepEqual(findingsIn({ ...inUse, vitals })[0]?.remedy, finding?.remedy);
  const [full] = findingsIn({ ...inUse, vitals: { compactRevision: 100 } });
  match(full?.remedy[0] ?? '', /^Raise --quota-backend-bytes on all members, or delete keys/);
  match(full?.remedy[1] ?? '', /^Deleting raises the revision/);
  deepEqual(full?.remedy.slice(2), commands.slice(2));
});

test('data that nobody may compare is named once', () => {
  const members = [member(1), member(2), member(3)];
  const unknown = members.map((each) => ({ member: each, error: 'etcdserver: permission denied' }));
  deepEqual(diagnose({ members, data: { groups: [], unknown } }), [
    {
      level: 'risky',
      text: 'The data of m1, m2, m3 could not be compared: etcdserver: permission denied.',
      remedy: ['Run as root: quoratectl doctor --user=root'],
    },
  ]);
});
