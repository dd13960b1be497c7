/** Executes the uploader's actions against the store and the member. It uses no clocks or timers. */

import { check } from '../../base/check.js';
import { errorText } from '../../base/error-text.js';
import type { BackupContents } from '../../base/metrics/backup-counters.js';
import { type Chain, hasForked, readChain } from '../chain.js';
import { BackupError, catchDamage, Fork } from '../errors.js';
import type { ChangeSpan, HistoryPoint } from '../format/names.js';
import { timesOf } from '../inventory.js';
import type { NamedChain } from '../repository.js';
import { checkFork } from '../restore/file-set.js';
import type { ForkDamage, MatchingPairs } from '../restore/forks.js';
import type {
  Action,
  Failed,
  Inspection,
  MaintenanceOperation,
  MaintenanceResult,
  UploaderEvent,
  UploadOperation,
  UploadResult,
} from '../uploader/protocol.js';
import { compareWithLog } from './ancestry.js';
import type { ChangeWriter } from './change-writer.js';
import type { UploadDeps } from './deps.js';
import { Retention, removeUnfinished } from './retention.js';
import { beginChain, type Continuation, chainsOfCluster, findChain, linkChains, previousKeyId } from './takeover.js';
import type { VerifyResult } from './verification.js';

const gapsShown = 10;

export class Operations {
  readonly #deps: UploadDeps;
  readonly #retention: Retention;
  /** The uploaders' chains that were found in this member's location. Other members may back up to another one. */
  readonly #chainsInLocation = new Set<string>();
  #writer: ChangeWriter | undefined;
  #isPrepared = false;
  /**
   * Overlapping change files that earlier inspections found to agree, so that they are not downloaded again. An
   * inspection compares only the files after the newest snapshot, so a new snapshot resets this.
   */
  #forkCheckCache: { readonly snapshot: string; readonly matchingPairs: MatchingPairs } | undefined;

  constructor(deps: UploadDeps) {
    this.#deps = deps;
    this.#retention = new Retention(deps.repository);
  }

