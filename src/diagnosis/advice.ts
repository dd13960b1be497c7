/**
 * The words of the findings that read the same in `quoratectl` and in the dashboard, which also has them in Chinese.
 *
 * Names in braces are filled with the finding's values. A name that ends in `Bytes` is shown as a size, and one that ends in
 * `Seconds` as a duration.
 */
export type Values = Readonly<Record<string, string | number>>;

export interface Advice<Text extends string = string> {
  readonly title: Text;
  /** What it means for clients. */
  readonly text?: Text;
  /** A step with `needs` is left out if the value of that name is 0. */
  readonly steps: readonly { readonly text?: Text; readonly command?: string; readonly needs?: string }[];
}

export const stepsOf = <Text extends string>({ steps }: Advice<Text>, values: Values): Advice<Text>['steps'] =>
  steps.filter(({ needs }) => needs === undefined || values[needs] !== 0);

const replacingCertificate = [
  { text: 'Issue a new one, and replace the file. The member reads it again without a restart.' },
] as const;
const replacingOwn = [{ text: 'Get a new one, and name it with {flag}.' }] as const;
const otherFiles = {
  text: 'Delete other files on that disk, or enlarge it. Do not delete files in the data directory.',
} as const;
const shrinkingData = [
  {
    needs: 'dataBytes',
    text: 'Or shrink the database, which takes {dataBytes}. Delete keys that you can spare:',
    command: 'quoratectl del --prefix PREFIX',
  },
  {
    needs: 'dataBytes',
    text: 'Look here again, because that raises the revision. Then drop old revisions:',
    command: 'quoratectl compaction --physical {revision}',
  },
  { needs: 'dataBytes', text: 'Give their space back:', command: 'quoratectl defrag --cluster' },
] as const;
const freeingDisk = [
  otherFiles,
  {
    needs: 'setAsideBytes',
    text: 'The folder member/damaged is an exception: you may delete it. It holds {setAsideBytes} that a repair has set aside.',
  },
  ...shrinkingData,
] as const;
const disarming = { text: 'Then take writes again:', command: 'quoratectl alarm disarm' } as const;

const repairing = {
  title: '{name} is repairing its data.',
  steps: [{ text: 'Wait, and do not stop another member.' }, { text: 'Its log says what was damaged. {detail}' }],
} as const;

