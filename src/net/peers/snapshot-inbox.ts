/**
 * Serves the requests that carry snapshots. It feeds events to the `IncomingSnapshots` state machine, and applies the
 * effects. It has no socket or timer of its own, so the simulator runs it too.
 */

import type { MemberId } from '../../base/ids.js';
import { isDiskFullText } from '../../disk/space/disk-reserve.js';
import type { Receiver } from '../../http/exchange.js';
import { errorResponse } from '../../http/message.js';
import {
  type AbortReason,
  IncomingSnapshots,
  type RaftPosition,
  shouldDelayEtcdResponse,
  type TransferEffect,
  type TransferEvent,
  type TransferId,
} from '../../member/snapshot/incoming-snapshots.js';
import { newMessage } from '../../raft/message.js';
import { messageType } from '../../wire/raftpb/types.js';
import { fileEndpoints, receiveFiles } from './snapshot-files.js';
import { type ReceiverDeps, type SnapshotExchange, SnapshotReceiver } from './snapshot-receiver.js';

const abortTexts: Readonly<Record<AbortReason, string>> = {
  stalled: 'i/o timeout',
  noSpace: 'no space left on device',
  stopped: 'stopped',
};

export class SnapshotInbox {
  readonly decisions = new IncomingSnapshots();
  readonly #deps: ReceiverDeps;
  /** The latest snapshot request on each connection. */
  readonly #posts = new Map<
    SnapshotExchange['socket'],
    { readonly id: TransferId; readonly exchange: SnapshotExchange }
  >();
  readonly #receivers = new Map<TransferId, SnapshotReceiver>();
  /** The file transfer of each sender. Its connections share one ID, because a congested link may starve any one. */
  readonly #fileTransfers = new Map<MemberId, TransferId>();
  #delayedResponses: { readonly databaseBytes: number; readonly respond: () => void }[] = [];
  #lastId = 0;

  constructor(deps: ReceiverDeps) {
    this.#deps = deps;
  }

  get connections(): number {
    return this.#posts.size + this.#delayedResponses.length;
  }

  serve(exchange: SnapshotExchange, from: MemberId): Receiver {
    const isFileRequest = [fileEndpoints.list, fileEndpoints.chunk].includes(exchange.head.path);
    const id = (isFileRequest ? this.#fileTransfers.get(from) : undefined) ?? this.#open(from);
    if (isFileRequest) this.#fileTransfers.set(from, id);
    this.#posts.set(exchange.socket, { id, exchange });
    this.#report({ kind: 'progressed', id });
    const receiver = isFileRequest ? this.#receiveFiles(id, exchange) : this.#receiveDatabase(id, exchange);
    return {
      data: (bytes, start, end) => {
        this.#report({ kind: 'progressed', id });
        receiver.data?.(bytes, start, end);
      },
      received: () => receiver.received?.(),
      bodyFailed: (reason) => receiver.bodyFailed?.(reason),
      canceled: () => receiver.canceled?.(),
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
    if (this.#delayedResponses.length > 0) this.#flushDelayedResponses(this.#deps.store.position?.());
    const { space } = this.#deps.store;
    if (space?.areWritesBlocked === true) this.#report({ kind: 'writesBlocked', stored: space.databases() });
  }

  stop(): void {
    this.#report({ kind: 'stopped' });
    this.#flushDelayedResponses(undefined);
  }

  #flushDelayedResponses(raft: RaftPosition | undefined): void {
    const posts = this.#delayedResponses;
    this.#delayedResponses = [];
    for (const post of posts) {
      if (shouldDelayEtcdResponse(post.databaseBytes, raft)) this.#delayedResponses.push(post);
      else post.respond();
    }
  }

  #open(from: MemberId): TransferId {
    const id = ++this.#lastId;
    this.#report({ kind: 'opened', id, from });
    return id;
  }

  #receiveFiles(id: TransferId, exchange: SnapshotExchange): Receiver {
    const fileReceiver = this.#deps.store.receiveFiles?.();
    if (fileReceiver === undefined) {
      exchange.respond(errorResponse(503, 'this member cannot accept snapshot files now'));
      return {};
    }
    return receiveFiles(exchange, fileReceiver, (error) =>
      error === undefined ? this.#report({ kind: 'filesAccepted', id }) : this.#onFailure(id, error),
    );
  }

  #receiveDatabase(id: TransferId, exchange: SnapshotExchange): Receiver {
    const receiver = new SnapshotReceiver(this.#deps, exchange, {
      started: (database) => this.#report({ kind: 'databaseStarted', id, database }),
      received: () => this.#report({ kind: 'received', id }),
      stored: () => this.#report({ kind: 'stored', id }),
      ended: (error) => {
        if (error !== undefined) this.#onFailure(id, error);
        this.#receivers.delete(id);
        this.#posts.delete(exchange.socket);
        this.#report({ kind: 'ended', id });
      },
      onEtcdSnapshot: (databaseBytes, respond) => {
        this.#delayedResponses.push({ databaseBytes, respond });
        this.#flushDelayedResponses(this.#deps.store.position?.());
      },
    });
    this.#receivers.set(id, receiver);
    return receiver;
  }

  #onFailure(id: TransferId, error: string): void {
    if (isDiskFullText(error))
      this.#report({ kind: 'outOfSpace', id, stored: this.#deps.store.space?.databases() ?? [] });
  }

  #report(event: TransferEvent): void {
    for (const effect of this.decisions.step(event, this.#deps.store.position?.())) this.#applyEffect(effect);
  }

  #applyEffect(effect: TransferEffect): void {
    const { store, memberId } = this.#deps;
    switch (effect.do) {
      case 'ignore':
        return this.#receivers.get(effect.id)?.discard();
      case 'abort':
        return this.#abortTransfer(effect.id, effect.reason);
      case 'reportPosition':
        // Raft responds to an outdated append with its commit index.
        return void this.#deps.process({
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

  /** Closes all connections of a transfer, even idle ones, on which the sender's next request may be stuck. */
  #abortTransfer(id: TransferId, reason: AbortReason): void {
    const exchanges = this.#exchangesOf(id);
    if (reason === 'stalled' && exchanges.some(({ ended }) => !ended))
      this.#deps.log.warn('ended a stalled snapshot transfer', { error: abortTexts.stalled });
    for (const [from, each] of this.#fileTransfers) if (each === id) this.#fileTransfers.delete(from);
    for (const exchange of exchanges) {
      this.#posts.delete(exchange.socket);
      exchange.failRequest(abortTexts[reason]);
      exchange.retireConnection();
    }
  }

  #exchangesOf(id: TransferId): SnapshotExchange[] {
    return [...this.#posts.values()].flatMap((post) => (post.id === id ? post.exchange : []));
  }
}