  /** Performs an action, and resolves to its result event, even on failure. */
  async run(action: Extract<Action, { kind: 'upload' | 'maintain' }>): Promise<UploaderEvent> {
    const failed = (cause: unknown): Failed => ({ kind: 'failed', error: errorText(cause) });
    if (action.kind === 'upload')
      return { kind: 'uploaded', result: await this.#upload(action.operation).catch(failed) };
    return { kind: 'maintained', result: await this.#maintain(action.operation).catch(failed) };
  }

  async #upload(operation: UploadOperation): Promise<UploadResult> {
    const deps = this.#deps;
    switch (operation.kind) {
      case 'survey':
        return this.#survey(operation.chain);
      case 'link':
        await linkChains(deps.repository, operation, this.#writer);
        return { kind: 'linked' };
      case 'search': {
        const found = await findChain(deps, { ...operation, writer: this.#writer });
        return 'writer' in found
          ? this.#opened(found)
          : { kind: 'noChain', cause: found, end: found.end, keyId: await previousKeyId(deps, found) };
      }
      case 'begin':
        return this.#opened(await beginChain(deps, operation.cause));
      case 'save':
        check(this.#writer !== undefined, 'a chain is opened before it is written');
        return this.#writer.save(operation.evenIfIdle).catch((cause: unknown) => {
          if (cause instanceof Fork) return { kind: 'forked' };
          throw cause;
        });
    }
  }

  /**
   * Verifies a chain, without mistaking an outage of the store for damage.
   *
   * If the store stops serving reads during a verification, an intact file looks unreadable, and the uploader would
   * abandon a good chain. So the file counts as damaged only if the store serves a test file and still fails on this
   * one.
   */
  async #verify(chain: string, index: number): Promise<VerifyResult> {
    const { repository } = this.#deps;
    const result = await this.#deps.verify(chain, index);
    if (result.kind !== 'damaged' || result.unreadablePath === undefined) return result;
    await repository.checkReadAccess();
    try {
      for await (const _ of repository.store.get(result.unreadablePath));
      return { kind: 'failed', why: result.why };
    } catch (cause) {
      return { kind: 'damaged', why: catchDamage(cause).message };
    }
  }

  async #maintain(operation: MaintenanceOperation): Promise<MaintenanceResult> {
    const { member, repository } = this.#deps;
    switch (operation.kind) {
      case 'inspect':
        return { kind: 'inspected', ...(await this.#inspect(operation.chain)) };
      case 'prune':
        return { kind: 'pruned', files: await this.#retention.prune(operation.chain, operation) };
      case 'snapshot':
        return this.#snapshot(operation.chain, operation.nowMs);
      case 'fingerprint':
        return { kind: 'fingerprinted', live: await member.fingerprint() };
      case 'verify':
        return { kind: 'verified', result: await this.#verify(operation.chain, operation.index) };
      case 'markVerified':
        await repository.putVerified(operation.chain, operation.mark);
        return { kind: 'markedVerified' };
    }
  }

  /** Polls the other members, and checks whether one of them has begun a chain that replaces this member's. */
  async #survey(ownChain: string): Promise<UploadResult> {
    const { member, repository } = this.#deps;
    const survey = await member.survey();
    const others = survey.peers.filter(({ chain }) => chain !== '');
    if (!this.#isPrepared) {
      this.#isPrepared = true;
      repository.store.prepare(others.length > 0);
    }
    const chains = others.filter(({ isWorking }) => isWorking).map(({ chain }) => chain);
    for (const chain of chains) {
      const isKnownToExist = chain === ownChain || this.#chainsInLocation.has(chain);
      if (isKnownToExist || (await repository.hasInfo(chain))) this.#chainsInLocation.add(chain);
    }
    const chainsInLocation = chains.filter((chain) => this.#chainsInLocation.has(chain));
    const otherChains: NamedChain[] = [];
    if (ownChain === this.#writer?.chain)
      for (const name of chainsInLocation)
        if (name !== ownChain) otherChains.push({ name, info: await repository.info(name) });
    const isSuperseded = otherChains.some(({ info }) => info?.follows === ownChain) || hasForked(ownChain, otherChains);
    return { kind: 'surveyed', survey, chainsInLocation, isSuperseded };
  }

  #opened({ writer, end }: Continuation): UploadResult {
    this.#writer = writer;
    return { kind: 'opened', chain: writer.chain, index: writer.head.index, end };
  }

  /** Reads a chain from the store, to learn how far it can be restored and whether it has forked or been replaced. */
  async #inspect(name: string): Promise<Inspection> {
    const { member, repository } = this.#deps;
    const chain = await readChain(repository, name);
    if (this.#writer?.chain === name) {
      this.#writer.oldestIndex = chain.snapshots[0]?.index ?? 0;
      this.#writer.info = chain.info ?? this.#writer.info;
    }
    // `chain.json` is missing or damaged, so the chain will be abandoned. Rewrite the file all the same. It holds the
    // only link to the earlier chains, which would otherwise look like the backup of another cluster.
    if (chain.info === undefined && chain.head !== undefined) await this.#rewriteInfo(name);
    const others = await chainsOfCluster(this.#deps, [name, chain.info?.follows]);
    const isSuperseded = others.some(({ info }) => info?.follows === name);
    const { head } = chain;
    const hasUnknownHead = head !== undefined && !this.#writerKnows(name, head);
    const forkError = await this.#findForkError(chain);
    const isKnownFork = forkError !== undefined || hasForked(name, others);
    // A copy that continues the chain of an idle cluster overlaps none of our files. Only our log reveals that fork.
    const isForked = isKnownFork || (hasUnknownHead && (await compareWithLog(this.#deps, [head])) === 'diverged');
    // If overlapping files disagree, the chain is restorable up to their first difference. If the fork was found in
    // another way, we cannot tell where the copy's files begin, so we report no restorable point.
    const restorable = isForked ? forkError?.fork.before : chain.tail?.end;
    return {
      chain,
      isSuperseded,
      isForked,
      restorableMs: restorable?.timeMs ?? 0,
      verifiedMs: await repository.verifiedMs(name),
      contents: contentsOf(chain),
      inputs: await member.maintenanceInputs(),
    };
  }

  /** Whether this member writes the chain, and has recently uploaded or checked the file. */
  #writerKnows(chain: string, file: ChangeSpan): boolean {
    return this.#writer?.chain === chain && this.#writer.knows(file);
  }

  /** Returns the error if a fork would keep a restore from reaching the end of the chain. */
  async #findForkError(chain: Chain): Promise<ForkDamage | undefined> {
    const { tail } = chain;
    if (tail === undefined || tail.overlaps.length === 0) return undefined;
    if (this.#forkCheckCache?.snapshot !== tail.snapshot.path)
      this.#forkCheckCache = { snapshot: tail.snapshot.path, matchingPairs: new Set() };
    return checkFork(this.#deps.repository, chain, tail.end.index, this.#forkCheckCache.matchingPairs);
  }

  /** Rewrites `chain.json` if possible. Some stores forbid overwriting files. */
  async #rewriteInfo(chain: string): Promise<void> {
    const { repository } = this.#deps;
    const info = (await repository.info(chain)) ?? (this.#writer?.chain === chain ? this.#writer.info : undefined);
    if (info !== undefined) await repository.putInfo(chain, info).catch(() => {});
  }

  async #snapshot(chain: string, nowMs: number): Promise<MaintenanceResult> {
    const { member, repository } = this.#deps;
    async function* pieces() {
      for (let piece = await member.readSnapshot(); piece !== undefined; piece = await member.readSnapshot())
        if (piece.length > 0) yield piece;
    }
    // `chain.json` is as old as the chain, so a bucket's lifecycle rule that expires old objects would delete it while
    // the chain is in use. Rewrite it with each snapshot but the first.
    if (this.#writer?.oldestIndex !== 0) await this.#rewriteInfo(chain);
    await removeUnfinished(repository, chain, this.#writer?.head.index ?? 0, nowMs);
    try {
      const { sizeBytes, ...mark } = await member.openSnapshot();
      await this.#saveChanges(chain, mark.index);
      return {
        kind: 'snapshotSaved',
        file: await repository.putSnapshot(chain, mark, pieces(), sizeBytes),
        mark,
        sizeBytes,
      };
    } finally {
      await member.closeSnapshot();
    }
  }

  /**
   * Uploads the entries up to `index`, ahead of the snapshot at that index.
   *
   * A restore detects a fork by comparing change files, because a snapshot does not identify its history. If a copy of
   * the cluster stored a snapshot without the entries before it, a restore could start from the copy's data unnoticed.
   */
  async #saveChanges(chain: string, index: number): Promise<void> {
    const writer = this.#writer;
    if (writer?.chain !== chain) throw new BackupError(`this member no longer writes chain ${chain}`);
    while (writer.head.index < index) await writer.save(false);
  }
}

function contentsOf(chain: Chain): BackupContents | undefined {
  const [[oldest], tail] = [chain.snapshots, chain.tail];
  if (oldest === undefined || tail === undefined) return undefined;
  const { gaps } = timesOf(chain, [{ snapshot: oldest, end: tail.end, gap: undefined }], [chain]);
  const markOf = ({ index, revision, timeMs }: HistoryPoint) => ({ index, revision, timeMs });
  return {
    oldest: markOf(oldest),
    snapshot: markOf(tail.snapshot),
    gaps: gaps.slice(-gapsShown).map(({ fromMs, toMs }) => ({ fromMs, toMs })),
  };
}
