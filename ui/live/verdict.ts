/**
 * Summarizes cluster health as one sentence, one number and a remedy. The rules in `src/diagnosis/` produce the
 * findings. The one that affects clients most becomes the verdict, and the rest are listed below it.
 */

import { diagnose } from '../../src/diagnosis/diagnose';
import type { Finding } from '../../src/diagnosis/finding';
import type { ClusterState } from '../../src/diagnosis/state';
import { nameOf, quorumOf, votersAmong } from '../api/membership';
import { t } from '../app/texts';
import { duration, ms } from '../components/format';
import { asVerdict, type Facts, type Note, noteOf, type Verdict } from './findings/presentation';
import { presenters, presentFinding } from './findings/presenters';
import { membersUp } from './findings/quorum';
import { stateOf } from './state';

/** Finding kinds by impact, worst first. Unlisted kinds rank last. */
const byCost: readonly Finding['kind'][] = [
  ...(['corrupt', 'diverged', 'splitData', 'otherData', 'noQuorum', 'noLeader'] as const),
  ...(['diskFull', 'stateFull', 'noSpace', 'alarmOfAbsent', 'alarmLeftOver'] as const),
  ...(['diskWaits', 'diskStalled', 'stateRefuses', 'diskRefuses'] as const),
  ...(['certificateExpired', 'repairNoSpace', 'silent', 'neverStarted'] as const),
  ...(['repairWaiting', 'repairReceiving', 'repairLoading', 'repairCatchingUp', 'damaged', 'writesSetAside'] as const),
  ...([
    'slowDisk',
    'lagging',
    'diskLow',
    'stateHigh',
    'memoryHigh',
    'heapHigh',
    'descriptorsHigh',
    'nearlyFull',
    'filling',
  ] as const),
  ...(['backupLate', 'backupNeverWorked', 'backupFailing'] as const),
];

function rankOf({ kind }: Finding, { leader }: Facts): number {
  // While the cluster has a leader, a member without one costs no more than one that is down.
  const rank = byCost.indexOf(kind === 'noLeader' && leader !== undefined ? 'silent' : kind);
  return rank < 0 ? byCost.length : rank;
}

export interface Assessment extends Verdict {
  readonly state: ClusterState;
  readonly findings: readonly Finding[];
  readonly notes: readonly Note[];
}

export function verdictOf(facts: Facts): Assessment {
  const state = stateOf(facts.cluster, facts.leader);
  const findings = diagnose(state).toSorted((a, b) => rankOf(a, facts) - rankOf(b, facts));
  const verdicts = findings.map((each) => presentFinding(each, facts));
  const first = verdicts.find((each) => each !== undefined) ?? otherwise(findings, facts);
  const notes = findings.flatMap((finding, at): Note[] => {
    const verdict = verdicts[at];
    if (!(finding.kind in presenters)) return [noteOf(finding)];
    return verdict === undefined ? [] : [{ ...verdict, steps: verdict.remedy?.steps ?? [] }];
  });
  const isSame = (a: Pick<Note, 'title' | 'text'>, b: Note) => a.title === b.title && a.text === b.text;
  const isNew = (note: Note, at: number) =>
    !isSame(first, note) && notes.findIndex((each) => isSame(each, note)) === at;
  return { ...first, state, findings, notes: notes.filter(isNew) };
}

/** The verdict if no finding has a presenter. Those that are only risky leave the cluster healthy. */
function otherwise(findings: readonly Finding[], facts: Facts): Verdict {
  const failure = findings.find(({ level }) => level === 'broken');
  if (failure === undefined) return healthy(facts);
  const keyMetric = membersUp(facts.cluster.members);
  return asVerdict(noteOf(failure), { severity: 'warn', short: t('degraded'), keyMetric, todo: t('Find the cause') });
}

function healthy({ cluster, leader, latency }: Facts): Verdict {
  const count = votersAmong(cluster.members).length;
  const spare = count - quorumOf(count);
  return {
    severity: 'ok',
    short: t('healthy'),
    title: t('Healthy. {name} is the leader.', { name: leader === undefined ? '' : nameOf(leader) }),
    text:
      leader?.view === null
        ? t('All members are responding.')
        : count < cluster.members.length
          ? votersText(count, spare)
          : spareText(count, spare),
    keyMetric: [
      t('Leader latency'),
      ms(latency?.p50 ?? null),
      latency === undefined ? '' : 'ms',
      leader?.view === null
        ? t('{name} runs etcd, which does not report latency', { name: nameOf(leader) })
        : latency === undefined
          ? t('no writes in the last 10 min')
          : latency.ageSeconds > 2
            ? t('last write, {ago} ago', { ago: duration(latency.ageSeconds) })
            : t('99% of writes within {ms} ms', { ms: ms(latency.p99) }),
    ],
  };
}

const votersText = (n: number, spare: number): string =>
  spare === 0
    ? t('Voting members: {n}. If one fails, writes stop.', { n })
    : t('Voting members: {n}, of which {spare} can fail.', { n, spare });

function spareText(count: number, spare: number): string {
  if (count === 1) return t('This is the only member. Reads and writes stop whenever it is down.');
  if (spare === 0) return t('Both members have every write. If one fails, writes stop.');
  if (spare === 1) return t('All {n} members have every write. The cluster tolerates one failure.', { n: count });
  return t('All {n} members have every write. The cluster tolerates {spare} failures.', { n: count, spare });
}
