/** Findings as `doctor` and `top` print them: a sentence or two, and the commands that fix the problem. */

import { printBytes } from '../../../base/go-text.js';
import { shellCommand } from '../../../base/shell-word.js';
import {
  type Advice,
  advice,
  durationParts,
  filled,
  shownValues,
  stepsOf,
  type Values,
} from '../../../diagnosis/advice.js';
import type { BackupAges } from '../../../diagnosis/backups.js';
import {
  type Advised,
  type Detailed,
  type Finding as Found,
  isAdvised,
  type Level,
} from '../../../diagnosis/finding.js';
import { type MemberState, namesOf } from '../../../diagnosis/state.js';
import { summaries } from '../../../diagnosis/summaries.js';
import { errors } from '../../../wire/errors.js';

export interface Finding {
  readonly level: Level;
  readonly text: string;
  /** Suggested commands or actions, one per line. */
  readonly remedy: readonly string[];
}

type Lines = readonly [text: string, ...remedy: string[]];

export function formatFinding(found: Found): Finding {
  const [text, ...remedy] = isAdvised(found) ? adviceLines(found) : linesOf(found);
  return { level: found.level, text, remedy };
}

const duration = (seconds: number): string => durationParts(seconds).join(' ');

export function backupLine({ backupSeconds, verifiedSeconds }: BackupAges): string {
  const ago = (seconds: number | undefined) => (seconds === undefined ? 'none yet' : `${duration(seconds)} ago`);
  return `Last good backup: ${ago(backupSeconds)}. Last verified: ${ago(verifiedSeconds)}.`;
}

function adviceLines({ kind, values }: Advised): Lines {
  const { title, text }: Advice = advice[kind];
  const shown = shownValues(values, { size: printBytes, duration });
  const line = (...parts: (string | undefined)[]) => filled(parts.filter(Boolean).join(' '), shown).trimEnd();
  return [line(title, text), ...stepsOf<string>(advice[kind], values).map((step) => line(step.text, step.command))];
}

/** The shared wording of a finding, with `detail` inserted after its title. */
function summary(kind: keyof typeof summaries, values: Values, detail?: string): string {
  const { title, text = '' }: Omit<Advice, 'steps'> = summaries[kind];
  return [filled(title, values), detail, filled(text, values)].filter(Boolean).join(' ');
}

const quotaUsage = ({ member, sizeBytes, quotaBytes }: Detailed<'nearlyFull' | 'filling'>): string =>
  `The database of ${member.name} is using ${printBytes(sizeBytes)} of ${printBytes(quotaBytes)}.`;

const partlyRestored = 'This happens when only some members are restored from a backup, or started with a new token.';
const fasterDisk = 'Check what else is using the disk, or move the data to a faster one.';

