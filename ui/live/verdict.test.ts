// Proves: each state of a cluster gets the right verdict and remedy, and the costliest trouble comes first.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import type { Follower, Member } from '../../src/http/ui-api/views';
import { language, loadTranslations } from '../app/texts';
import type { Verdict } from './findings/presentation';
import { assess, type Reported, silent, up } from './fixtures/members';
import { newestSecond, secondsShown } from './time-series';

const learner = (member: Member): Member => ({ ...member, isLearner: true });
const leaderless = (n: number) => up(n, { leader: null });
const three = [up(1), up(2), up(3)];
const slow: Reported = { rows: { syncP50: [300, 300], syncP99: [400, 400] } };
const following = (own: Partial<Follower>): Reported => ({
  followers: [{ id: '2', match: 10_000, state: 'replicate', isActive: true, answerP50: 1, answerP99: 1, ...own }],
});
const hashed = (...hashes: number[]) => ({
  compared: { revision: 7, hashes: Object.fromEntries(hashes.map((hash, i) => [i + 1, hash])) },
});

const commandsOf = ({ remedy }: Verdict) => remedy?.steps.flatMap(({ command }) => command ?? []) ?? [];

test('a healthy cluster says how many voters may fail', () => {
  const { severity, title, remedy } = assess(three);
  deepEqual([severity, title, remedy], ['ok', 'Healthy. m1 is the leader.', undefined]);
  match(assess([up(1)]).text, /only member/);
  match(assess([up(1), up(2), learner(up(3))]).text, /If one fails, writes stop/);
  match(assess(three).text, /tolerates one failure/);
  match(assess([...three, up(4), up(5)]).text, /tolerates 2 failures/);
});

test('the leader is that of the highest term', () => {
  const later = { leader: '2', term: 3 };
  equal(assess([up(1), up(2, later), up(3, later)]).title, 'Healthy. m2 is the leader.');
  equal(assess([up(1), up(2, { leader: null, term: 3 }), up(3)]).short, 'no leader');
});

test('a silent member is named, with how many more may fail', () => {
  const found = assess([up(1), up(2), silent(3)]);
  deepEqual([found.severity, found.title, found.remedy?.title], ['warn', 'No response from m3.', 'Start m3']);
  match(found.text, /one more failure will block writes/);
  ok(commandsOf(found).includes('curl http://m3:2380/version'));
  match(assess([...three, up(4), silent(5)]).text, /1 more can fail/);
  match(assess([...three, learner(silent(4))]).text, /1 more can fail/);
});

test('learners do not count towards a quorum', () => {
  const found = assess([leaderless(1), silent(2), silent(3), learner(leaderless(4))]);
  deepEqual([found.short, found.text], ['no quorum', 'Voters responding: 1 of 3. A quorum needs 2.']);
  equal(found.remedy?.title, 'Start m2, m3');
});

test('an election is waited for, but not for ever', () => {
  const members = [1, 2, 3].map(leaderless);
  equal(assess(members, {}, 2).remedy?.title, 'Wait 10 s');
  equal(assess(members, {}, 10).remedy?.title, 'Restore connectivity between the members');
});

test('a member that reaches no other is cut off, unless it hears a leader', () => {
  for (const own of [up(1), leaderless(1)])
    equal(assess([own, silent(2), silent(3)]).title, 'm1 cannot reach any other member.');
  const busy = (n: number) => ({ ...silent(n), isConnected: true });
  equal(assess([up(1, { leader: '2' }), busy(2), silent(3)]).severity, 'warn');
  equal(assess([up(1, { leader: '2' }), silent(2), silent(3)]).title, 'm1 cannot reach any other member.');
});

test('the only voter is not cut off when its learners are silent', () => {
  const found = assess([up(1), learner(silent(2)), learner(silent(3))]);
  equal(found.severity, 'warn');
  match(found.text, /^1 of 1 voting members are responding/);
});

test('the member whose data differ from those of a majority is replaced', () => {
  const found = assess(three, hashed(5, 6, 5));
  equal(found.title, 'Data on m2 differs from the rest of the cluster.');
  deepEqual(commandsOf(found).slice(1, 3), [
    'quoratectl member remove 2',
    'quoratectl member add m2 --peer-urls=http://m2:2380',
  ]);
  equal(assess(three, { alarms: [{ member: '3', alarm: 'CORRUPT' }] }).remedy?.title, 'Replace m3 with a new member');
});

test('without a majority of equal hashes, no member is blamed', () => {
  for (const found of [assess(three, hashed(4, 5, 6)), assess([...three, up(4)], hashed(5, 5, 6, 6))])
    equal(found.remedy?.title, 'Find the member with the correct data');
});

test('the hash of a member that has left does not count', () => {
  equal(assess(three, hashed(5, 5, 5, 6)).severity, 'ok');
});

test('a full database is compacted, defragmented and disarmed, in this order', () => {
  const found = assess([up(1), up(2, { sizeBytes: 990, inUseBytes: 990 }), up(3)], {
    alarms: [{ member: '2', alarm: 'NOSPACE' }],
  });
  deepEqual(commandsOf(found), ['quoratectl compaction 77', 'quoratectl defrag --cluster', 'quoratectl alarm disarm']);
});

test('four fifths of the quota are nearly full', () => {
  equal(assess([up(1, { sizeBytes: 799 })]).severity, 'ok');
  equal(assess([up(1, { sizeBytes: 800 })]).short, 'nearly full');
  equal(assess([up(1, { sizeBytes: 900, quotaBytes: null })]).severity, 'ok');
});

