/**
 * Finds the chain that this member can continue, or begins one.
 *
 * The cluster ID does not prove which cluster a chain belongs to. It is derived from the peer URLs, so a cluster that
 * was set up again has the same one, and so does the survivor of `--force-new-cluster`. A chain is ours if a running
 * member has written it, or if its anchor is in our log. Only then is it continued, or named as the predecessor that
 * retention may delete.
 */
import { type Chain, historiesOf, readChain } from '../chain.js';
import { BackupError } from '../errors.js';
import { type Anchor, type ChangeSpan, chainName, clusterOf, encryptedSuffix, noAnchor } from '../format/names.js';
import type { Position } from '../member/source.js';
import { backupFormat, type NamedChain, type Repository } from '../repository.js';
import type { BrokenChain, NoChain } from '../uploader/protocol.js';
import { ChangeWriter } from './change-writer.js';
import { anchorAfter } from './log-reader.js';
import type { EntryReader, UploadParts } from './parts.js';
import { lineageOf, Removal } from './retention.js';
import { LogGap } from './segment-records.js';

export interface Continuation {
  readonly writer: ChangeWriter;
  readonly hasSnapshot: boolean;
}

const confirmMs = 5000;
const readBytes = 4 << 20;

/**
 * Finds a chain to continue. `known` lists the chains that this cluster's members have written, starting with this
 * member's.
 */
export async function findChain(
  parts: UploadParts,
  known: readonly string[],
  broken: BrokenChain | undefined,
): Promise<Continuation | NoChain> {
  const { ours, others } = await newestChains(parts, known);
  let first: NoChain | undefined;
  for (const name of ours === undefined ? others : [ours]) {
    const found =
      name === broken?.chain
        ? { previous: name, isOurs: true, reason: broken.reason, lacksLog: false }
        : await tryToContinue(parts, await readChain(parts.repository, name), name === ours);
    if ('writer' in found || found.isOurs) return found;
    first ??= found;
  }
  const [own = ''] = known;
  if (own === '') return first ?? { previous: '', isOurs: false, reason: '', lacksLog: false };
  return { previous: own, isOurs: false, reason: 'its files are gone', lacksLog: false };
}

/** The last chain of each history with this cluster's ID, newest first. */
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
  const { head } = chain;
  if (head === undefined) return refusal(chain.unreadable ?? 'it has no change files');
  // The files were listed before the position was confirmed, so this cluster's files cannot be ahead of it.
  const position = await parts.member.position(confirmMs);
  if (position.index < head.index && position.confirmedMs === 0) throw noLeader();
  if (position.index < head.index) return refusal(otherHistory, false);
  let isOurs = isKnown;
  try {
    if (!isKnown && head.anchor.index === 0)
      return refusal('it contains no request that ties it to this cluster', false, true);
    if (!isKnown && !hasAnchor(parts, position, head)) return refusal(otherHistory, false);
    isOurs = true;
    if (position.index > head.index) parts.readLog(head.index).read(position, head.index + 1, 1);
  } catch (cause) {
    if (cause instanceof LogGap) return refusal(cause.message, isOurs, true);
    throw cause;
  }
  const unfit = whyUnfit(parts, chain);
  if (unfit !== undefined) return refusal(unfit, true);
  return {
    hasSnapshot: chain.tail !== undefined,
    writer: new ChangeWriter(parts, chain, head, chain.coverage ?? []),
  };
}

const otherHistory = 'it belongs to another cluster with the same id, or predates a loss of data in this one';
const noLeader = () => new BackupError('no leader has confirmed that this member is up to date');

function whyUnfit({ repository }: UploadParts, { info, isCoverageUnread }: Chain): string | undefined {
  if (info === undefined) return 'its chain.json is missing or damaged';
  if (info.format !== backupFormat) return `it has backup format ${info.format}`;
  if (isCoverageUnread) return 'its newest files cannot be read';
  return info.keyId === (repository.key?.id ?? '') ? undefined : 'the encryption key has changed';
}

