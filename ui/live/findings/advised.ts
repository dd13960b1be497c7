/** The headlines of the findings that are a row of `advice.ts`. */
import { type AdviceKind, formatValues } from '../../../src/diagnosis/advice';
import type { SimpleFinding } from '../../../src/diagnosis/finding';
import { type Text, t } from '../../app/texts';
import { duration, size } from '../../components/format';
import { asVerdict, noteOf, type Verdict } from './presentation';

interface Headline {
  readonly short: Text;
  readonly todo: Text;
  /** The headline metric: its label, the name of its value, and what it is compared with. */
  readonly keyMetric: readonly [name: Text, value: string, about?: Text];
}

const freeDisk = {
  todo: 'Free up disk space on {name}',
  keyMetric: ['Free disk', 'freeBytes', 'of {diskBytes}'],
} as const;
const memory = { short: 'low memory', todo: 'Give {name} more memory' } as const;
const failingBackup = { short: 'backup failing', todo: 'Find out why backups are failing' } as const;
const repair = { short: '{name}: repairing', todo: 'Wait for {name} to finish its repair' } as const;

/** Headlines for the findings that are urgent enough to become the verdict. */
const headlines: { readonly [Kind in AdviceKind]?: Headline } = {
  diskFull: { short: 'disk full', ...freeDisk },
  diskWaits: { short: 'disk full', ...freeDisk },
  diskWasFull: { short: 'disk full', todo: freeDisk.todo, keyMetric: ['Database', 'dataBytes'] },
  diskRefuses: { short: 'disk nearly full', ...freeDisk },
  stateHigh: { ...memory, keyMetric: ['Memory', 'usedBytes', 'of {limitBytes}'] },
  stateRefuses: { ...memory, keyMetric: ['Memory', 'usedBytes', 'of {limitBytes}'] },
  stateFull: { ...memory, keyMetric: ['Memory', 'usedBytes', 'of {limitBytes}'] },
  diskLow: { short: 'disk nearly full', ...freeDisk },
  certificateExpired: {
    short: 'certificate expired',
    todo: 'Replace the certificate',
    keyMetric: ['Expired for', 'agoSeconds'],
  },
  certificateExpires: {
    short: 'certificate expiring',
    todo: 'Replace the certificate',
    keyMetric: ['Valid for', 'leftSeconds'],
  },
  repairNoSpace: { short: 'disk full', todo: freeDisk.todo, keyMetric: ['Free disk', 'freeBytes'] },
  diverged: { short: 'conflicting histories', todo: 'Choose which history to keep', keyMetric: ['Alarm', 'alarm'] },
  repairWaiting: { ...repair, keyMetric: ['Received', 'receivedBytes'] },
  repairReceiving: { ...repair, keyMetric: ['Received', 'receivedBytes', 'of about {totalBytes}'] },
  repairLoading: { ...repair, keyMetric: ['Received', 'receivedBytes'] },
  repairCatchingUp: { ...repair, keyMetric: ['Writes behind', 'n'] },
  writesSetAside: {
    short: '{name}: quarantined writes',
    todo: 'Check the quarantined data of {name}',
    keyMetric: ['Member', 'name'],
  },
  damaged: { short: '{name}: damaged files', todo: 'Check the disk of {name}', keyMetric: ['Damaged files', 'n'] },
  memoryHigh: { ...memory, keyMetric: ['Memory', 'usedBytes', 'of {limitBytes}'] },
  heapHigh: { ...memory, keyMetric: ['Heap', 'usedBytes', 'of {limitBytes}'] },
  descriptorsHigh: {
    short: 'too many open files',
    todo: 'Raise the open file limit of {name}',
    keyMetric: ['Open files', 'n', 'of {limit}'],
  },
  backupNeverWorked: { ...failingBackup, keyMetric: ['Time without a backup', 'agoSeconds'] },
  backupFailing: { ...failingBackup, keyMetric: ['Last good backup', 'agoSeconds'] },
  backupSettingsDiffer: {
    short: 'backup settings differ',
    todo: 'Give all members the same backup settings',
    keyMetric: ['Last good backup', 'agoSeconds'],
  },
  backupClockDiffers: {
    short: 'clocks differ',
    todo: 'Synchronize the clocks',
    keyMetric: ['Last good backup', 'agoSeconds'],
  },
  backupLate: {
    short: 'no backup',
    todo: 'Find out why backups are failing',
    keyMetric: ['Time without a backup', 'agoSeconds'],
  },
  backupUnverified: {
    short: 'backup unverified',
    todo: 'Find out why backups are failing',
    keyMetric: ['Not verified for', 'agoSeconds'],
  },
};

export function advisedVerdict(finding: SimpleFinding): Verdict | undefined {
  const headline = headlines[finding.kind];
  if (headline === undefined) return undefined;
  const values = formatValues(finding.values, { size, duration });
  const [name, value, about] = headline.keyMetric;
  const [amount = '–', unit = ''] = String(values[value]).split(' ');
  // A self-repair does not affect clients.
  const affectsClients = finding.level === 'broken' && !finding.kind.startsWith('repair');
  return asVerdict(noteOf(finding), {
    severity: affectsClients ? 'bad' : 'warn',
    short: t(headline.short, values),
    keyMetric: [t(name), amount, unit, about === undefined ? '' : t(about, values)],
    todo: t(headline.todo, values),
  });
}
