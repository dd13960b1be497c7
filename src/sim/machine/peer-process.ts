/** A process as the other members see it: a member that runs, or one that waits for its repair. */
import { type Bytes, utf8 } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import type { ExportedFiles } from '../../disk/transfer/exported-files.js';
import type { FileIntake } from '../../disk/transfer/incoming-files.js';
import type { Serve } from '../../http/exchange.js';
import { ask } from '../../http/fixtures/value-exchange.js';
import type { PeerAnswer, PeerRequest } from '../../member/ports/peers.js';
import type { Message } from '../../wire/raftpb/types.js';

export interface PostedSnapshot {
  readonly message: Message;
  readonly database: Bytes;
  /** The token of the file transfer that delivered the revisions, if there was one. */
  readonly transfer: string | undefined;
}

export interface PeerProcess {
  /** The machine's own clock, and how far it advances while the world's clock advances by 1. */
  readonly clockMs: number;
  readonly rate: number;
  tick(): void;
  received(message: Message): void;
  /** Stores the database of a snapshot, and then handles its message. */
  receivedSnapshot(posted: PostedSnapshot, done: (isKept: boolean) => void): void;
  /** See `PeerEvents`. */
  receiveFiles(): FileIntake | undefined;
  exportFiles(): ExportedFiles | undefined;
  /** Handles a request from another member to this one's peer port. */
  serve(request: PeerRequest, answer: (answer: PeerAnswer) => void): void;
  isRemoved(id: MemberId): boolean;
  removedByPeer(): void;
  unreachable(id: MemberId): void;
}

export function answerPeer(port: Serve, request: PeerRequest, answer: (answer: PeerAnswer) => void): void {
  const { method, path, body } = request;
  const headers = Object.fromEntries(
    Object.entries(request.headers).map(([name, value]) => [name.toLowerCase(), value]),
  );
  ask(port, { method, path, query: '', host: '', headers, body, secure: false }, ({ status, body: answered }) =>
    answer({ status, body: typeof answered === 'string' ? utf8(answered) : answered }),
  );
}
