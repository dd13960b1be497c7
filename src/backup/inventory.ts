/** Lists what a chain can and cannot restore, for `backup list` and for restore errors. */
import { countText } from '../base/text/count-text.js';
import { type Chain, gapText, hasForked, historiesOf, RestoreRun } from './chain.js';
import { type Period, repeatedTimes, type Span, spansWithin } from './coverage.js';
import { type HistoryPoint, markText, type StoredChanges, timeText } from './format/names.js';
import type { ForeignFileListener, Repository } from './repository.js';
import { checkFork } from './restore/file-set.js';
import type { MatchingPairs } from './restore/forks.js';

export interface RestorableRange extends Pick<RestoreRun, 'snapshot' | 'end' | 'gap'> {
  /** The fork error, if the range ends because two copies of the cluster wrote conflicting entries after `end`. */
  readonly fork?: string;
}

/** Why the range ends before its chain does. */
export const endReasonOf = ({ gap, fork }: RestorableRange): string | undefined => fork ?? (gap && gapText(gap));

export interface Inventory {
  /** The restorable ranges, oldest first. There is more than one only if files are missing, or the chain has forked. */
  readonly ranges: readonly RestorableRange[];
  readonly files: number;
  readonly sizeBytes: number;
  /** The range whose change files were not listed. If set, the totals are estimates. */
  readonly unlisted?: { readonly from: HistoryPoint; readonly to: HistoryPoint };
}

export interface InventoryOptions {
  /**
   * After this many files, the listing skips to the newest snapshot. It starts with the oldest files, because lifecycle
   * rules delete those.
   */
  readonly filesMax?: number | undefined;
  readonly onForeign?: ForeignFileListener;
  readonly visit?: (file: StoredChanges) => Promise<void>;
}

export async function inventoryOf(
  repository: Repository,
  chain: Chain,
  options: InventoryOptions = {},
): Promise<Inventory> {
  const runs = chain.snapshots.map((snapshot) => new RestoreRun(snapshot));
  const listed = await listRuns(repository, chain, runs, options);
  const overlaps = [...runs, chain.tail].flatMap((run) => run?.overlaps ?? []);
  const ranges: RestorableRange[] = [];
  for (const range of listed.ranges) ranges.push(...(await splitAtForks(repository, chain, range, overlaps)));
  return { ...listed, ranges };
}

/** Splits a range at its forks. The points from a fork up to the next snapshot are not restorable, and are omitted. */
async function splitAtForks(
  repository: Repository,
  chain: Chain,
  { snapshot, end, gap }: RestorableRange,
  overlaps: readonly StoredChanges[],
): Promise<RestorableRange[]> {
  const bases = chain.snapshots.filter(({ index }) => snapshot.index <= index && index <= end.index);
  const ranges: RestorableRange[] = [];
  const matchingPairs: MatchingPairs = new Set();
  let start: RestorableRange['snapshot'] | undefined;
  for (const [at, base] of bases.entries()) {
    start ??= base;
    const lastIndex = Math.max(base.index, (bases[at + 1]?.index ?? end.index + 1) - 1);
    if (!overlaps.some(({ first, index }) => first <= lastIndex && index >= base.index)) continue;
    const forkError = await checkFork(repository, chain, lastIndex, matchingPairs);
    if (forkError === undefined) continue;
    const { before = base } = forkError.fork;
    ranges.push({
      snapshot: start,
      end: before.index < start.index ? base : before,
      gap: undefined,
      fork: forkError.message,
    });
    start = undefined;
  }
  if (start !== undefined) ranges.push({ snapshot: start, end, gap });
  // Start later ranges one revision after their snapshot, because restoring that revision replays across the fork.
  return ranges.flatMap((range, at) => {
    const revision = range.snapshot.revision + 1;
    if (at === 0) return range;
    return range.end.revision < revision ? [] : { ...range, snapshot: { ...range.snapshot, revision } };
  });
}

/** Lists the chain's change files and adds them to `runs`, which holds one run per snapshot. */
async function listRuns(
  repository: Repository,
  chain: Chain,
  runs: readonly RestoreRun[],
  { filesMax = 20_000, onForeign, visit }: InventoryOptions,
): Promise<Inventory> {
  const { snapshots, tail } = chain;
  let [files, sizeBytes, next] = [0, 0, 0];
  let open: RestoreRun[] = [];
  if (chain.unreadable !== undefined) return { ranges: [], files, sizeBytes };
  for await (const file of repository.changes(chain, snapshots[0]?.index, onForeign)) {
    if (files >= filesMax && tail !== undefined && file.index < tail.snapshot.index)
      return skipToTail({ ranges: dedupeRuns(runs.slice(0, next)), files, sizeBytes }, file, runs[next] ?? tail, tail);
    for (let run = runs[next]; run !== undefined && run.snapshot.index <= file.index; run = runs[++next])
      open.push(run);
    for (const run of open) run.add(file);
    open = dedupeRuns(open).filter((run) => !run.endsBefore(file));
    files++;
    sizeBytes += file.sizeBytes;
    await visit?.(file);
  }
  return { ranges: dedupeRuns(runs), files, sizeBytes };
}

