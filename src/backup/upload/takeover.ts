/**
 * Finds the chain that this member can continue, or begins one.
 *
 * The cluster id does not prove whose a chain is. It follows from the peer URLs, so a cluster that was set up again has
 * the same one, and so has the survivor of `--force-new-cluster`. A chain is ours if a running member has written it, or
 * if its anchor is in our log. Only then is it continued, or named as the predecessor that retention may delete.
 */
import { randomBytes } from 'node:crypto';
import { type Chain, headOf, historiesOf, readChainEnd } from '../chain.js';
import { BackupError } from '../errors.js';
import { type Anchor, type ChangeSpan, chainName, clusterOf, noAnchor } from '../format/names.js';
import type { Position } from '../member/source.js';
import { backupFormat, type Repository } from '../repository.js';
import { ChangeWriter } from './change-writer.js';
import { anchorAfter, LogReader } from './log-reader.js';
import type { UploadParts } from './parts.js';
import { lineageOf, removeChain } from './retention.js';
import { LogGap } from './segment-records.js';

export interface Broken {
  readonly chain: string;
  readonly reason: string;
}

export interface Continuation {
  readonly writer: ChangeWriter;
  readonly chain: Chain;
}

/** Why a new chain is needed. */
export interface NoChain {
  /** The chain that cannot be continued; empty if there is none. */
  readonly previous: string;
  readonly isOurs: boolean;
  readonly reason: string;
  /** Another member may still have the entries that this one lacks. */
  readonly lacksLog: boolean;
}

const confirmMs = 5000;
const readBytes = 4 << 20;

/** `known` has the chains that members of this cluster are known to have written, this member's first. */
export async function findChain(
  parts: UploadParts,
  known: readonly string[],
  broken: Broken | undefined,
): Promise<Continuation | NoChain> {
  const { ours, others } = await newestChains(parts, known);
  let first: NoChain | undefined;
  for (const name of ours === undefined ? others : [ours]) {
    const found =
      name === broken?.chain
        ? { previous: name, isOurs: true, reason: broken.reason, lacksLog: false }
        : await tryToContinue(parts, await readChainEnd(parts.repository, name), name === ours);
    if ('writer' in found || found.isOurs) return found;
    first ??= found;
  }
  const [own = ''] = known;
  if (own === '') return first ?? { previous: '', isOurs: false, reason: '', lacksLog: false };
  return { previous: own, isOurs: false, reason: 'its files are gone', lacksLog: false };
}

/** The last chain of each history with this cluster's id, newest first. */
async function newestChains({ repository, settings }: UploadParts, known: readonly string[]) {
  const chains: Pick<Chain, 'name' | 'info'>[] = [];
  for (const name of await repository.chainNames())
    if (clusterOf(name) === settings.clusterId) chains.push({ name, info: await repository.info(name) });
  const histories = historiesOf(chains);
  const ours = histories.findLast((history) => history.some(({ name }) => known.includes(name)));
  const others = histories.flatMap((history) => history.at(-1)?.name ?? []);
  return { ours: ours?.at(-1)?.name, others: others.sort().reverse() };
}

async function tryToContinue(parts: UploadParts, chain: Chain, isKnown: boolean): Promise<Continuation | NoChain> {
  const refusal = (reason: string, isOurs = isKnown, lacksLog = false) => ({
    previous: chain.name,
    isOurs,
    reason,
    lacksLog,
  });
  const head = headOf(chain);
  if (head === undefined) return refusal('it has no change files');
  // The files were listed before this. So a confirmed position is not behind them, if they are ours.
  const position = await parts.member.position(Number.POSITIVE_INFINITY, confirmMs);
  if (position.index < head.index && position.confirmedMs === 0) throw noLeader();
  if (position.index < head.index) return refusal(otherHistory, false);
  const { logFolder } = parts.settings;
  let isOurs = isKnown;
  try {
    if (!isKnown && head.anchor.index === 0)
      return refusal('it cannot be recognized as that of this cluster', false, true);
    if (!isKnown && !hasAnchor(logFolder, position, head)) return refusal(otherHistory, false);
    isOurs = true;
    if (position.index > head.index) new LogReader(logFolder, head.index).read(position, head.index + 1, 1);
  } catch (cause) {
    if (cause instanceof LogGap) return refusal(cause.message, isOurs, true);
    throw cause;
  }
  const unfit = whyUnfit(parts, chain);
  if (unfit !== undefined) return refusal(unfit, true);
  return { chain, writer: new ChangeWriter(parts, chain.name, head, new LogReader(logFolder, head.index)) };
}

