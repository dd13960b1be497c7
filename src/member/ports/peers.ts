/**
 * The other members of the cluster: which of them are connected, and requests to them. Raft's messages do not go
 * through here.
 *
 * The peer set mirrors the membership store, minus this member. No call blocks: each response arrives in a later turn.
 */
import { type Bytes, noBytes, text } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { parseJson } from '../../base/text/json.js';

/** A request to another member's peer port, such as `/leases`, `/members/promote/1` or `/version`. */
export interface PeerRequest {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Bytes;
  readonly timeoutMs: number;
  /**
   * Also tries the URLs that the member has named in its own requests. This reaches a peer that joined or moved while
   * this member was down. The caller must check who responds.
   */
  readonly triesAnnouncedUrls?: boolean;
}

export interface PeerResponse {
  readonly status: number;
  readonly body: Bytes;
}

/**
 * What this version adds to etcd's peer protocol. A member announces these to its peers, and each is used only with a
 * peer that has announced it. etcd announces nothing. 0.8.0 tests each of these by name, so none may be dropped.
 */
export const peerFeatures = [
  'lease-batches',
  'pressure',
  'bound-proposals',
  // The formats of value files that a member accepts in a snapshot. It sends its own only in the newest.
  'format-4',
  'format-5',
  'room',
  'progress',
  'chosen-leader',
  'history',
] as const;
/** A member with `--replica` also announces `replica`. It acts as a replica only while it is a learner. */
export type PeerFeature = (typeof peerFeatures)[number] | 'replica';

export interface Peers {
  /** Adds a peer that is reachable at any of `peerUrls`. */
  add(id: MemberId, peerUrls: readonly string[]): void;
  update(id: MemberId, peerUrls: readonly string[]): void;
  /** Removes a peer permanently: closes its connections, and rejects its later messages as a removed member's. */
  remove(id: MemberId): void;
  /** When the peer connected, by `World.nowMs`. Undefined if it is not connected, or is not a peer. */
  activeSinceMs(id: MemberId): number | undefined;
  /**
   * Whether the peer announced `feature` when it last connected. It may just have restarted as another version, so a
   * request can still get a 404.
   */
  supports(id: MemberId, feature: PeerFeature): boolean;
  /** The `--leader-priority` that the peer announced when it last connected, or 0. */
  priorityOf(id: MemberId): number;
  /** Sends a request, and calls `onResponse` once: with undefined if no response arrived in time. */
  request(id: MemberId, request: PeerRequest, onResponse: (response: PeerResponse | undefined) => void): void;
}

/** For a member that is always alone. */
export const noPeers: Peers = {
  add() {},
  update() {},
  remove() {},
  activeSinceMs: () => undefined,
  supports: () => false,
  priorityOf: () => 0,
  request: (_id, _request, onResponse) => onResponse(undefined),
};

export const getRequest = (path: string, timeoutMs: number): PeerRequest => ({
  method: 'GET',
  path,
  headers: {},
  body: noBytes,
  timeoutMs,
});

/** Calls `send` for all peers in parallel, and then `done` with all results, in their order of arrival. */
export function fanOut<Peer, Result>(
  peers: readonly Peer[],
  send: (peer: Peer, onResult: (result: Result) => void) => void,
  done: (results: ReadonlyMap<Peer, Result>) => void,
): void {
  const results = new Map<Peer, Result>();
  if (peers.length === 0) done(results);
  for (const peer of peers) send(peer, (result) => results.set(peer, result).size === peers.length && done(results));
}

/** The JSON of a successful response. */
export const jsonOf = (response: PeerResponse | undefined): unknown =>
  response?.status === 200 ? parseJson(text(response.body)) : undefined;
