/** Sends a snapshot over a link: first the value files, if there are any, and then the database. */

import { type Bytes, noBytes, text } from '../../base/bytes.js';
import type { ExportedFiles } from '../../disk/snapshot/exported-files.js';
import type { DatabaseDump } from '../../member/ports/database-dump.js';
import {
  type SendAttempts,
  type SendOutcome,
  StallDetector,
  transferTickMs,
} from '../../member/snapshot/transfer-progress.js';
import { checksumTrailer, streamTimeoutMsMin } from '../../net/peers/peer-deps.js';
import { type FileTransport, fileEndpoints, sendFiles, tokenHeader } from '../../net/peers/snapshot-files.js';
import { outcomeOf } from '../../net/peers/snapshot-sender.js';
import { writeUint64 } from '../../wire/peer/message-stream.js';
import { Writer } from '../../wire/proto/writer.js';
import { messageSize, writeMessage } from '../../wire/raftpb/codec.js';
import type { Message } from '../../wire/raftpb/types.js';
import type { SimHost } from '../machine/host.js';
import type { PeerProcess } from '../machine/peer-process.js';
import type { Link } from './network.js';
import { SnapshotPost } from './snapshot-post.js';

/** How much of a database is read, and how much is planned, in one step. */
const pieceBytes = 16 << 10;
const planBytes = 64 << 10;

interface OutgoingSnapshot {
  readonly message: Message;
  readonly dump: DatabaseDump;
  readonly files: ExportedFiles | undefined;
  readonly attempts: SendAttempts;
}

/** One snapshot in transit. The receiver is production code. The sender reuses its stall and format rules. */
export class SnapshotTransfer {
  /** The time that each piece of the database takes, beyond the link's latency. */
  pieceMs = 0;
  /** If true, traffic in both directions is silently dropped. */
  isStalled = false;
  /** The fraction of the database that has been sent. */
  sentFraction = 0;
  outcome: SendOutcome | undefined;
  #isWaitingLikeEtcd = false;
  readonly #fromEpoch: number;
  readonly #toEpoch: number;
  readonly #stall = new StallDetector();
  readonly #posts: SnapshotPost[] = [];

