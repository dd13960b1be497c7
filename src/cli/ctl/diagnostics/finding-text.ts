/** Findings as `doctor` and `top` print them: a sentence or two, and the commands that fix the problem. */

import { printBytes } from '../../../base/go-text.js';
import { shellWord } from '../../../base/shell-word.js';
import { type Advice, advice, durationParts, filled, shownValues, stepsOf } from '../../../diagnosis/advice.js';
import type { BackupAges } from '../../../diagnosis/backups.js';
import {
  type Advised,
  type Detailed,
  type Finding as Found,
  isAdvised,
  type Level,
} from '../../../diagnosis/finding.js';
import { type MemberState, namesOf } from '../../../diagnosis/state.js';
import { errors } from '../../../wire/errors.js';

export interface Finding {
  readonly level: Level;
  readonly text: string;
  /** Commands, or what to do, one in each line. */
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

const partlyRestored = 'This happens when only some members are restored from a backup.';
const fasterDisk = 'Find out what else uses it, or move the data to a faster one.';

function linesOf(found: Detailed): Lines {
  switch (found.kind) {
    case 'splitClusters':
      return [
        `The members belong to different clusters: ${found.clusters.map(namesOf).join(' | ')}. ${partlyRestored}`,
        'Before you delete any data, find out who has what you want to keep: see docs/how-to/recovery.md',
      ];
    case 'otherCluster':
      return [
        `${found.member.name} runs, but as a member of another cluster. ${partlyRestored}`,
        ...replacement(found.member),
      ];
    case 'noQuorum':
      return [
        `${found.up} of ${found.voters} voting members answer, and ${found.needed} are needed: nothing can be written.`,
        'Start the members that are missing.',
        'If their disks are lost, see docs/how-to/recovery.md.',
      ];
    case 'noSpare':
      return [`${found.up} of ${found.voters} voting members answer: if one more fails, nothing can be written.`];
    case 'neverStarted':
      return [
        `${found.member.name} was added, but has never started.`,
        `Start it, or take it back: ${removal(found.member)}`,
      ];
    case 'notServing':
      // If others were restored on their own, this member can be the last that has what they forgot.
      return [
        `${found.member.name} runs, but does not serve clients at ${found.member.endpoint}.`,
        'If it has just started, wait. Otherwise, look at its log.',
        'Keep its data until you know why: it may have changes that the others have lost.',
      ];
    case 'handshakeFails':
      return [
        `${found.member.name} runs, but the TLS handshake at ${found.member.endpoint} fails: ${found.member.fault}.`,
        'Check its certificate, and your --cacert, --cert and --key.',
      ];
    case 'slowLogin':
      return [
        `${found.member.name} runs, but has not checked your password in time, so its state is not known.`,
        'Give it more time: quoratectl doctor --command-timeout=5m',
        'Logins are slow on a busy machine, and with a high --bcrypt-cost.',
      ];
    case 'silent':
      return unresponsiveLines(found);
    case 'noLeader':
      return [
        `No leader is known to ${namesOf(found.members)}.`,
        'Check that the members reach each other at their peer URLs: quoratectl member list --consistency=s',
      ];
    case 'otherData':
      return [
        `${namesOf(found.wrong)} has other data than ${namesOf(found.right)}, and clients read one or the other. Was it restored from a backup, while the others kept their data?`,
        ...found.wrong.flatMap((member) => [
          `First look for changes that only ${member.name} has: quoratectl get KEY --consistency=s --endpoints=${shellWord(member.endpoint)}`,
          ...replacement(member),
        ]),
      ];
    case 'splitData':
      return [
        `The members have different data, and clients read one or the other: ${found.groups.map(namesOf).join(' | ')}.`,
        'Compare what they have: quoratectl get KEY --consistency=s --endpoints=...',
        'Replace those that are wrong: see docs/how-to/recovery.md',
      ];
    case 'notCompared':
      return [
        `The data of ${namesOf(found.members)} could not be compared: ${found.fault}.`,
        found.fault === errors.permissionDenied.text || found.fault === errors.userEmpty.text
          ? 'Ask as root: quoratectl doctor --user=root'
          : 'Give it more time: quoratectl doctor --command-timeout=5m',
      ];
    case 'corrupt':
      return [
        `${found.member?.name ?? found.id} has other data than the rest of the cluster, which refuses writes.`,
        'quoratectl endpoint hashkv --cluster',
        'Replace the member whose hash differs.',
        'quoratectl alarm disarm',
      ];
    case 'noSpace':
      return [
        `The database of ${found.name} is full: the cluster refuses writes.`,
        ...(found.isLiveData ? deletingFirst : []),
        `quoratectl compaction ${found.revision}`,
        'quoratectl defrag --cluster',
        'quoratectl alarm disarm',
      ];
    case 'nearlyFull':
      return [
        `The database of ${found.member.name} has ${printBytes(found.sizeBytes)} of ${printBytes(found.quotaBytes)}. When it is full, the cluster refuses writes.`,
        ...freeing(found.revision),
      ];
    case 'filling':
      return [
        `At its present growth, the database of ${found.member.name} is full in ${duration(found.seconds)}. Then the cluster refuses writes.`,
        ...freeing(found.revision),
      ];
    case 'lagging':
      return [
        `${found.member.name} is ${found.member.behindEntries} entries behind.`,
        'Look at its disk and network, and at its log.',
      ];
    case 'slowAnswer':
      return [`${found.member.name} took ${Math.round(found.member.answerMs ?? 0)} ms to answer.`];
    case 'slowDisk':
      return [
        `Slow disk: a write to the log takes ${Math.round(found.syncMs)} ms at ${namesOf(found.members)}.`,
        fasterDisk,
      ];
    case 'stuckDisk':
      return [
        `${found.member.stuckWrites === 1 ? '1 write waits' : `${found.member.stuckWrites} writes wait`} at ${found.member.name}, and its disk completes none.`,
        fasterDisk,
      ];
  }
}

/** Without a quorum, no member can be removed, and those that are missing may have changes that the others lack. */
function unresponsiveLines({ member, hasQuorum }: Detailed<'silent'>): Lines {
  const { name, endpoint, fault = '' } = member;
  return [
    `${name} does not answer${endpoint && ` at ${endpoint}`}${fault && `: ${fault}`}.`,
    fault === '' ? 'Look at its machine, its network and its log.' : 'Start it. If it stops again, look at its log.',
    ...(hasQuorum ? [`Only if its disk is lost: ${removal(member)}`] : []),
  ];
}

const removal = ({ id }: MemberState): string => `quoratectl member remove ${id}`;

const replacement = (member: MemberState): string[] => [
  `Replace it: ${removal(member)}`,
  `Move its data directory away, and keep it until you miss nothing. Then: quoratectl member add ${shellWord(member.name)} --peer-urls=${shellWord(member.peerUrls.join(','))}`,
  'Start it with --initial-cluster-state=existing',
];

/** A compaction frees only old revisions, and their share of the data is unknown. */
const deletingFirst = [
  'First delete keys that nobody needs, or raise --quota-backend-bytes on all members. A compaction drops only old revisions.',
  'After deletions, run quoratectl doctor again, because the next command needs the new revision.',
];

const freeing = (revision: number): string[] => [
  `Drop old revisions: quoratectl compaction ${revision}`,
  'Give their space back: quoratectl defrag --cluster',
  'If that is not enough, delete keys that nobody needs, and do it again. Or raise --quota-backend-bytes on all members.',
];
