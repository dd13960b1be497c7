/** A process as the other members see it: a member that runs, or one that waits for its repair. */
import { type Bytes, utf8 } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import type { Serve } from '../../http/exchange.js';
import { ask } from '../../http/fixtures/value-exchange.js';
import type { PeerAnswer, PeerRequest } from '../../member/peers/peers.js';
import type { Message } from '../../wire/raftpb/types.js';

export interface PeerProcess {
  /** The machine's own clock, and how far it advances while the world's clock advances by 1. */
  readonly clockMs: number;
  readonly rate: number;
  tick(): void;
  /** Completes one disk call. Returns false if there is none. */
  diskTurn(): boolean;
  received(message: Message): void;
  /** Handles a snapshot message and its database. Calls `done` when the database has been accepted. */
  receivedSnapshot(message: Message, database: Bytes, done: () => void): void;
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
