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
import { BrokenChain, ChainMaintenance, UploadSession } from './chain-maintenance.js';
import type { UploadParts } from './parts.js';
import { compareIds, type PeerUploader, PeerUploaders } from './peer-uploaders.js';
import { Status } from './status.js';
import { type Broken, beginChain, type Continuation, findChain, linkChains, type NoChain } from './takeover.js';

/** The longest pause after failures, in polls. */
const backoffMax = 4;
/** Polls that a member waits for one whose log reaches back further, before it gives up a chain. */
const deferredPolls = 15;
/** A member that begins a chain keeps its claim this much longer, so that a slow store does not get two chains. */
const beginningMs = 30_000;

export class Coordinator {
  readonly #parts: UploadParts;
  readonly #status: Status;
  readonly #peerUploaders: PeerUploaders;
  readonly #maintenance: ChainMaintenance;
  readonly #pollMs: number;
  #isFinishing = false;
  /** Ends the pause after the current step. */
  #waking = new AbortController();
  #session: UploadSession | undefined;
  #broken: Broken | undefined;
  /** Polls since another member was last seen working. */
  #vacantPolls = 0;
  #hasDeferred = false;
  #isPrepared = false;
  #failures = 0;

  constructor(parts: UploadParts) {
    this.#parts = parts;
    this.#status = new Status(parts.reporter, parts.repository.store.name, parts.settings.chain);
    this.#peerUploaders = new PeerUploaders(parts);
    this.#maintenance = new ChainMaintenance(parts, this.#status);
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
    await Promise.all([this.step(), this.#maintenance.stop()]);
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
      if (this.#session === undefined) await this.#standBy();
      if (this.#session !== undefined) await this.#work(this.#session);
    } catch (cause) {
      if (cause instanceof BrokenChain) this.#broken = cause;
      this.#failures++;
      this.#standDown();
      this.#status.failed('changes', cause);
    }
  }

  get #pauseMs(): number {
    if (this.#session?.hasSnapshot === true && this.#status.now.savedMs > 0)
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
    const uploader = await this.#peerUploaders.among(peers, this.#status.now.chain);
    if (uploader !== undefined) return this.#follow(uploader);
    const rank = peers.filter(({ id }) => compareIds(id, settings.memberId) < 0).length;
    if (this.#vacantPolls++ < rank && !this.#isFinishing) return;
    this.#status.update({ workedMs: Date.now() });
    const known = [this.#status.now.chain, ...peers.map(({ chain }) => chain)];
    const found = await findChain(this.#parts, known, this.#broken);
    const taken = 'writer' in found ? found : await this.#begin(found, peers);
    if (taken === undefined) return this.#standDown();
    this.#session = new UploadSession(taken);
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
    if ((await this.#peerUploaders.among(await member.peers(), this.#status.now.chain)) !== undefined) {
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

  async #work(session: UploadSession): Promise<void> {
    const { member, reporter, repository, settings } = this.#parts;
    const { writer } = session;
    const status = this.#status;
    if (session.failure !== undefined) throw session.failure;
    this.#maintenance.poll(session);
    const progress = () => status.update({ savedIndex: writer.head.index, workedMs: Date.now() });
    const savedMs = await writer.save(progress);
    if (!status.now.isActive)
      reporter.log('info', 'this member makes the backup', { place: repository.store.name, chain: writer.chain });
    status.succeeded('changes');
    status.update({ isActive: true, ...(session.hasSnapshot && savedMs > 0 && { savedMs }) });
    progress();
    this.#failures = 0;
    this.#hasDeferred = false;
    if (this.#isFinishing || this.#maintenance.isTakingSnapshot) return;
    const uploader = await this.#peerUploaders.among(await member.peers(), writer.chain);
    if (uploader?.isShared !== true || compareIds(uploader.peer.id, settings.memberId) > 0) {
      session.settle();
      return this.#maintenance.poll(session);
    }
    reporter.log('info', 'left the backup to another member', { 'remote-member-id': uploader.peer.id });
    this.#standDown();
    await this.#follow(uploader);
  }

  async #follow({ peer, isShared }: PeerUploader): Promise<void> {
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
    if (this.#session !== undefined) this.#session.isOver = true;
    this.#session = undefined;
    this.#status.update({ isActive: false, workedMs: 0 });
  }
}
