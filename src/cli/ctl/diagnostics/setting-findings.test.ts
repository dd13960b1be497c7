// Proves: doctor reports the differences that matter, and neither another spelling nor a member's own paths.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { Vitals } from '../../../diagnosis/vitals.js';
import { comparable, type MemberSettings } from '../config/member-settings.js';
import { settingFindings } from './setting-findings.js';

type Flags = Readonly<Record<string, string | number>>;

function member(name: string, flags: Flags | undefined, vitals: Vitals = {}): MemberSettings {
  const info = { id: 1n, name, isLearner: false, isStarted: true, endpoint: '', peerUrls: [], tookMs: 0, fault: '' };
  const told = Object.entries({ 'auto-compaction-mode': 'periodic', ...flags }).map(([flag, value]) => ({
    flag,
    value: JSON.stringify(value),
    origin: `--${flag}`,
    about: '',
  }));
  return { info: { ...info, status: undefined, clusterId: 1n, vitals }, settings: flags && comparable(told) };
}

const differences = (...members: MemberSettings[]) =>
  settingFindings(members, String).map(({ text }) => /^The members differ in (.*?)\. [A-Z]/.exec(text)?.[1]);
const retention = (value: string, mode = 'periodic') => ({
  'auto-compaction-retention': value,
  'auto-compaction-mode': mode,
});

test('different retentions, quotas and kinds of token are reported', () => {
  deepEqual(differences(member('a', retention('0')), member('b', retention('1')), member('c', retention('60m'))), [
    '--auto-compaction-retention: 1h on b, c; unlimited on a',
  ]);
  deepEqual(differences(member('a', retention('24')), member('b', retention('24', 'revision'))), [
    '--auto-compaction-retention: 24h on a; 24 revisions on b',
  ]);
  deepEqual(
    differences(member('a', {}, { hasNoQuota: 1, quotaBytes: 5 }), member('etcd', undefined, { quotaBytes: 2e9 })),
    ['--quota-backend-bytes: none on a; 2.0 GB on etcd'],
  );
  deepEqual(differences(member('a', { 'auth-token': 'simple' }), member('b', { 'auth-token': 'jwt,pub-key=/k' })), [
    '--auth-token: simple on a; jwt on b',
  ]);
});

test('harmless differences, replicas and unknown values are not', () => {
  const own = (name: string) => ({ name, 'audit-log-path': `/${name}.log`, 'auth-token': `jwt,pub-key=/${name}` });
  const members = [
    member('a', { ...own('a'), ...retention(''), 'log-level': 'warn' }, { hasNoQuota: 1, quotaBytes: 5 }),
    member('b', { ...own('b'), ...retention('0s', 'revision'), 'log-level': 'info' }, { hasNoQuota: 1, quotaBytes: 7 }),
    member('replica', retention('1h'), { isReplica: 1 }),
    member('down', undefined),
  ];
  deepEqual(differences(...members), []);
});
