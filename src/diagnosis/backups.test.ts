// Proves: a backup that has never worked and settings that differ are broken, and other problems of backups are risks.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { backupFindings } from './backups.js';
import type { Vitals } from './vitals.js';

function findings(vitals: Vitals): string[] {
  const about = { id: '1', name: 'a', isLearner: false, isStarted: true, endpoint: '', peerUrls: [], responds: true };
  const members = [{ ...about, vitals: { backupEnabled: 1, startedAt: 990, backedUpAt: 999, ...vitals } }];
  return backupFindings({ now: 1000, alarms: [], members }).map(({ level, kind }) => `${level} ${kind}`);
}

test('each problem has its level', () => {
  deepEqual(findings({ backupFailing: 1, backedUpAt: 0 }), ['broken backupNeverWorked']);
  deepEqual(findings({ startedAt: 1, backedUpAt: 0 }), ['broken backupLate']);
  deepEqual(findings({ backupFailing: 1, backupSettingsDiffer: 1 }), [
    'risky backupFailing',
    'broken backupSettingsDiffer',
  ]);
  deepEqual(findings({ backupClockDiffers: 1 }), ['risky backupClockDiffers']);
});
