/**
 * A chain is an unbroken sequence of change files, with snapshots along it. Any snapshot, and the changes after it, give
 * a restore point. When a chain cannot be continued, a new one follows it.
 *
 *     snapshots    S              S              S
 *     changes    |--|--|--|--|--|--|--|--|--|--|--|--|--|
 */
import type { Mark, StoredChanges, StoredFile } from './format/names.js';
import type { ChainInfo, ForeignListener, Repository } from './repository.js';

export interface Chain {
  readonly name: string;
  /** Undefined if `chain.json` is missing or damaged. */
  readonly info: ChainInfo | undefined;
  /** Oldest first. */
  readonly snapshots: readonly StoredFile[];
  /** In the order of their first entries. Two members may have written files that overlap. */
  readonly changes: readonly StoredChanges[];
}

/** Log entries that no file has, although later ones are there. */
export interface Gap {
  readonly first: number;
  readonly last: number;
  /** The file that comes after the gap. */
  readonly before: string;
}

/** A snapshot and the changes that follow it without a gap. */
export interface Run {
  readonly snapshot: StoredFile;
  readonly changes: readonly StoredChanges[];
  readonly end: Mark;
  readonly gap: Gap | undefined;
}

/** Reads all chains of a place, oldest first. */
export async function readChains(repository: Repository, foreign?: ForeignListener): Promise<Chain[]> {
  const chains: Chain[] = [];
  for (const name of await repository.chainNames(foreign)) {
    const info = await repository.info(name);
    const snapshots = await repository.snapshots(name, foreign);
    const changes = await inOrder(repository.changes(name, 0, foreign));
    // Some stores keep showing a folder whose files were deleted.
    if (info !== undefined || snapshots.length + changes.length > 0) chains.push({ name, info, snapshots, changes });
  }
  return chains;
}

/** Reads a chain from its newest snapshot on. There may be a hundred thousand files before that. */
export async function readChainEnd(repository: Repository, name: string): Promise<Chain> {
  const info = await repository.info(name);
  const snapshots = await repository.snapshots(name);
  const recent = await inOrder(repository.changes(name, snapshots.at(-1)?.index));
  // The changes may not have reached the snapshot yet.
  const changes = recent.length > 0 ? recent : await inOrder(repository.changes(name, snapshots.at(-2)?.index));
  return { name, info, snapshots, changes };
}

async function inOrder(files: AsyncIterable<StoredChanges>): Promise<StoredChanges[]> {
  const all: StoredChanges[] = [];
  for await (const file of files) all.push(file);
  return all.sort((a, b) => a.first - b.first || b.index - a.index);
}

/** The change file that reaches furthest. */
export function headOf({ changes }: Chain): StoredChanges | undefined {
  return changes.reduce<StoredChanges | undefined>(
    (head, file) => (head && head.index >= file.index ? head : file),
    undefined,
  );
}

export function runFrom(snapshot: StoredFile, chain: Chain): Run {
  const changes: StoredChanges[] = [];
  let end: Mark = snapshot;
  for (const file of chain.changes) {
    if (file.index <= end.index) continue;
    if (file.first > end.index + 1)
      return { snapshot, changes, end, gap: { first: end.index + 1, last: file.first - 1, before: file.path } };
    changes.push(file);
    end = { index: file.index, revision: Math.max(end.revision, file.revision), timeMs: file.timeMs };
  }
  return { snapshot, changes, end, gap: undefined };
}

/** The parts of a chain that can be restored, oldest first. There is more than one only if files are missing. */
export function runsOf(chain: Chain): Run[] {
  const runs: Run[] = [];
  for (const snapshot of chain.snapshots)
    if (snapshot.index > (runs.at(-1)?.end.index ?? -1)) runs.push(runFrom(snapshot, chain));
  return runs;
}

export const gapText = ({ first, last, before }: Gap): string =>
  `a file is missing before ${before}: none has the log entries ${first} to ${last}`;

/** Groups chains that follow each other. Each group is the history of one cluster, oldest first. */
export function historiesOf<Linked extends Pick<Chain, 'name' | 'info'>>(chains: readonly Linked[]): Linked[][] {
  const byName = new Map(chains.map((chain) => [chain.name, chain]));
  const ancestry = (chain: Linked): Linked[] => {
    const line = [chain];
    for (
      let at = byName.get(chain.info?.follows ?? '');
      at && !line.includes(at);
      at = byName.get(at.info?.follows ?? '')
    )
      line.unshift(at);
    return line;
  };
  const histories = new Map<string, Linked[]>();
  // The links decide the order, because the clocks of members may differ.
  for (const line of chains.map(ancestry).sort((a, b) => a.length - b.length)) {
    const [root, chain] = [line[0], line.at(-1)];
    if (root && chain) histories.set(root.name, [...(histories.get(root.name) ?? []), chain]);
  }
  return [...histories.values()];
}
