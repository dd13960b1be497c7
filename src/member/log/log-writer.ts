/**
 * Writes raft's entries to this member's log, and delivers raft's responses once the writes are durable.
 *
 *     raft's append message -> [held while a snapshot is recorded] -> `World.persist` -> `persisted` -> its responses
 *
 * A response goes to raft itself or to another member. It is delivered when everything written before it is durable. A
 * new commit index alone causes no write, because a restarted member can learn it again. It is written with the next
 * batch, or by itself once the log is idle, because `--force-new-cluster` drops the entries after it.
 *
 * Until raft knows that its log is stored, it asks for a confirmation in every message, even without new entries. Only
 * the first of several equal confirmations is delivered.
 *
 * A snapshot from the leader is acknowledged once the log has recorded it, because a start installs it from there.
 * Installing can take minutes. Entries and votes are stored and acknowledged meanwhile. Only raft's own confirmations
 * wait for the end. Until then it applies nothing and does not campaign, and keeps new entries in memory.
 */
import { check } from '../../base/check.js';
import { noMember } from '../../base/ids.js';
import type { MemoryStorage } from '../../raft/memory-storage.js';
import { type HardState, type Message, messageType, type Snapshot } from '../../wire/raftpb/types.js';
import type { WalBatch, World } from '../ports/world.js';

const slowDiskBytesPerMs = 4000;

export interface LogWriterDeps {
  readonly world: Pick<World, 'persist' | 'saveSnapshot' | 'nowMs'>;
  readonly storage: MemoryStorage;
  readonly hasPeers: () => boolean;
  /**
   * Called when a hard state is durable, before any response that depends on it is delivered. The disk has just
   * completed a write, so this is the safest moment for one that blocks.
   */
  readonly stored: (hardState: HardState) => void;
  /** Receives each response as soon as it may be delivered. */
  readonly deliver: (response: Message) => void;
  /** Replaces this member's state with that of a snapshot from the leader. The log already begins at that snapshot. */
  readonly install: (snapshot: Snapshot, listener: InstallListener) => void;
}

export interface InstallListener {
  /** Nothing uses the entries before the snapshot any more. */
  started(): void;
  installed(): void;
}

/** A batch that is being written, and what must happen when it is durable. */
interface PendingWrite {
  readonly batch: WalBatch;
  readonly sinceMs: number;
  responses: readonly Message[];
  /** A snapshot from the leader, whose state is installed next. */
  readonly received: Snapshot | undefined;
  readonly durable: (() => void) | undefined;
}

export class LogWriter {
  readonly #deps: LogWriterDeps;
  /** Oldest first. */
  readonly #pendingWrites: PendingWrite[] = [];
  #unwrittenHardState: HardState | undefined;
  /** Append messages queued until the WAL has recorded a received snapshot. Undefined if none is pending. */
  #heldMessages: Message[] | undefined;
  /** Raft's confirmations that wait for the end of an installation. Undefined if none is running. */
  #deferredConfirmations: Message[] | undefined;
  /** Index of the newest snapshot from a leader that was given to the log. */
  #receivedIndex = 0;
  /** The last confirmation to raft that its log is stored. */
  #lastConfirmation: Message | undefined;
  /** No batch was started since the last tick. */
  #isIdle = false;
  /** The commit index and the term that a restart would find. */
  storedCommit: number;
  storedTerm: number;

  constructor(deps: LogWriterDeps) {
    this.#deps = deps;
    const { hardState } = deps.storage;
    this.storedCommit = hardState?.commit ?? 0;
    this.storedTerm = hardState?.term ?? 0;
  }

  /** When the oldest pending write started, plus an allowance for its size. `Infinity` if there is none. */
  get pendingSinceMs(): number {
    const [oldest] = this.#pendingWrites;
    if (oldest === undefined) return Number.POSITIVE_INFINITY;
    const bytes = oldest.batch.entries.reduce((sum, { data }) => sum + (data?.length ?? 0), 0);
    return oldest.sinceMs + Math.floor(bytes / slowDiskBytesPerMs);
  }

  /** Whether a snapshot from the leader is being recorded or installed. */
  get isReceiving(): boolean {
    return this.isHolding || this.#deferredConfirmations !== undefined;
  }