/** Omits runs that an earlier run already covers. */
function dedupeRuns(runs: readonly RestoreRun[]): RestoreRun[] {
  const kept: RestoreRun[] = [];
  for (const run of runs) if (run.snapshot.index > (kept.at(-1)?.end.index ?? -1)) kept.push(run);
  return kept;
}

function skipToTail(
  { ranges, files, sizeBytes }: Inventory,
  from: HistoryPoint,
  next: RestoreRun,
  tail: RestoreRun,
): Inventory {
  const { snapshot } = ranges.find(({ gap }) => gap === undefined) ?? next;
  const start = ranges[0]?.snapshot.index ?? 0;
  const scale = (tail.snapshot.index - start) / Math.max(1, from.index - start);
  return {
    ranges: [...ranges.filter(({ gap }) => gap !== undefined), { snapshot, end: tail.end, gap: tail.gap }],
    files: Math.round(files * scale) + tail.files,
    sizeBytes: Math.round(sizeBytes * scale) + tail.sizeBytes,
    unlisted: { from, to: tail.snapshot },
  };
}

export interface TimeGap extends Period {
  readonly reason: string;
}

/** Lists a chain's restorable times, and the gaps within and before them. `all` is every chain at the location. */
export function timesOf(chain: Chain, ranges: readonly RestorableRange[], all: readonly Chain[]) {
  const history = historiesOf(all).find((each) => each.includes(chain)) ?? [chain];
  const spans = ranges.flatMap(({ snapshot, end }) => spansWithin(chain.coverage ?? [], snapshot, end));
  const previous = history.slice(0, history.indexOf(chain)).findLast(({ tail }) => tail !== undefined);
  const start = previous?.coverage?.at(-1)?.to ?? previous?.tail?.end ?? ranges[0]?.snapshot;
  const gaps = spans.flatMap(({ from }, i) => gapBetween(spans[i - 1]?.to ?? start, from));
  const [timed, end] = [spans.at(-1)?.to ?? start, ranges.at(-1)?.end];
  if (chain.coverage && timed && end && end.revision > timed.revision) gaps.push(...gapBetween(timed, end));
  for (const period of repeatedTimes(history.map(({ coverage = [] }) => coverage)))
    if (spans.some(({ from, to }) => from.timeMs <= period.toMs && period.fromMs <= to.timeMs))
      gaps.push({ ...period, reason: 'a clock was set back, so these times occurred twice' });
  return { spans, gaps };
}

function gapBetween(before: HistoryPoint | undefined, after: HistoryPoint): TimeGap[] {
  if (before === undefined || after.timeMs <= before.timeMs + 1) return [];
  const reason =
    before.revision === after.revision
      ? `no times were recorded, but the revision stayed ${before.revision}`
      : `no times were recorded between revisions ${before.revision} and ${after.revision}`;
  return [{ fromMs: before.timeMs + 1, toMs: after.timeMs - 1, reason }];
}

export const format1Warning =
  'has backup format 1, in which writes near a restart or an outage may have late timestamps';

export type Row = readonly [label: string, text: string];

export function coverageRows(chain: Chain, { ranges, unlisted }: Inventory, all: readonly Chain[]): Row[] {
  if (chain.unreadable !== undefined) return [['BROKEN', chain.unreadable]];
  if (ranges.length === 0) return [['restores', 'nothing, because it has no snapshot']];
  const rows = ranges.flatMap((range): Row[] => {
    const problem = endReasonOf(range);
    return [
      ['restores', `${markText(range.snapshot)} to ${markText(range.end)}`],
      ...(problem === undefined ? [] : [['BROKEN', problem] as const]),
    ];
  });
  // Without the key, only the names of encrypted files can be compared.
  if (hasForked(chain.name, all) && ranges.every(({ fork }) => fork === undefined))
    rows.push(['forked', 'two copies of the cluster have used this chain, so its last points may be refused']);
  if (unlisted)
    rows.push([
      'not checked',
      `the files of revisions ${unlisted.from.revision} to ${unlisted.to.revision}: use quorateutl backup list --all-files`,
    ]);
  if (chain.coverage === undefined) return [...rows, ['times', `not exact: the chain ${format1Warning}`]];
  const { spans, gaps } = timesOf(chain, ranges, all);
  const times = [
    ...spans.map((span): Row => ['times', spanText(span)]),
    ...gaps.map(({ fromMs, toMs, reason }): Row => ['gap', `${timeText(fromMs)} to ${timeText(toMs)}: ${reason}`]),
  ];
  return [...rows, ...times.sort(([, a], [, b]) => Number(a > b) - Number(a < b))];
}

const spanText = ({ from, to, shortGaps }: Span): string =>
  `${timeText(from.timeMs)} to ${timeText(to.timeMs)}${shortGaps > 0 ? `, with up to ${countText(shortGaps, 'short gap')}` : ''}`;

export async function overviewOf(repository: Repository, chains: readonly Chain[]): Promise<string> {
  const lines = ['It has:'];
  for (const chain of chains)
    for (const [label, text] of coverageRows(chain, await inventoryOf(repository, chain), chains))
      lines.push(label === 'restores' ? `  ${chain.name}: ${text}` : `    ${label.padEnd(6)} ${text}`);
  return lines.join('\n');
}
