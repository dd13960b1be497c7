/** How the dashboard presents each kind of finding. A kind that is not listed here is only ever a note. */
import type { AdviceKind } from '../../../src/diagnosis/advice';
import type { Finding } from '../../../src/diagnosis/finding';
import { formatValues } from '../../../src/diagnosis/template';
import { type Text, t } from '../../app/texts';
import { duration, size } from '../../components/format';
import { corrupt, dataMismatch } from './data';
import { asVerdict, type Facts, type FindingPresenter, noteOf, type Verdict } from './presentation';
import { noLeader, noQuorum, silentMember } from './quorum';
import { alarmLeftOver, filling, nearlyFull, noSpace } from './space';
import { lagging, slowDisk } from './speed';

/** The words that make a verdict of a finding that needs nothing but its own values. */
interface FixedHeadline {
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

const hidden: FindingPresenter = () => undefined;

export const presenters: { readonly [Kind in AdviceKind]?: FixedHeadline | FindingPresenter } = {
  corrupt,
  splitData: dataMismatch,
  otherData: dataMismatch,
  noQuorum,
  noLeader,
  noSpace,
  alarmLeftOver,
  silent: silentMember,
  neverStarted: silentMember,
  slowDisk,
  lagging,
  nearlyFull,
  filling,
  // The verdict on an unresponsive member already reports the remaining fault tolerance.
  noSpare: hidden,
  diskFull: { short: 'disk full', ...freeDisk },
  diskWaits: { short: 'disk full', ...freeDisk },
  alarmOfAbsent: { short: 'alarm', todo: 'Check the disk of {name}', keyMetric: ['Database', 'sizeBytes'] },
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

/** Returns undefined if the finding is not urgent enough to become the verdict, or if another one covers it. */
export function presentFinding(finding: Finding, facts: Facts): Verdict | undefined {
  const presenter = presenters[finding.kind];
  return typeof presenter === 'object' ? fixedVerdict(finding, presenter) : presenter?.(finding, facts);
}

function fixedVerdict(finding: Finding, headline: FixedHeadline): Verdict {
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