function linesOf(found: Detailed): Lines {
  switch (found.kind) {
    case 'splitClusters':
      return [
        `The members belong to different clusters: ${found.clusters.map(namesOf).join(' | ')}. ${partlyRestored}`,
        'Before you delete any data, find out which members have the data that you want to keep: see docs/how-to/recovery.md',
      ];
    case 'otherCluster':
      return [
        `${found.member.name} is running, but belongs to another cluster. ${partlyRestored}`,
        ...replacement(found.member),
      ];
    case 'noQuorum':
      return [
        summary('noQuorum', { up: found.up, all: found.voters, needed: found.needed }),
        'Start the missing members.',
        'If their disks are lost, see docs/how-to/recovery.md.',
      ];
    case 'noSpare':
      return [`${found.up} of ${found.voters} voting members are responding: one more failure will block writes.`];
    case 'neverStarted':
      return [
        `${found.member.name} was added, but has never started.`,
        `Start it, or remove it: ${removal(found.member)}`,
      ];
    case 'notServing':
      // If only the others were restored, this member may hold the last copy of some writes.
      return [
        `${found.member.name} is running, but is not serving clients at ${found.member.endpoint}.`,
        'If it has just started, wait. Otherwise, check its log.',
        'Keep its data until you know the cause: it may have changes that the others have lost.',
      ];
    case 'handshakeFails':
      return [
        `${found.member.name} is running, but the TLS handshake at ${found.member.endpoint} fails: ${found.member.fault}.`,
        'Check its certificate, and your --cacert, --cert and --key.',
      ];
    case 'slowLogin':
      return [
        `${found.member.name} is running, but did not verify your password in time, so its state is unknown.`,
        'Retry with a longer timeout: quoratectl doctor --command-timeout=5m',
        'Logins are slow on a busy machine, and with a high --bcrypt-cost.',
      ];
    case 'silent':
      return unresponsiveLines(found);
    case 'noLeader':
      return [
        summary('noLeader', { names: namesOf(found.members) }),
        'Check that the members can reach each other at their peer URLs: quoratectl member list --consistency=s',
      ];
    case 'otherData':
      return [
        summary(
          'otherData',
          { name: namesOf(found.wrong) },
          `Was it restored from a backup while ${namesOf(found.right)} kept their data?`,
        ),
        ...found.wrong.flatMap((member) => [
          `First look for changes that only ${member.name} has: ${shellCommand('quoratectl get KEY --consistency=s', { endpoints: member.endpoint })}`,
          ...replacement(member),
        ]),
      ];
    case 'splitData':
      return [
        summary('splitData', {}, `Members that agree: ${found.groups.map(namesOf).join(' | ')}.`),
        'Compare their values: quoratectl get KEY --consistency=s --endpoints=...',
        'Replace the members with incorrect data: see docs/how-to/recovery.md',
      ];
    case 'notCompared':
      return [
        `The data of ${namesOf(found.members)} could not be compared: ${found.fault}.`,
        found.fault === errors.permissionDenied.text || found.fault === errors.userEmpty.text
          ? 'Run as root: quoratectl doctor --user=root'
          : 'Retry with a longer timeout: quoratectl doctor --command-timeout=5m',
      ];
    case 'corrupt':
      return [
        summary('corrupt', { name: found.member?.name ?? found.id }),
        'quoratectl endpoint hashkv --cluster',
        'Save a snapshot of each member first. The one that differs may hold writes that the others lack.',
        'Then replace the members with incorrect data: see docs/how-to/recovery.md',
        'quoratectl alarm disarm',
      ];
    case 'noSpace':
      return [
        summary('noSpace', {}, `The database of ${found.name} is full.`),
        ...(found.isLiveData ? deletingFirst : []),
        shellCommand('quoratectl compaction', found.revision),
        'quoratectl defrag --cluster',
        'quoratectl alarm disarm',
      ];
    case 'nearlyFull':
      return [summary('nearlyFull', {}, quotaUsage(found)), ...freeing(found.revision)];
    case 'filling':
      return [summary('filling', { time: duration(found.seconds) }, quotaUsage(found)), ...freeing(found.revision)];
    case 'lagging':
      return [
        summary('lagging', { name: found.member.name }, `It has ${found.member.behindEntries} entries left to apply.`),
        'Check its disk, network and log.',
      ];
    case 'slowAnswer':
      return [`${found.member.name} took ${Math.round(found.member.answerMs ?? 0)} ms to respond.`];
    case 'slowDisk':
      return [
        summary('slowDisk', { name: namesOf(found.members) }, `A WAL sync takes ${Math.round(found.syncMs)} ms.`),
        fasterDisk,
      ];
    case 'stuckDisk':
      return [
        `${found.member.stuckWrites === 1 ? '1 write is pending' : `${found.member.stuckWrites} writes are pending`} on ${found.member.name}, and none is reaching its disk.`,
        fasterDisk,
        'If the disk is idle, check that this member and the leader can reach each other at their peer URLs.',
      ];
  }
}

/** Suggests removal only if there is a quorum. Otherwise it would fail, and the member may hold writes that others lack. */
function unresponsiveLines({ member, hasQuorum }: Detailed<'silent'>): Lines {
  const { name, endpoint, fault = '' } = member;
  return [
    summary('silent', { names: `${name}${endpoint && ` at ${endpoint}`}${fault && `: ${fault}`}` }),
    fault === '' ? 'Check its host, network and log.' : 'Start it. If it stops again, check its log.',
    ...(hasQuorum ? [`Only if its disk is lost: ${removal(member)}`] : []),
  ];
}

const removal = ({ id }: MemberState): string => shellCommand('quoratectl member remove', id);

const replacement = (member: MemberState): string[] => [
  `Replace it: ${removal(member)}`,
  `Move its data directory aside, and keep it until you are sure that nothing is missing. Then: ${shellCommand('quoratectl member add', member.name, { 'peer-urls': member.peerUrls.join() })}`,
  'Start it with --initial-cluster-state=existing',
];

/** Advice for a quota that may be filled by live data, which compaction cannot free. */
const deletingFirst = [
  'First delete keys that you no longer need, or raise --quota-backend-bytes on all members. Compaction frees only old revisions.',
  'After deleting, run quoratectl doctor again, because the next command needs the new revision.',
];

const freeing = (revision: number): string[] => [
  `Compact the history: ${shellCommand('quoratectl compaction', revision)}`,
  'Reclaim the space: quoratectl defrag --cluster',
  'If that is not enough, delete keys that you no longer need and repeat these steps, or raise --quota-backend-bytes on all members.',
];
