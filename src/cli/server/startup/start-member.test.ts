// Proves: flags reach the member's options by their names, and no option of the table takes another's name by accident.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { memberDefaults } from '../../../member/config/options.js';
import { anyOption, defaultConfig, optionNames } from '../options.js';
import { memberOptions } from './start-member.js';

test('these flags set the option of the member that has the same name', () => {
  const flags = optionNames.filter((name) => name in memberDefaults).map((name) => anyOption(name).flag);
  const expected = `auto-repair backend-batch-interval backend-batch-limit compact-hash-check-time compaction-batch-limit
    compaction-sleep-interval corrupt-check-time downgrade-check-time election-timeout enable-v2 hash-check-interval
    heartbeat-interval initial-election-tick-advance leader-priority max-learners max-request-bytes memory-limit-bytes plain-index
    pre-vote replica scrub-interval skip-entries snapshot-catchup-entries snapshot-count strict-reconfig-check
    warning-apply-duration`;
  deepEqual(flags.sort(), expected.split(/\s+/));
});

test('without flags, a member has the defaults of an embedded one', () => {
  const config = { ...defaultConfig(), memoryLimitBytes: Number.POSITIVE_INFINITY };
  deepEqual(memberOptions(config), { ...memberDefaults, name: 'default', clientUrls: config.advertiseClientUrls });
});

test('0 stands for the default only where etcd says so', () => {
  const config = { ...defaultConfig(), catchUpEntries: 0, hashCheckMs: 0, snapshotCount: 7 };
  const { catchUpEntries, hashCheckMs, commitEntries } = memberOptions(config);
  deepEqual([catchUpEntries, hashCheckMs, commitEntries], [5000, 0, 7]);
});
