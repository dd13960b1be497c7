/**
 * Decides whether this member makes the backup, and drives the work if it does.
 *
 *     standby --nobody works, and those with lower ids had their turn--> active
 *     active  --a failure, or a member with a lower id works too------> standby
 *
 * Members only ask each other, and write nothing to the cluster. Two of them may be active at once, for example across a
 * partition. That is harmless: both write the same committed entries, into files that are never changed.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { PeerStatus } from '../member/source.js';
import type { UploadParts } from './parts.js';
import { compareIds, type Rival, Rivals } from './peer-uploaders.js';
import { Status } from './status.js';
import { type Broken, beginChain, type Continuation, findChain, linkChains, type NoChain } from './takeover.js';
import { BrokenChain, Tenure, Upkeep } from './chain-maintenance.js';

/** The longest pause after failures, in polls. */
const backoffMax = 4;
/** Polls that a member waits for one whose log reaches back further, before it gives up a chain. */
const deferredPolls = 15;
/** A member that begins a chain keeps its claim this much longer, so that a slow store does not get two chains. */
const beginningMs = 30_000;

export class Coordinator {
  readonly #parts: UploadParts;
  readonly #status: Status;
  readonly #rivals: Rivals;
  readonly #upkeep: Upkeep;
  readonly #pollMs: number;
  #isFinishing = false;
  /** Ends the pause after the current step. */
  #waking = new AbortController();
  #tenure: Tenure | undefined;
  #broken: Broken | undefined;
  /** Polls since another member was last seen working. */
  #vacantPolls = 0;
  #hasDeferred = false;
  #isPrepared = false;
  #failures = 0;

  constructor(parts: UploadParts) {
    this.#parts = parts;
    this.#status = new Status(parts.reporter, parts.repository.store.name, parts.settings.chain);
    this.#rivals = new Rivals(parts);
    this.#upkeep = new Upkeep(parts, this.#status);
    this.#pollMs = Math.min(parts.settings.schedule.intervalMs, 1000);
  }

  /** Resolves after `finish`, when the last changes are saved or cannot be. */
  async run(): Promise<void> {
    while (!this.#isFinishing) {
      this.#waking = new AbortController();
      const { signal } = this.#waking;
      const beganMs = performance.now();
      await this.step();
      await sleep(Math.max(0, beganMs + this.#pauseMs - performance.now()), undefined, { signal }).catch(() => {});
    }
    await Promise.all([this.step(), this.#upkeep.stop()]);
  }

  finish(): void {
    this.#isFinishing = true;
    this.#waking.abort();
  }

  /** Saves the changes now, instead of at the end of the interval. */
  hurry(): void {
    this.#waking.abort();
  }

  /** One poll of a standby, or one round of saving. */
  async step(): Promise<void> {
    try {
      if (this.#tenure === undefined) await this.#standBy();
      if (this.#tenure !== undefined) await this.#work(this.#tenure);
    } catch (cause) {
      if (cause instanceof BrokenChain) this.#broken = cause;
      this.#failures++;
      this.#standDown();
      this.#status.failed('changes', cause);
    }
  }

  get #pauseMs(): number {
    if (this.#tenure?.hasSnapshot === true && this.#status.now.savedMs > 0)
      return this.#parts.settings.schedule.intervalMs;
    return this.#pollMs * Math.max(1, Math.min(this.#failures, backoffMax));
  }

  async #standBy(): Promise<void> {
    const { member, repository, settings } = this.#parts;
    const peers = await member.peers();
    if (!this.#isPrepared) {
      this.#isPrepared = true;
      repository.store.prepare(peers.some(({ chain }) => chain !== ''));
    }
    const rival = await this.#rivals.among(peers, this.#status.now.chain);
    if (rival !== undefined) return this.#follow(rival);
    const rank = peers.filter(({ id }) => compareIds(id, settings.memberId) < 0).length;
    if (this.#vacantPolls++ < rank && !this.#isFinishing) return;
    this.#status.update({ workedMs: Date.now() });
    const known = [this.#status.now.chain, ...peers.map(({ chain }) => chain)];
    const found = await findChain(this.#parts, known, this.#broken);
    const taken = 'writer' in found ? found : await this.#begin(found, peers);
    if (taken === undefined) return this.#standDown();
    this.#tenure = new Tenure(taken);
    this.#status.update({ chain: taken.chain.name });
  }

  /** Returns undefined if another member should go first. */
  async #begin(why: NoChain, peers: readonly PeerStatus[]): Promise<Continuation | undefined> {
    const { member, reporter } = this.#parts;
    if (this.#isFinishing) return undefined;
    if (why.lacksLog && peers.length > 0 && !this.#hasDeferred) {
      this.#hasDeferred = true;
      this.#vacantPolls = -deferredPolls;
      return undefined;
    }
    // Each member claims the work before it asks. So of two that get here together, at least one sees the other.
    this.#status.update({ workedMs: Date.now() + beginningMs });
    if ((await this.#rivals.among(await member.peers(), this.#status.now.chain)) !== undefined) {
      this.#vacantPolls = 0;
      return undefined;
    }
    const begun = await beginChain(this.#parts, why);
    const chain = begun.chain.name;
    if (why.previous === '') reporter.log('info', 'began a backup chain', { chain });
    else {
      const fields = { chain, previous: why.previous, reason: why.reason };
      reporter.log('warn', 'began a new backup chain, because the previous one cannot be continued', fields);
    }
    return begun;
  }

  async #work(tenure: Tenure): Promise<void> {
    const { member, reporter, repository, settings } = this.#parts;
    const { writer } = tenure;
    const status = this.#status;
    if (tenure.failure !== undefined) throw tenure.failure;
    this.#upkeep.poll(tenure);
    const progress = () => status.update({ savedIndex: writer.head.index, workedMs: Date.now() });
    const savedMs = await writer.save(progress);
    if (!status.now.isActive)
      reporter.log('info', 'this member makes the backup', { place: repository.store.name, chain: writer.chain });
    status.succeeded('changes');
    status.update({ isActive: true, ...(tenure.hasSnapshot && savedMs > 0 && { savedMs }) });
    progress();
    this.#failures = 0;
    this.#hasDeferred = false;
    if (this.#isFinishing || this.#upkeep.isTakingSnapshot) return;
    const rival = await this.#rivals.among(await member.peers(), writer.chain);
    if (rival?.isShared !== true || compareIds(rival.peer.id, settings.memberId) > 0) {
      tenure.settle();
      return this.#upkeep.poll(tenure);
    }
    reporter.log('info', 'left the backup to another member', { 'remote-member-id': rival.peer.id });
    this.#standDown();
    await this.#follow(rival);
  }

  async #follow({ peer, isShared }: Rival): Promise<void> {
    this.#vacantPolls = 0;
    if (!isShared) return;
    const { chain, savedIndex, savedMs, verifiedMs } = peer;
    const known = this.#status.now.chain;
    if (known !== '' && known !== chain) await linkChains(this.#parts.repository, known, chain);
    // A member that only tries to take over is no sign that the store works.
    if (savedMs > this.#status.now.savedMs) {
      this.#status.handedOver();
      this.#failures = 0;
      this.#hasDeferred = false;
    }
    this.#status.update({ chain, savedIndex, savedMs: Math.max(savedMs, this.#status.now.savedMs), verifiedMs });
  }

  #standDown(): void {
    if (this.#tenure !== undefined) this.#tenure.isOver = true;
    this.#tenure = undefined;
    this.#status.update({ isActive: false, workedMs: 0 });
  }
}