  /** Whether all responses are held until the log has recorded a snapshot. */
  get isHolding(): boolean {
    return this.#heldMessages !== undefined;
  }

  /** Carries out one of raft's append messages. */
  write(message: Message): void {
    if (this.#heldMessages !== undefined) this.#heldMessages.push(message);
    else if (message.snapshot === undefined) this.#append(message);
    else if (this.#deferredConfirmations === undefined) this.#persistReceivedSnapshot(message, message.snapshot);
    else this.#heldMessages = [message];
  }

  /** Records a local snapshot's position, in order with the other writes. Calls `durable` when it is on disk. */
  recordSnapshot(snapshot: Snapshot, durable: () => void): void {
    // The log already begins at a newer snapshot. If an older one were recorded after it, the next start would read the
    // log from the older one, and find a gap.
    if (snapshot.metadata.index < this.#receivedIndex) return durable();
    // Include the hard state, because recovery ignores a snapshot beyond the stored commit index.
    const hardState = this.takeUnwrittenHardState();
    // `hasPeers` is listed so that all batches have one shape. V8 would otherwise deoptimize the code of every write.
    const batch = { entries: [], hardState, snapshot, mustSync: true, hasPeers: undefined };
    this.#persist({ batch, responses: [], received: undefined, durable });
  }

  /** Writes the commit index now, unless a batch already has it. */
  storeCommit(): void {
    const hardState = this.takeUnwrittenHardState();
    if (hardState === undefined) return;
    const batch = { entries: [], hardState, snapshot: undefined, mustSync: true, hasPeers: this.#deps.hasPeers() };
    this.#persist({ batch, responses: [], received: undefined, durable: undefined });
  }

  /** Flushes the commit index after an idle tick. A sole voter skips this: all its entries count as committed. */
  tick(): void {
    const isLogIdle = this.#isIdle && this.#pendingWrites.length === 0;
    if (isLogIdle && this.#deps.hasPeers()) this.storeCommit();
    this.#isIdle = true;
  }

  #persist({ batch, responses, received, durable }: Omit<PendingWrite, 'sinceMs'>): void {
    const { world } = this.#deps;
    this.#isIdle = false;
    this.#pendingWrites.push({ batch, sinceMs: world.nowMs(), responses, received, durable });
    world.persist(batch);
  }

  /** Called when the oldest batch given to `World.persist` is durable. */
  persisted(): void {
    const write = this.#pendingWrites.shift();
    check(write !== undefined, 'the log confirms only batches that it was given');
    const { hardState } = write.batch;
    if (hardState !== undefined) {
      this.storedCommit = hardState.commit;
      this.storedTerm = hardState.term;
      this.#deps.stored(hardState);
    }
    if (write.received === undefined) this.#complete(write);
    else this.#install(write, write.received);
  }

  /** Takes the newest hard state if only its commit index is still unwritten. Also used to flush it at shutdown. */
  takeUnwrittenHardState(): HardState | undefined {
    const state = this.#unwrittenHardState;
    this.#unwrittenHardState = undefined;
    return state;
  }

  #append(message: Message): void {
    const { entries, term, vote, commit } = message;
    const { storage } = this.#deps;
    const hardState = term === 0 && commit === 0 ? this.#unwrittenHardState : { term, vote, commit };
    const before = storage.hardState;
    const mustSync = entries.length > 0 || (term !== 0 && (before?.term !== term || before.vote !== vote));
    if (hardState !== undefined) this.#setHardState(hardState);
    if (!mustSync) {
      this.#unwrittenHardState = hardState;
      this.#respondInOrder(message.responses);
      return;
    }
    this.#unwrittenHardState = undefined;
    const batch = { entries, hardState, snapshot: undefined, mustSync, hasPeers: this.#deps.hasPeers() };
    this.#persist({ batch, responses: message.responses, received: undefined, durable: undefined });
  }

  #setHardState(hardState: HardState): void {
    const { storage } = this.#deps;
    const before = storage.hardState;
    check(
      before === undefined || isSafeSuccessor(before, hardState),
      'terms, votes and the commit index are never taken back',
    );
    storage.setHardState(hardState);
  }

  /** Responses without a write of their own wait for earlier writes, because they may refer to those entries. */
  #respondInOrder(responses: readonly Message[]): void {
    const last = this.#pendingWrites.at(-1);
    if (last === undefined) return this.#deliver(responses);
    // While the disk stalls, each heartbeat repeats the same responses.
    const fresh = responses.filter((response) => !last.responses.some((other) => isSameResponse(response, other)));
    if (fresh.length > 0) last.responses = [...last.responses, ...fresh];
  }

  #complete({ batch: { entries }, responses, durable }: PendingWrite): void {
    if (entries.length > 0) this.#deps.storage.append(entries);
    this.#deliver(responses);
    durable?.();
  }

  #deliver(responses: readonly Message[]): void {
    for (const response of responses) {
      if (response.type === messageType.storageAppendResp) {
        if (this.#isRepeated(response)) continue;
        this.#lastConfirmation = response;
        this.#deferredConfirmations?.push(response);
        if (this.#deferredConfirmations !== undefined) continue;
      }
      this.#deps.deliver(response);
    }
  }

  /** A repeated confirmation has no effect, because an entry truncated in a term never returns in that term. */
  #isRepeated({ term, index, logTerm, snapshot }: Message): boolean {
    const last = this.#lastConfirmation;
    return snapshot === undefined && last?.index === index && last.term === term && last.logTerm === logTerm;
  }

  /**
   * Persists the snapshot file, then its WAL record, then the hard state. Each depends on the one before, so a crash at
   * any point is recoverable.
   */
  #persistReceivedSnapshot(message: Message, snapshot: Snapshot): void {
    const { world } = this.#deps;
    const { entries, responses, term, vote, commit } = message;
    this.#heldMessages = [];
    const hardState = { term, vote, commit };
    check(commit >= snapshot.metadata.index, 'a snapshot contains only committed entries');
    this.#setHardState(hardState);
    this.#unwrittenHardState = undefined;
    world.saveSnapshot(snapshot, () => {
      this.#receivedIndex = snapshot.metadata.index;
      const batch = { entries, hardState, snapshot, mustSync: true, hasPeers: undefined };
      this.#persist({ batch, responses, received: snapshot, durable: undefined });
    });
  }

