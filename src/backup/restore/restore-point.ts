/** Chooses the files from which a revision or a time is restored. Only their names are needed for that. */
import { quote } from '../../base/go-text.js';
import { type Chain, gapText, historiesOf, type Run, runFrom, runsOf } from '../chain.js';
import { BackupError } from '../errors.js';
import { clusterOf, type Mark, timeText } from '../format/names.js';

export type Target =
  | { readonly kind: 'latest' }
  /** The moment right after the write that created this revision. */
  | { readonly kind: 'revision'; readonly revision: number }
  | { readonly kind: 'time'; readonly timeMs: number }
  | { readonly kind: 'index'; readonly index: number };

export interface RestorePoint {
  readonly chain: Chain;
  readonly target: Target;
  /** Each of them leads to the target. The first is the quickest, and the others help if it is damaged. */
  readonly runs: readonly Run[];
  /** Chains that follow this one, but cannot be restored because they have no snapshot. */
  readonly unusable: readonly string[];
}

export interface Choice {
  readonly target: Target;
  /** Only chains whose name contains this. */
  readonly chain?: string | undefined;
  /** Decides if the place has the backups of several clusters. */
  readonly preferredCluster?: string | undefined;
}

/** Throws rather than guesses, if the target is not in the backup or could be of several clusters. */
export function choosePoint(
  all: readonly Chain[],
  { target, chain: part = '', preferredCluster }: Choice,
): RestorePoint {
  if (all.length === 0) throw new BackupError('there is no backup in this place');
  const isWanted = ({ name }: Chain) => name.includes(part);
  if (!all.some(isWanted)) throw new BackupError(`no chain has ${quote(part)} in its name. ${overview(all)}`);
  const histories = historiesOf(all)
    .map((history) => history.filter((chain) => isWanted(chain) && chain.snapshots.length > 0))
    .filter((history) => history.length > 0);
  if (histories.length === 0)
    throw new BackupError('the backup has no snapshot: the first one is not complete yet, or it is missing');
  const fitting = histories.filter((history) => mayContain(history, target));
  const preferred = fitting.filter(([first]) => clusterOf(first?.name ?? '') === preferredCluster);
  const [history, ...others] = preferred.length > 0 ? preferred : fitting;
  if (history === undefined) throw notContained(histories.flat(), target);
  if (others.length > 0)
    throw new BackupError(
      `this place has the backups of several clusters: choose one with --chain. ${overview([history, ...others].flat())}`,
    );
  const point = pointIn(history, target);
  const followers = all.filter(({ info, snapshots }) => info?.follows === point.chain.name && snapshots.length === 0);
  return { ...point, unusable: followers.map(({ name }) => name) };
}

function mayContain(history: readonly Chain[], target: Target): boolean {
  if (target.kind === 'time')
    return history.some(({ snapshots }) => snapshots.some((at) => at.timeMs <= target.timeMs));
  if (target.kind !== 'revision') return true;
  const contains = ({ snapshot, end }: Run) => snapshot.revision <= target.revision && target.revision <= end.revision;
  return history.some((chain) => runsOf(chain).some(contains));
}

function pointIn(history: readonly Chain[], target: Target): Omit<RestorePoint, 'unusable'> {
  for (const chain of history.toReversed()) {
    const runs = runsTo(chain, target, chain === history.at(-1));
    if (runs.length > 0) return { chain, target, runs };
  }
  throw notContained(history, target);
}

export const newestRevisionOf = ({ snapshots, changes }: Chain): number =>
  [...snapshots, ...changes].reduce((newest, { revision }) => Math.max(newest, revision), 0);

function runsTo(chain: Chain, target: Target, isNewest: boolean): readonly Run[] {
  const runs = chain.snapshots.toReversed().map((snapshot) => runFrom(snapshot, chain));
  const [newest] = runs;
  if (newest === undefined) return [];
  switch (target.kind) {
    case 'latest':
      if (newest.gap === undefined) return runs.filter(({ end }) => end.index === newest.end.index);
      throw new BackupError(
        `${gapText(newest.gap)}. The newest point before that is --revision ${newest.end.revision}`,
      );
    case 'revision': {
      const { revision } = target;
      // A snapshot of this very revision may have later changes of users, leases and v2 keys.
      const exact = runs.filter(({ snapshot, end }) => snapshot.revision < revision && revision <= end.revision);
      return [...exact, ...runs.filter(({ snapshot }) => snapshot.revision === revision).reverse()];
    }
    case 'time': {
      // An idle cluster writes no files, so the end of its backup stands for all later times.
      const isOpen = ({ end, gap }: Run) => isNewest && gap === undefined && end.index === newest.end.index;
      const { timeMs } = target;
      return runs.filter((run) => run.snapshot.timeMs <= timeMs && (timeMs <= run.end.timeMs || isOpen(run)));
    }
    case 'index':
      return runs.filter(({ snapshot, end }) => snapshot.index <= target.index && target.index <= end.index);
  }
}

function notContained(chains: readonly Chain[], target: Target): BackupError {
  return new BackupError(`${targetText(target)} is not in the backup. ${overview(chains)}`);
}

function targetText(target: Target): string {
  switch (target.kind) {
    case 'latest':
      return 'the newest state';
    case 'revision':
      return `revision ${target.revision}`;
    case 'time':
      return `the time ${timeText(target.timeMs)}`;
    case 'index':
      return `log entry ${target.index}`;
  }
}

export const markText = ({ revision, timeMs }: Mark): string => `revision ${revision} (${timeText(timeMs)})`;

function overview(chains: readonly Chain[]): string {
  const lines = chains.flatMap((chain) =>
    runsOf(chain).flatMap(({ snapshot, end, gap }) => [
      `  ${chain.name}: ${markText(snapshot)} to ${markText(end)}`,
      ...(gap === undefined ? [] : [`  ${gapText(gap)}`]),
    ]),
  );
  return `It has:\n${lines.join('\n') || '  no snapshot'}`;
}
