/** A process as the other members see it: a member that runs, or one that waits for its repair. */
import { utf8 } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import type { ExportedFiles } from '../../disk/snapshot/exported-files.js';
import type { Serve } from '../../http/exchange.js';
import { ask } from '../../http/fixtures/value-exchange.js';
import type { PeerRequest, PeerResponse } from '../../member/ports/peers.js';
import type { SnapshotInbox } from '../../net/peers/snapshot-inbox.js';
import type { Message } from '../../wire/raftpb/types.js';

export interface PeerProcess {
  /** The machine's own clock, and its speed relative to simulated time. */
  readonly clockMs: number;
  readonly rate: number;
  tick(): void;
  received(message: Message): void;
  /** Undefined if the process has nowhere to store a snapshot. */
  readonly snapshots: SnapshotInbox | undefined;
  /** See `PeerEvents`. */
  exportFiles(): ExportedFiles | undefined;
  /** Handles a request from another member to this one's peer port. */
  serve(request: PeerRequest, respond: (response: PeerResponse) => void): void;
  isRemoved(id: MemberId): boolean;
  removedByPeer(peer: MemberId): void;
  unreachable(id: MemberId): void;
}

export function servePeer(port: Serve, request: PeerRequest, respond: (response: PeerResponse) => void): void {
  const { method, path, body } = request;
  const headers = Object.fromEntries(
    Object.entries(request.headers).map(([name, value]) => [name.toLowerCase(), value]),
  );
  ask(port, { method, path, query: '', host: '', headers, body, secure: false }, ({ status, body: content }) =>
    respond({ status, body: typeof content === 'string' ? utf8(content) : content }),
  );
}