function hasAnchor(parts: UploadParts, position: Position, { anchor, index }: ChangeSpan): boolean {
  const found = readAnchor(parts.readLog(anchor.index - 1), position, index);
  return found.index === anchor.index && found.id === anchor.id;
}

function readAnchor(reader: EntryReader, position: Position, lastIndex: number): Anchor {
  let anchor = noAnchor;
  while (reader.index < lastIndex) anchor = anchorAfter(anchor, reader.read(position, lastIndex, readBytes));
  return anchor;
}

/** Begins a chain at the member's position, with a change file that has no entries. The snapshot comes later. */
export async function beginChain(parts: UploadParts, { previous, isOurs, reason }: NoChain): Promise<Continuation> {
  const { member, repository, settings } = parts;
  const position = await member.position(confirmMs);
  if (position.confirmedMs === 0) throw noLeader();
  const { index, revision, timeMs } = position;
  const name = chainName(timeMs, settings.clusterId, parts.chainSuffix());
  const head = { first: index + 1, index, revision, timeMs, anchor: recentAnchor(parts, position), sequence: 0 };
  try {
    const info = await repository.beginChain(name, {
      follows: isOurs ? previous : '',
      reason: previous && `${previous}: ${reason}`,
    });
    await repository.putChanges(name, head, { settings: settings.apply, entries: [], marks: [] }, []);
    return { hasSnapshot: false, writer: new ChangeWriter(parts, { name, info }, head, []) };
  } catch (cause) {
    // Clean up, or every attempt on a full disk would leave folders behind.
    await new Removal(repository).chain({ name, info: undefined }).catch(() => {});
    throw cause;
  }
}

/**
 * The ID of the key with which the backup has been encrypted so far, or empty. A cluster without a chain may have been
 * restored from any other in the location.
 */
export async function keyIdBefore(
  { repository }: Pick<UploadParts, 'repository'>,
  { previous, isOurs }: NoChain,
): Promise<string> {
  const own = previous === '' ? undefined : await keyIdOf(repository, previous);
  if (own !== undefined && (own !== '' || isOurs)) return own;
  const chains: NamedChain[] = [];
  for (const name of await repository.chainNames()) chains.push({ name, info: await repository.info(name) });
  for (const { name } of historiesOf(chains).flatMap((history) => history.slice(-1))) {
    const keyId = await keyIdOf(repository, name);
    if (keyId) return keyId;
  }
  return '';
}

/** The ID of a chain's encryption key. Undefined if the chain has no files. */
async function keyIdOf(repository: Repository, name: string): Promise<string | undefined> {
  const info = await repository.info(name);
  if (info !== undefined) return info.keyId;
  const { head, snapshots } = await readChain(repository, name);
  const file = head ?? snapshots[0];
  return file && (file.path.endsWith(encryptedSuffix) ? 'unknown' : '');
}

/**
 * Records that `current` has taken the place of `abandoned`, unless that is known already. Two members may each have begun
 * a chain. Without a link, these would look like the backups of two clusters, and retention would keep both.
 */
export async function linkChains(repository: Repository, abandoned: string, current: string): Promise<void> {
  const [before, info] = [await repository.info(abandoned), await repository.info(current)];
  if (before === undefined || info?.format !== backupFormat || !['', before.follows].includes(info.follows)) return;
  if ((await lineageOf(repository, abandoned)).some(({ name }) => name === current)) return;
  const reason = info.reason || `${abandoned}: another member began a chain at the same time`;
  await repository.putInfo(current, { ...info, follows: abandoned, reason });
}

/** Finds an anchor among the recent entries. There may be none if the member has just received a snapshot. */
function recentAnchor(parts: UploadParts, position: Position): Anchor {
  for (const count of [32, 4, 1]) {
    try {
      return readAnchor(parts.readLog(Math.max(0, position.index - count)), position, position.index);
    } catch (cause) {
      if (!(cause instanceof LogGap)) throw cause;
    }
  }
  return noAnchor;
}