  #install(write: PendingWrite, snapshot: Snapshot): void {
    const confirmations: Message[] = [];
    this.#deps.install(snapshot, {
      started: () => {
        this.#deferredConfirmations = confirmations;
        this.#deps.storage.applySnapshot(snapshot);
        this.#complete(write);
        this.#writeHeld();
      },
      installed: () => {
        this.#deferredConfirmations = undefined;
        for (const confirmation of confirmations) this.#deps.deliver(confirmation);
        this.#writeHeld();
      },
    });
  }

  #writeHeld(): void {
    const held = this.#heldMessages ?? [];
    this.#heldMessages = undefined;
    for (const message of held) this.write(message);
  }
}

const isSameResponse = (a: Message, b: Message): boolean =>
  a.index === b.index &&
  a.type === b.type &&
  a.to === b.to &&
  a.term === b.term &&
  a.logTerm === b.logTerm &&
  a.reject === b.reject &&
  a.snapshot === b.snapshot;

const isVoteRequest = ({ type }: Message): boolean => type === messageType.vote || type === messageType.preVote;

/**
 * Delays a candidate's vote requests until its term is durable. Otherwise the others could elect it in a term that it
 * has not stored. After a crash it could then lead that term again, with different entries.
 */
export function deferVoteRequests(messages: readonly Message[]): readonly Message[] {
  if (!messages.some(isVoteRequest)) return messages;
  const append = messages.find(({ type }) => type === messageType.storageAppend);
  check(append !== undefined, "a candidate's own vote waits for its log");
  append.responses = [...messages.filter(isVoteRequest), ...append.responses];
  return messages.filter((message) => !isVoteRequest(message));
}

/** Raft is safe only if no node ever votes twice in a term, or forgets a term or a commit index. */
function isSafeSuccessor(before: HardState, { term, vote, commit }: HardState): boolean {
  if (term < before.term || commit < before.commit) return false;
  return term > before.term || before.vote === noMember || vote === before.vote;
}