  constructor(
    readonly link: Link,
    readonly snapshot: OutgoingSnapshot,
    private readonly done: (arrived: boolean) => void,
  ) {
    this.#fromEpoch = link.from.epoch;
    this.#toEpoch = link.to.epoch;
    if (snapshot.files !== undefined) snapshot.dump.omitRevisions();
    snapshot.dump.onAborted(() => this.#end('failed'));
    this.#inSender(link.latencyMs(), () => this.#plan());
    this.#tick();
  }

  get isOpen(): boolean {
    return this.outcome === undefined && this.link.from.epoch === this.#fromEpoch;
  }

  /** Resets the connection on the sender's side only. The receiver just stops getting data. */
  reset(): void {
    this.isStalled = true;
    this.#inSender(0, () => this.#end('failed'));
  }

  #tick(): void {
    this.#inSender(transferTickMs, () => {
      if (this.#isWaitingLikeEtcd && !this.isStalled && !this.link.blocked) this.#stall.progressed();
      if (!this.isStalled && this.link.to.epoch !== this.#toEpoch) this.#end('failed');
      else if (this.#stall.tick(this.snapshot.attempts.timeoutMs(streamTimeoutMsMin, 0))) this.#end('stalled');
      else this.#tick();
    });
  }

  #plan(): void {
    const { dump, files } = this.snapshot;
    this.#stall.progressed();
    if (!dump.plan(planBytes)) return this.#inSender(this.link.latencyMs(), () => this.#plan());
    if (files === undefined) return this.#postDatabase('/raft/snapshot', {});
    sendFiles(files, { post: this.#postFiles, pace: async () => {} }).then(
      (token) =>
        this.#inSender(0, () => {
          files.close();
          this.#postDatabase(fileEndpoints.records, { [tokenHeader]: token });
        }),
      (cause) => this.#inSender(0, () => this.#end(outcomeOf(String(cause)))),
    );
  }

  readonly #postFiles: FileTransport['post'] = (path, headers, body = noBytes) =>
    new Promise((resolve, reject) => {
      const post = new SnapshotPost(path, headers, (reply) =>
        this.#toSender(() => (reply.status === 200 ? resolve(reply.body) : reject(new Error(text(reply.body))))),
      );
      this.#open(post, body, () => post.complete());
    });

  #postDatabase(path: string, headers: Record<string, string>): void {
    const { dump } = this.snapshot;
    const [message] = this.link.tampered(this.snapshot.message);
    if (message === undefined) return this.#end('failed');
    const { sendsLikeEtcd } = this.link.network;
    const announced = sendsLikeEtcd ? headers : { ...headers, trailer: checksumTrailer };
    const post = new SnapshotPost(path, announced, ({ status, body }) =>
      this.#toSender(() => this.#end(outcomeOf(status === 204 ? undefined : text(body)))),
    );
    const next = () =>
      this.#inSender(this.pieceMs, () => {
        this.#stall.progressed();
        const piece = dump.next(1 + this.link.network.random.below(pieceBytes))?.slice();
        if (piece !== undefined) this.sentFraction += piece.length / dump.sizeBytes;
        else this.#isWaitingLikeEtcd = sendsLikeEtcd;
        this.#toReceiver(() => (piece === undefined ? post.complete() : post.take(piece, next)));
      });
    const head = encodeHeader(message);
    const cut = this.link.network.random.below(head.length);
    this.#open(post, head.subarray(0, cut), () => post.take(head.subarray(cut), next));
  }

  #open(post: SnapshotPost, first: Bytes, onReady: () => void): void {
    this.#posts.push(post);
    this.#toReceiver(({ snapshots }) => {
      if (snapshots === undefined) return this.reset();
      if (post.ended) return;
      post.receiver = snapshots.serve(post, this.link.from.id);
      post.take(first, onReady);
    });
  }

  #end(outcome: SendOutcome): void {
    const { dump, files, attempts } = this.snapshot;
    const { from, network } = this.link;
    if (!this.isOpen) return;
    this.outcome = outcome;
    attempts.recordOutcome(outcome, files !== undefined);
    files?.close();
    dump.close();
    this.#toReceiver(() => {
      for (const post of this.#posts) post.abort();
    });
    network.schedule.after(
      0,
      () => from.epoch === this.#fromEpoch && from.deliver(() => this.done(outcome === 'arrived')),
    );
  }

  #toReceiver(fn: (process: PeerProcess) => void): void {
    const { link } = this;
    link.network.schedule.after(link.latencyMs(), () => {
      if (this.isStalled) return;
      if (link.blocked || link.lost || link.to.epoch !== this.#toEpoch || this.#toEpoch === 0) this.reset();
      else link.to.deliver(fn);
    });
  }

  #toSender(fn: () => void): void {
    this.#inSender(this.link.latencyMs(), () => {
      if (this.isStalled) return;
      this.#stall.progressed();
      fn();
    });
  }

  #inSender(ms: number, fn: () => void): void {
    const { from, network } = this.link;
    network.schedule.after(ms, () => this.isOpen && from.deliver(() => this.isOpen && fn()));
  }
}

function encodeHeader(message: Message): Uint8Array {
  const size = messageSize(message);
  const writer = new Writer(size + 8);
  writeUint64(writer, size);
  writeMessage(writer, message);
  return writer.copy();
}

/** Makes a leader compact its log as etcd does: it keeps entries for a sent snapshot, not for a lagging follower. */
export function dropLogLikeEtcd({ assembled: { loop, snapshotSends } }: SimHost): void {
  loop.neededAfter = () => snapshotSends.neededAfter(() => true);
}
