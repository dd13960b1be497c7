/** The words for findings about backups and clocks. */
import type { Advice } from '../template.js';

export const backupAdvice = {
  backupNeverWorked: {
    title: 'Backups are failing on {name}.',
    text: 'No member has a record of a successful backup.',
    steps: [
      { text: 'Search the member logs for "backup failed".' },
      { text: 'Check that the --backup-to directory or bucket exists and that the members can write to it.' },
    ],
  },
  backupFailing: {
    title: 'Backups are failing on {name}.',
    text: 'Changes were last saved {agoSeconds} ago.',
    steps: [{ text: 'Search the member logs for "backup failed".' }],
  },
  backupSettingsDiffer: {
    title: 'Members have different backup settings.',
    text: 'The backup may stop or change when another member takes over.',
    steps: [{ text: 'Give all members the same --backup-* flags and the same encryption key.' }],
  },
  clockDiffers: {
    title: 'The clock on {name} differs from the other members by more than a second.',
    text: 'Tokens and certificates may be rejected as expired or not yet valid.',
    steps: [{ text: 'Synchronize the clocks, for example with NTP.' }],
  },
  backupClockDiffers: {
    title: 'The clock on {name} differs from the other members by more than a second.',
    text: 'Unless most clocks agree, new writes can be restored only by revision, not by time.',
    steps: [{ text: 'Synchronize the clocks, for example with NTP.' }],
  },
  backupLate: {
    title: 'No backup has succeeded for {agoSeconds}.',
    text: 'If all members were lost now, every change since the last backup would be lost.',
    steps: [{ text: 'Search the member logs for "backup failed".' }],
  },
  backupUnverified: {
    title: 'No backup has been verified for {agoSeconds}.',
    text: 'Backups are being written, but they may not be restorable.',
    steps: [
      { text: 'Search the member logs for "backup failed".' },
      { text: 'Run the verification manually to see the error:', command: 'quorateutl backup verify LOCATION' },
    ],
  },
} as const satisfies Record<string, Advice>;
