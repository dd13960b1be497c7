/**
 * The other members of the cluster: which of them are connected, and requests to them. Raft's messages do not go
 * through here.
 *
 * The peers follow the membership store, without this member itself. No call blocks: each answer arrives in a later
 * turn.
 */
import { type Bytes, noBytes } from '../base/bytes.js';
import type { MemberId } from '../base/ids.js';

/** A request to another member's peer port, such as `/leases`, `/members/promote/1` or `/version`. */
export interface PeerRequest {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Bytes;
  readonly timeoutMs: number;
}

export interface PeerAnswer {
  readonly status: number;
  readonly body: Bytes;
}

export interface Peers {
  /** Adds a peer that is reachable at any of `peerUrls`. */
  add(id: MemberId, peerUrls: readonly string[]): void;
  update(id: MemberId, peerUrls: readonly string[]): void;
  /**
   * Removes a peer for good. Its connections are closed, and its later messages are rejected as those of a removed
   * member.
   */
  remove(id: MemberId): void;
  /** When the peer connected, by `World.nowMs`. Undefined if it is not connected, or is not a peer. */
  activeSinceMs(id: MemberId): number | undefined;
  /** Calls `answered` once. The answer is undefined if none arrived in time. */
  ask(id: MemberId, request: PeerRequest, answered: (answer: PeerAnswer | undefined) => void): void;
}

/** For a member that is always alone. */
export const noPeers: Peers = {
  add() {},
  update() {},
  remove() {},
  activeSinceMs: () => undefined,
  ask: (_id, _request, answered) => answered(undefined),
};

export const getRequest = (path: string, timeoutMs: number): PeerRequest => ({
  method: 'GET',
  path,
  headers: {},
  body: noBytes,
  timeoutMs,
});