export const advice = {
  certificateExpired: {
    title: 'A certificate of {name} expired {agoSeconds} ago.',
    text: 'It is the one in {flag}. New connections that depend on it are refused.',
    steps: replacingCertificate,
  },
  certificateExpires: {
    title: 'A certificate of {name} expires in {leftSeconds}.',
    text: 'It is the one in {flag}. From then on, new connections that depend on it are refused.',
    steps: replacingCertificate,
  },
  ownCertificateExpired: { title: 'Your certificate in {flag} expired {agoSeconds} ago.', steps: replacingOwn },
  ownCertificateExpires: { title: 'Your certificate in {flag} expires in {leftSeconds}.', steps: replacingOwn },
  diskFull: {
    title: 'The disk of {name} is full.',
    text: '{freeBytes} of {diskBytes} are free. The cluster refuses writes.',
    steps: [...freeingDisk, disarming],
  },
  diskWasFull: {
    title: '{name} has raised the alarm for a full disk.',
    text: 'The cluster refuses writes, although the database is below its quota.',
    steps: [{ text: 'Make sure that its disk has room.' }, disarming],
  },
  diskLow: {
    title: 'The disk of {name} is nearly full.',
    text: '{freeBytes} of {diskBytes} are free. When it is full, the cluster refuses writes.',
    steps: freeingDisk,
  },
  repairNoSpace: {
    title: '{name} lacks the disk space to repair its data.',
    text: 'It needs about {neededBytes}, and {freeBytes} are free. It goes on by itself when there is room.',
    steps: [otherFiles, ...shrinkingData, { text: 'Do not stop another member meanwhile.' }],
  },
  repairWaiting: { ...repairing, text: 'It waits until another member can give it a copy.' },
  repairReceiving: { ...repairing, text: 'It has received {receivedBytes} of about {totalBytes} from another member.' },
  repairLoading: { ...repairing, text: 'It has received a copy from another member, and is loading it.' },
  repairCatchingUp: { ...repairing, text: 'It has a new copy, and is catching up with the latest writes.' },
  damaged: {
    title: '{name} has found damage on its disk.',
    text: 'Damaged files since it started: {n}.',
    steps: [
      { text: 'Its log names the files, and says whether they were repaired.' },
      { text: 'Check the disk, because one that damages data once often does so again:', command: 'dmesg' },
    ],
  },
  memoryHigh: {
    title: '{name} is nearly out of memory.',
    text: 'It uses {usedBytes} of its limit of {limitBytes}. At the limit, the system kills it.',
    steps: [{ text: 'Raise the memory limit of its container or service.' }],
  },
  heapHigh: {
    title: 'The heap of {name} is nearly full.',
    text: 'It uses {usedBytes} of its limit of {limitBytes}. At the limit, it crashes.',
    steps: [{ text: 'Give it more memory, or raise --max-old-space-size in NODE_OPTIONS.' }],
  },
  descriptorsHigh: {
    title: '{name} is running out of file descriptors.',
    text: 'It uses {n} of {limit}. Near the limit, it refuses connections.',
    steps: [{ text: 'Raise its limit of open files, or find the client that opens so many connections.' }],
  },
  backupNeverWorked: {
    title: 'The backup fails on {name}.',
    text: 'No member knows of a good one.',
    steps: [
      { text: 'Look for "backup failed" in the logs of the members.' },
      { text: 'Check that the folder or bucket of --backup-to exists, and that the members may write to it.' },
    ],
  },
  backupFailing: {
    title: 'The backup fails on {name}.',
    text: 'Changes were last saved {agoSeconds} ago.',
    steps: [{ text: 'Look for "backup failed" in the logs of the members.' }],
  },
  backupLate: {
    title: 'No backup has succeeded for {agoSeconds}.',
    text: 'If all members were lost now, the changes of that time would be lost too.',
    steps: [{ text: 'Look for "backup failed" in the logs of the members.' }],
  },
  backupUnverified: {
    title: 'No backup has been verified for {agoSeconds}.',
    text: 'Backups are written, but it is not known whether they can be restored.',
    steps: [
      { text: 'Look for "backup failed" in the logs of the members.' },
      { text: 'Verify them by hand, to see why it fails:', command: 'quorateutl backup verify PLACE' },
    ],
  },
  noCompaction: {
    title: 'Old revisions are not compacted.',
    text: 'At least {n} are kept. The database grows with each write until it is full.',
    steps: [
      { text: 'Drop old revisions:', command: 'quoratectl compaction {revision}' },
      { text: 'So that it does not come back, start members with --auto-compaction-retention=1h.' },
    ],
  },
  unusedSpace: {
    title: '{unusedBytes} of the file of {name} are empty.',
    steps: [{ command: 'quoratectl defrag --endpoints {endpoint}' }],
  },
  leaderChanges: {
    title: 'The leader has changed {n} times in the last minutes.',
    steps: [
      {
        text: 'Often a slow disk, a busy machine, or a network that drops packets. Each change stops writes for a second or two.',
      },
    ],
  },
  failedWrites: {
    title: '{n} writes have failed in the last minutes.',
    steps: [{ text: 'Writes that were not committed in time, or lost with their leader.' }],
  },
  slowFollower: {
    title: '{name} takes {n} ms to answer the leader.',
    steps: [{ text: 'Look at its disk and network, and at its log.' }],
  },
  twoMembers: {
    title: 'A cluster of two fails when either member does.',
    text: 'Three can lose one.',
    steps: [{ command: 'quoratectl member add NAME --peer-urls=URL --learner' }],
  },
  mixedVersions: {
    title: 'The members have different versions: {versions}.',
    steps: [{ text: 'Finish the upgrade.' }],
  },
  downgrade: {
    title: 'A downgrade to {version} has begun.',
    steps: [{ text: 'Replace the members by version {version}, or:', command: 'quoratectl downgrade cancel' }],
  },
  moveNotFinal: {
    title:
      'The move from etcd {version} is not final: the cluster keeps that version, so its members can still go back.',
    steps: [{ text: 'When you are sure to stay:', command: 'quoratectl migrate finalize' }],
  },
} as const satisfies Record<string, Advice>;

export type AdviceKind = keyof typeof advice;

/** How a program writes figures. */
export interface Units {
  size(bytes: number): string;
  duration(seconds: number): string;
}

export function shownValues(values: Values, units: Units): Values {
  const shown = (name: string, value: number) => {
    if (name.endsWith('Bytes')) return units.size(value);
    return name.endsWith('Seconds') ? units.duration(value) : Math.round(value).toLocaleString('en-US');
  };
  return Object.fromEntries(
    Object.entries(values).map(([name, value]) => [name, typeof value === 'number' ? shown(name, value) : value]),
  );
}

export const filled = (template: string, values: Values): string =>
  template.replace(/\{(\w+)\}/g, (all, name: string) => String(values[name] ?? all));

/** A duration in the largest unit that still tells enough. */
export function durationParts(seconds: number): readonly [count: number, unit: 's' | 'min' | 'h' | 'days'] {
  if (seconds < 90) return [Math.max(0, Math.round(seconds)), 's'];
  if (seconds < 5400) return [Math.round(seconds / 60), 'min'];
  return seconds < 129_600 ? [Math.round(seconds / 3600), 'h'] : [Math.round(seconds / 86_400), 'days'];
}