const otherHistory = 'it is that of another cluster with the same id, or of this one before it lost data';
const noLeader = () => new BackupError('no leader confirms that this member is up to date');

function whyUnfit({ repository }: UploadParts, { info }: Chain): string | undefined {
  if (info === undefined) return 'its chain.json is missing or damaged';
  if (info.format !== backupFormat) return `it has backup format ${info.format}`;
  return info.keyId === (repository.key?.id ?? '') ? undefined : 'the encryption key has changed';
}

function hasAnchor(logFolder: string, position: Position, { anchor, index }: ChangeSpan): boolean {
  const found = readAnchor(new LogReader(logFolder, anchor.index - 1), position, index);
  return found.index === anchor.index && found.id === anchor.id;
}

function readAnchor(reader: LogReader, position: Position, lastIndex: number): Anchor {
  let anchor = noAnchor;
  while (reader.index < lastIndex) anchor = anchorAfter(anchor, reader.read(position, lastIndex, readBytes));
  return anchor;
}

/** Begins a chain at the member's position, with a change file that has no entries. The snapshot comes later. */
export async function beginChain(parts: UploadParts, { previous, isOurs, reason }: NoChain): Promise<Continuation> {
  const { member, repository, settings } = parts;
  const position = await member.position(Number.POSITIVE_INFINITY, confirmMs);
  if (position.confirmedMs === 0) throw noLeader();
  const { index, revision, timeMs } = position;
  const name = chainName(Date.now(), settings.clusterId, randomBytes(2).toString('hex'));
  const head = { first: index + 1, index, revision, timeMs, anchor: recentAnchor(settings.logFolder, position) };
  try {
    await repository.beginChain(name, {
      follows: isOurs ? previous : '',
      reason: previous && `${previous}: ${reason}`,
    });
    await repository.putChanges(name, head, { settings: settings.apply, entries: [], marks: [] });
  } catch (cause) {
    // On a full disk, each attempt would leave folders behind.
    await removeChain(repository, name).catch(() => {});
    throw cause;
  }
  const chain = { name, info: undefined, snapshots: [], changes: [] };
  return { chain, writer: new ChangeWriter(parts, name, head, new LogReader(settings.logFolder, index)) };
}

/**
 * Records that `current` has taken the place of `abandoned`, unless that is known already. Two members may each have begun
 * a chain. Without a link, these would look like the backups of two clusters, and retention would keep both.
 */
export async function linkChains(repository: Repository, abandoned: string, current: string): Promise<void> {
  const [before, info] = [await repository.info(abandoned), await repository.info(current)];
  if (before === undefined || info?.format !== backupFormat || !['', before.follows].includes(info.follows)) return;
  if ((await lineageOf(repository, abandoned)).includes(current)) return;
  const reason = info.reason || `${abandoned}: another member began a chain at the same time`;
  await repository.putInfo(current, { ...info, follows: abandoned, reason });
}

/** A member that has just received a snapshot has few entries to look at, or none. */
function recentAnchor(logFolder: string, position: Position): Anchor {
  for (const count of [32, 4, 1]) {
    try {
      return readAnchor(new LogReader(logFolder, Math.max(0, position.index - count)), position, position.index);
    } catch (cause) {
      if (!(cause instanceof LogGap)) throw cause;
    }
  }
  return noAnchor;
}
