/**
 * Validates, merges, counts and times the raft messages that this member exchanges with its peers.
 *
 *     raft -> add() -> Outbox -> flush() once per turn -> CommitNotices -> World.send, or a snapshot
 *     peer -> receive() -> raft
 */
import { utf8 } from '../../base/bytes.js';
import { idToHex, noMember } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import type { ServerCounters } from '../../base/metrics/counters.js';
import type { MembershipStore } from '../../cluster/store.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';
import type { MemberOptions } from '../config/options.js';
import type { World } from '../ports/world.js';
import type { OutgoingSnapshots } from '../snapshot/outgoing-snapshots.js';
import { AppendTimes } from './append-times.js';
import { CommitNotices } from './commit-notices.js';
import { HeartbeatTimes } from './heartbeat-times.js';
import { validateMessage } from './incoming.js';
import { Outbox } from './outbox.js';

/** The context of a `MsgTimeoutNow` that `move-leader` has caused. */
const moveLeaderContext = utf8('MoveLeader');

export type PeerOptions = Pick<MemberOptions, 'memberId' | 'heartbeatMs' | 'electionMs'>;

export interface PeerMessagesDeps {
  readonly world: World;
  readonly members: MembershipStore;
  readonly snapshotSends: OutgoingSnapshots;
  readonly log: Logger;
  readonly counters: ServerCounters;
}

export class PeerMessages {
  readonly appendTimes: AppendTimes;
  /** The target of the last transfer of leadership, if an operator asked for that. */
  manualTransferee = noMember;
  readonly #options: PeerOptions;
  readonly #deps: PeerMessagesDeps;
  /** Whether this member does not respond to appends for now, because of a snapshot. */
  readonly #ignoresAppends: () => boolean;
  readonly #heartbeats: HeartbeatTimes;
  readonly #notices = new CommitNotices(
    (message) => this.#send(message),
    () => this.#deps.world.nowMs(),
  );
  readonly #outbox = new Outbox((message) => this.#notices.add(message));
  #isStopped = false;
  #nextHeartbeatRespMs = 0;

  constructor(options: PeerOptions, deps: PeerMessagesDeps, ignoresAppends: () => boolean) {
    this.#options = options;
    this.#ignoresAppends = ignoresAppends;
    this.#deps = deps;
    this.#heartbeats = new HeartbeatTimes({
      heartbeatMs: options.heartbeatMs,
      log: deps.log,
      counters: deps.counters,
    });
    this.appendTimes = new AppendTimes(() => deps.world.nowMs());
  }

  /** Validates and records an incoming message. Logs the reason and returns false if raft must not get it. */
  receive(message: Message): boolean {
    const { memberId } = this.#options;
    const { members, log, counters } = this.#deps;
    const problem = validateMessage(message, memberId, members);
    if (problem !== undefined) {
      log.warn(problem, { 'local-member-id': idToHex(memberId), from: idToHex(message.from), to: idToHex(message.to) });
      return false;
    }
    this.#notices.received(message);
    if (message.type === messageType.app) counters.appendsReceived++;
    else if (message.type === messageType.appResp && !message.reject)
      this.appendTimes.acknowledged(message.from, message.index);
    return true;
  }

  /**
   * Whether an operator's `move-leader` may have caused a `MsgTimeoutNow`. etcd does not say, so for etcd we assume so.
   */
  mayBeManual({ from, context }: Message): boolean {
    return context?.length === moveLeaderContext.length || !this.#deps.world.peers.supports(from, 'chosen-leader');
  }

  /** Sends a message, at the latest when the turn ends. */
  add(message: Message): void {
    this.#outbox.add(message);
  }

  /** Sends the messages that were held back. */
  flush(): void {
    this.#outbox.flush();
    this.#notices.flushDue();
  }

  /** Sends all that is held back, including the commit notices that are not due yet. */
  flushAll(): void {
    this.#outbox.flush();
    this.#notices.flushAll();
  }

  /** When `flush` must be called even if nothing else happens, or `Infinity`. */
  get dueMs(): number {
    return this.#isStopped ? Number.POSITIVE_INFINITY : this.#notices.dueMs;
  }

  /** Called when the leader has changed. Messages of the previous one are no longer timed. */
  leaderChanged(): void {
    this.#notices.leaderChanged();
    this.#heartbeats.reset();
    this.appendTimes.reset();
  }

  /** Sends nothing from now on. */
  stop(): void {
    this.#isStopped = true;
  }

  #send(message: Message): void {
    const { world, members, snapshotSends, counters } = this.#deps;
    if (this.#isStopped || members.isRemoved(message.to)) return;
    if (message.type === messageType.snap) return snapshotSends.send(message);
    if (message.type === messageType.heartbeatResp && this.#ignoresAppends()) {
      // Throttle heartbeat responses. Reads cause many, and an etcd leader resends 1 MB of entries for each.
      if (world.nowMs() < this.#nextHeartbeatRespMs) return;
      this.#nextHeartbeatRespMs = world.nowMs() + this.#options.electionMs / 3;
    }
    if (message.type === messageType.timeoutNow && message.to === this.manualTransferee)
      if (world.peers.supports(message.to, 'chosen-leader')) message.context = moveLeaderContext;
    if (message.type === messageType.heartbeat) this.#heartbeats.sent(message.to, world.nowMs());
    if (message.type === messageType.app) {
      counters.appendsSent++;
      const newest = message.entries.at(-1);
      if (newest !== undefined) this.appendTimes.sent(message.to, newest.index);
    }
    world.send(message.to, message);
  }
}
