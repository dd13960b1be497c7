/**
 * Serves the requests that carry snapshots. It reports what happens to `IncomingSnapshots`, and carries out its
 * decisions. It has no socket or timer of its own, so the simulator runs it too.
 */

import type { MemberId } from '../../base/ids.js';
import { saysDiskFull } from '../../disk/space/room.js';
import type { Receiver } from '../../http/exchange.js';
import { errorResponse } from '../../http/message.js';
import {
  type BreakReason,
  IncomingSnapshots,
  keepsEtcdWaiting,
  type RaftPosition,
  type TransferEffect,
  type TransferEvent,
  type TransferId,
} from '../../member/snapshot/incoming-snapshots.js';
import { newMessage } from '../../raft/message.js';
import { messageType } from '../../wire/raftpb/types.js';
import { filePaths, receiveFiles } from './snapshot-files.js';
import { type ReceiverSetup, type SnapshotExchange, SnapshotReceiver } from './snapshot-receiver.js';

const breakTexts: Readonly<Record<BreakReason, string>> = {
  stalled: 'i/o timeout',
  noRoom: 'no space left on device',
  stopped: 'stopped',
};

export class SnapshotInbox {
  readonly decisions = new IncomingSnapshots();
  readonly #setup: ReceiverSetup;
  /** The latest snapshot request on each connection. */
  readonly #posts = new Map<
    SnapshotExchange['socket'],
    { readonly id: TransferId; readonly exchange: SnapshotExchange }
  >();
  readonly #receivers = new Map<TransferId, SnapshotReceiver>();
  /** Value files come over several connections. They count as one transfer, because one may starve on a congested link. */
  readonly #fileTransfers = new Map<MemberId, TransferId>();
  #unanswered: { readonly databaseBytes: number; readonly answer: () => void }[] = [];
  #lastId = 0;

  constructor(setup: ReceiverSetup) {
    this.#setup = setup;
  }

  get connections(): number {
    return this.#posts.size + this.#unanswered.length;
  }

  serve(exchange: SnapshotExchange, from: MemberId): Receiver {
    const isOfFiles = [filePaths.list, filePaths.chunk].includes(exchange.head.path);
    const id = (isOfFiles ? this.#fileTransfers.get(from) : undefined) ?? this.#open(from);
    if (isOfFiles) this.#fileTransfers.set(from, id);
    this.#posts.set(exchange.socket, { id, exchange });
    this.#report({ kind: 'progressed', id });
    const receiver = isOfFiles ? this.#receiveFiles(id, exchange) : this.#receiveDatabase(id, exchange);
    return {
      data: (bytes, start, end) => {
        this.#report({ kind: 'progressed', id });
        receiver.data?.(bytes, start, end);
      },
      received: () => receiver.received?.(),
      brokenOff: (reason) => receiver.brokenOff?.(reason),
      gone: () => receiver.gone?.(),
    };
  }

  /** Called every `transferTickMs`. */
  tick(timeoutMs: number): void {
    for (const [socket, { id, exchange }] of this.#posts) {
      const waitsForDisk = !exchange.ended && (exchange.isPaused || exchange.isReceived);
      if (socket.destroyed) this.#posts.delete(socket);
      else if (waitsForDisk) this.#report({ kind: 'progressed', id });
    }
    for (const [from, id] of this.#fileTransfers) {
      if (this.#exchangesOf(id).length > 0) continue;
      this.#fileTransfers.delete(from);
      this.#report({ kind: 'ended', id });
    }
    this.#report({ kind: 'tick', timeoutMs });
    if (this.#unanswered.length > 0) this.#answerEtcd(this.#setup.store.position?.());
    const { space } = this.#setup.store;
    if (space?.areWritesBlocked === true) this.#report({ kind: 'writesBlocked', stored: space.databases() });
  }

  stop(): void {
    this.#report({ kind: 'stopped' });
    this.#answerEtcd(undefined);
  }

  #answerEtcd(raft: RaftPosition | undefined): void {
    const posts = this.#unanswered;
    this.#unanswered = [];
    for (const post of posts) {
      if (keepsEtcdWaiting(post.databaseBytes, raft)) this.#unanswered.push(post);
      else post.answer();
    }
  }

  #open(from: MemberId): TransferId {
    const id = ++this.#lastId;
    this.#report({ kind: 'opened', id, from });
    return id;
  }

  #receiveFiles(id: TransferId, exchange: SnapshotExchange): Receiver {
    const intake = this.#setup.store.receiveFiles?.();
    if (intake === undefined) {
      exchange.answer(errorResponse(503, 'this member cannot accept snapshot files now'));
      return {};
    }
    return receiveFiles(exchange, intake, (error) =>
      error === undefined ? this.#report({ kind: 'filesAccepted', id }) : this.#failed(id, error),
    );
  }

  #receiveDatabase(id: TransferId, exchange: SnapshotExchange): Receiver {
    const receiver = new SnapshotReceiver(this.#setup, exchange, {
      began: (database) => this.#report({ kind: 'databaseBegan', id, database }),
      received: () => this.#report({ kind: 'received', id }),
      stored: () => this.#report({ kind: 'stored', id }),
      ended: (error) => {
        if (error !== undefined) this.#failed(id, error);
        this.#receivers.delete(id);
        this.#posts.delete(exchange.socket);
        this.#report({ kind: 'ended', id });
      },
      cameFromEtcd: (databaseBytes, answer) => {
        this.#unanswered.push({ databaseBytes, answer });
        this.#answerEtcd(this.#setup.store.position?.());
      },
    });
    this.#receivers.set(id, receiver);
    return receiver;
  }

  #failed(id: TransferId, error: string): void {
    if (saysDiskFull(error))
      this.#report({ kind: 'lackedRoom', id, stored: this.#setup.store.space?.databases() ?? [] });
  }

  #report(event: TransferEvent): void {
    for (const effect of this.decisions.step(event, this.#setup.store.position?.())) this.#carryOut(effect);
  }

  #carryOut(effect: TransferEffect): void {
    const { store, memberId } = this.#setup;
    switch (effect.do) {
      case 'ignore':
        return this.#receivers.get(effect.id)?.discard();
      case 'breakOff':
        return this.#breakOff(effect.id, effect.why);
      case 'reportPosition':
        // Raft answers an outdated append with its commit index.
        return void this.#setup.process({
          ...newMessage(messageType.app, memberId),
          from: effect.to,
          term: effect.term,
        });
      case 'removeDatabase':
        return store.space?.removeDatabase(effect.index);
      case 'removeFiles':
        return store.removeFiles?.();
      case 'waitForSpace':
      case 'stopWaiting':
        return store.space?.setWaiting(effect.do === 'waitForSpace');
    }
  }

  /** Idle connections are closed too, because the sender's next request may be stuck on one of them. */
  #breakOff(id: TransferId, why: BreakReason): void {
    const exchanges = this.#exchangesOf(id);
    if (why === 'stalled' && exchanges.some(({ ended }) => !ended))
      this.#setup.log.warn('ended a stalled snapshot transfer', { error: breakTexts.stalled });
    for (const [from, each] of this.#fileTransfers) if (each === id) this.#fileTransfers.delete(from);
    for (const exchange of exchanges) {
      this.#posts.delete(exchange.socket);
      exchange.breakOff(breakTexts[why]);
      exchange.retireConnection();
    }
  }

  #exchangesOf(id: TransferId): SnapshotExchange[] {
    return [...this.#posts.values()].flatMap((post) => (post.id === id ? post.exchange : []));
  }
}
