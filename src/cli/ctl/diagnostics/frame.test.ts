// Proves: the screen of `quoratectl top` fits into 80 columns, shows rates since the last look, and says what is wrong.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { downMember, member } from '../fixtures/members.js';
import type { CounterSample as Disk } from './counter-sample.js';
import type { Sample } from './figures.js';
import { renderFrame } from './frame.js';
import type { MemberInfo } from './member-info.js';

const sample = (atMs: number, members: readonly MemberInfo[], disks: readonly [bigint, Disk][] = []): Sample => ({
  atMs,
  members: members.map((each) => {
    const counters = new Map(disks).get(each.id);
    return { ...each, ...(counters && { counters }) };
  }),
  lastResponseMs: new Map([[3n, 0]]),
});
const textOf = (samples: readonly Sample[], width?: number) => renderFrame(samples, width).map(({ text }) => text);

test('a healthy cluster', () => {
  const header = { clusterId: 9n, memberId: 1n, revision: 40, raftTerm: 3 };
  const before = sample(
    0,
    [member(1, { raftAppliedIndex: 4000, header }), member(2, { header })],
    [[1n, { syncs: 10, syncSeconds: 1, pending: 0 }]],
  );
  const now = sample(2000, [member(1), member(2), member(3)], [[1n, { syncs: 20, syncSeconds: 1.008, pending: 0 }]]);
  deepEqual(textOf([before, now]), [
    '3 of 3 members up   term 3   revision 100   █ 30 changes/s',
    '',
    'MEMBER        ROLE      BEHIND ENTRIES/S   ANSWER     DISK    DATA  FULL VERSION',
    'm1            leader         0       500   2.0 ms   0.8 ms  900 kB    0%   3.7.1',
    'm2            follower       0         0   2.0 ms        –  900 kB    0%   3.7.1',
    'm3            follower       0         0   2.0 ms        –  900 kB    0%   3.7.1',
    '',
    'All is well.',
  ]);
});

test('a member that is gone, and a slow disk', () => {
  const disk = (syncs: number, syncSeconds: number, pending = 0): [bigint, Disk][] => [
    [2n, { syncs, syncSeconds, pending }],
  ];
  const members = [member(1), member(2), downMember(3)];
  const lines = textOf([sample(0, members, disk(1, 0)), sample(12_000, members, disk(3, 0.5))]);
  equal(lines[5], 'm3            no answer for 12 s: connection refused');
  ok(lines.includes('The disk of m2 is slow. A WAL sync takes 250 ms.'), lines.join('\n'));
  const stuck = textOf([sample(0, members, disk(1, 0, 4)), sample(1000, members, disk(1, 0, 7))]);
  ok(stuck.includes('7 writes are pending on m2, and none is reaching its disk.'), stuck.join('\n'));
});

test('CPU, memory, free disk and backups are shown as far as each member reports them', () => {
  const now = Date.now() / 1000;
  const ours = { residentBytes: 9e7, memoryLimitBytes: 2e9, diskAvailableBytes: 6e10, diskSizeBytes: 1e11 };
  const backups = { backupEnabled: 1, startedAt: now - 400, backedUpAt: now - 300 };
  const at = (cpuSeconds: number) => [
    { ...member(1), vitals: { cpuSeconds, ...ours, ...backups } },
    { ...member(2), vitals: { cpuSeconds: 2 * cpuSeconds, residentBytes: 5e7 } },
    member(3),
  ];
  deepEqual(textOf([sample(0, at(1)), sample(2000, at(1.5))]).slice(-6), [
    'All is well.',
    'Last good backup: 5 min ago. Last verified: none yet.',
    '',
    'MEMBER           CPU    MEMORY     LIMIT  FREE DISK',
    'm1               25%     90 MB    2.0 GB      60 GB',
    'm2               50%     50 MB         –          –',
  ]);
});

test('the use of each thread is shown by class, and a saturated one names its largest', () => {
  const members = [
    { ...member(1), vitals: { threadShares: { inline: 0.2, watch: 0.72, apply: 0.05 } } },
    { ...member(2), vitals: { threadShares: { inline: 0.03 } } },
    member(3),
  ];
  const lines = textOf([sample(0, members)]);
  deepEqual(lines.slice(-3), [
    'MEMBER        THREAD INLINE  APPLY  WATCH QUEUED   LONG BACKGROUND',
    'm1               97%    20%     5%    72%     0%     0%         0%',
    'm2                3%     3%     0%     0%     0%     0%         0%',
  ]);
  const findings = lines.join(' ').replaceAll(/ +/g, ' ');
  ok(findings.includes('The thread of m1 is saturated, and spends 72% of its time in the class watch.'), findings);
  deepEqual(findings.match(/That is \w+ \w+/g), ['That is sending events']);
});

test('members with the same requests and other revisions have other data', () => {
  const at = (revision: number) => ({ header: { clusterId: 9n, memberId: 1n, revision, raftTerm: 3 } });
  const says = (first: readonly MemberInfo[], second: readonly MemberInfo[]) =>
    textOf([sample(0, first), sample(1000, second)], 200).join('\n');
  const parted = [member(1, at(13)), member(2, at(13)), member(3, at(18))];
  match(says(parted, parted), /^Data on m3 differs .*\swhile\sm1, m2 kept/m);
  // These members merely lag, in the first or the second sample.
  const late = [member(1, { ...at(13), raftAppliedIndex: 4990 }), member(2, at(18)), member(3, at(18))];
  match(says(late, late), /All is well/);
  match(says(late, [member(1, at(18)), member(2, at(18)), member(3, at(20))]), /All is well/);
});

test('long lines are broken between words, and no name is too long', () => {
  const longest = { ...member(2, { raftAppliedIndex: 1_000_000, raftIndex: 99_999_999 }), name: 'a-very-long-name' };
  for (const width of [80, 40, 20]) {
    const lines = textOf([sample(0, [member(1), longest, downMember(3)])], width);
    for (const line of lines) ok(line.length <= width, line);
    match(lines.join(' ').replaceAll(/ +/g, ' '), /one more failure will block writes\./);
  }
});

test('names, URLs and versions stay text, also in suggested commands', () => {
  const odd = { name: 'a\x1b[2J\u202e', peerUrls: ['http://h:1;reboot'], clusterId: 8n };
  const members = [member(1), member(2, { version: '\u009b1' }), { ...member(3), ...odd }];
  const lines = renderFrame([{ atMs: 0, members, lastResponseMs: new Map() }], 300).map(({ text }) => text);
  equal(/[\p{Cc}\p{Bidi_Control}]/u.test(lines.join('')), false);
  const command = String.raw`member add $'a\x1b[2J\xe2\x80\xae' --peer-urls='http://h:1;reboot'`;
  equal(lines.filter((line) => line.endsWith(command)).length, 1);
});

test('a command that is too long for a line is still one command for a shell', () => {
  const flag = `--endpoints=${'https://member.example:2379,'.repeat(4)}`;
  const address = (command: string) => command.replace('quoratectl', `$& ${flag}`);
  const lines = renderFrame([sample(0, [member(1), member(2), downMember(3)])], 80, address).map(({ text }) => text);
  ok(lines.every(({ length }) => length <= 80));
  const joined = lines.join('\n').replaceAll('\\\n', '').replace(/ +/g, ' ');
  ok(joined.includes(`quoratectl ${flag} member remove 3`), joined);
});