test('each member is measured against its own quota', () => {
  const members = [up(1, { sizeBytes: 960, quotaBytes: 8000 }), up(2, { sizeBytes: 950 }), up(3)];
  const used = ['Space used', '950', 'B', 'of a 1,000 B quota'];
  deepEqual(assess(members).keyMetric, used);
  deepEqual(assess(members, { alarms: [{ member: '2', alarm: 'NOSPACE' }] }).keyMetric, used);
});

test('a database that grows steadily is reported before it is full', () => {
  const sizeBytes = Array.from({ length: 31 }, (_, i) => 370 + i);
  equal(assess([up(1), up(2, { rows: { sizeBytes } }), up(3)]).title, 'Out of space in 10 min.');
});

test('a disk is slow after two slow seconds, and a slow leader hands over to a voter', () => {
  equal(assess([up(1, { rows: { syncP50: [1, 300], syncP99: [2, 400] } })]).severity, 'ok');
  deepEqual(commandsOf(assess([up(1), up(2, slow), up(3)])), ['iostat -x 1']);
  const found = assess([up(1, slow), learner(up(2)), up(3), up(4)]);
  deepEqual(
    [found.title, commandsOf(found).at(-1)],
    ['The disk of m1 is slow.', 'quoratectl move-leader 3 --endpoints=http://m1:2379'],
  );
});

test('writes wait for a slow disk if there is no quorum without it', () => {
  for (const members of [[up(1, slow)], [up(1), up(2, slow)], [up(1, slow), learner(up(2))]])
    equal(assess(members).text, 'A WAL sync takes 300 ms. Every write has to wait for it.');
  for (const members of [
    [up(1), up(2, slow), up(3)],
    [up(1), learner(up(2, slow))],
  ])
    match(assess(members).text, / Writes are not slowed/);
});

test('a follower is behind if it lacks more than 5,000 entries or needs a snapshot', () => {
  const shortOf = (own: Partial<Follower>) => assess([up(1, following(own)), up(2), up(3)]).short;
  deepEqual(
    [shortOf({ match: 5000 }), shortOf({ match: null }), shortOf({ match: 4999 }), shortOf({ state: 'snapshot' })],
    ['healthy', 'healthy', 'm2 behind', 'm2 behind'],
  );
});

test('of several troubles, that which costs clients most is shown', () => {
  const behind = { ...following({ match: 0 }), sizeBytes: 950 };
  const [full, corrupt] = [
    { member: '1', alarm: 'NOSPACE' },
    { member: '1', alarm: 'CORRUPT' },
  ];
  const electing = [leaderless(1), leaderless(2), silent(3)];
  const verdicts = [
    assess(electing, { alarms: [full, corrupt], ...hashed(1, 2) }),
    assess(electing, { alarms: [full], ...hashed(1, 2) }),
    assess(electing, { alarms: [full] }),
    assess([up(1, behind), up(2, slow), silent(3)], { alarms: [full] }),
    assess([up(1, behind), up(2, slow), silent(3)]),
    assess([up(1, behind), up(2, slow), up(3)]),
    assess([up(1, behind), up(2), up(3)]),
  ];
  deepEqual(
    verdicts.map(({ short }) => short),
    ['corrupt', 'data mismatch', 'no leader', 'no space', 'm3 unreachable', 'm2: slow disk', 'm2 behind'],
  );
});

test('findings that are not the verdict are noted below it, and minor ones leave the cluster healthy', () => {
  const unused = { sizeBytes: 1e9, inUseBytes: 1e8, quotaBytes: null };
  const calm = assess([up(1, unused), up(2), up(3)]);
  deepEqual(
    [calm.severity, calm.notes.map(({ title }) => title)],
    ['ok', ['The database of m1 has 858 MiB of reclaimable space.']],
  );
  const tight = { vitals: { residentBytes: 950 << 20, memoryLimitBytes: 1 << 30 } };
  deepEqual(assess([up(1, tight), up(2), up(3)]).keyMetric, ['Memory', '950', 'MiB', 'of 1.0 GiB']);
  const found = assess([up(1, tight), up(2), up(3), silent(4), silent(5)]);
  deepEqual(
    [found.title, ...found.notes.map(({ title }) => title)],
    ['No response from m4, m5.', 'm1 is nearly out of memory.'],
  );
});

test('without a quorum, nothing says that writes go on', () => {
  deepEqual(assess([leaderless(1), silent(2), silent(3)]).notes, []);
});

test('a member that rebuilds its data is waited for, not started', () => {
  const repair = { phase: 'receiving', detail: '', receivedBytes: 40 } as const;
  const { severity, title, text, notes } = assess([up(1), up(2), { ...silent(3), repair }]);
  deepEqual(
    [severity, title, text, notes],
    ['warn', 'm3 is repairing its data.', 'It has received 40 B of about 100 B from another member.', []],
  );
});

test('the certificate of a member that has become silent is remembered', () => {
  const expiresAt = newestSecond.value + 3 * secondsShown;
  const members = [up(1), up(2), up(6, { vitals: { certificates: { peer: expiresAt } } })];
  equal(assess(members).title, 'A certificate of m6 expires in 10 min.');
  equal(assess([up(1), up(2), silent(6)]).title, 'A certificate of m6 expired 10 min ago.');
});

test("the verdict is in the reader's language", async (t) => {
  language.value = 'zh';
  await loadTranslations();
  t.after(() => {
    language.value = 'en';
  });
  match(assess(three).title, /一切正常.*m1/);
});

test('no count beside the quorum includes a learner', () => {
  const lost = assess([leaderless(1), silent(2), silent(3), learner(leaderless(4))]);
  deepEqual(lost.keyMetric, ['Voters up', '1', '', 'of 3']);
  equal(assess([...three, learner(up(4))]).text, 'Voting members: 3, of which 1 can fail.');
});
