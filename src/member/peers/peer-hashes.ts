/** Asks the other members for the hash of their history, at `/members/hashkv` on their peer ports. */

import { text } from '../../base/bytes.js';
import { type ClusterId, idToHex, type MemberId } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import type { Member } from '../../cluster/member.js';
import type { MembershipStore } from '../../cluster/store.js';
import { decodeHashKvResponse, encodeHashKvRequest, type PeerHash } from '../../wire/messages/hash-kv-json.js';
import { fanOut, type PeerResponse, type Peers } from '../ports/peers.js';

export const hashKvPath = '/members/hashkv';
/** The errors that a member returns instead of a hash. Members recognize etcd's exact texts. */
export const hashKvErrors = {
  compacted: 'mvcc: required revision has been compacted',
  futureRevision: 'mvcc: required revision is a future revision',
  clusterIdMismatch: 'cluster ID mismatch',
} as const;
export type HashKvError = keyof typeof hashKvErrors;

export type PeerHashResult = {
  readonly id: MemberId;
  readonly peerUrls: readonly string[];
} & (
  | { readonly kind: 'hash'; readonly hash: PeerHash }
  | { readonly kind: HashKvError }
  /** The member did not respond, or its response was not recognized. */
  | { readonly kind: 'unresponsive' }
);

export interface PeerHashDeps {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly members: Pick<MembershipStore, 'list'>;
  readonly peers: Pick<Peers, 'request'>;
  readonly log: Logger;
  readonly requestTimeoutMs: number;
}

/** Queries all peers in parallel. Calls `done` when each has responded or timed out. */
export function fetchPeerHashes(
  deps: PeerHashDeps,
  revision: number,
  done: (results: readonly PeerHashResult[]) => void,
): void {
  const { memberId, clusterId, members, peers, requestTimeoutMs } = deps;
  const others = members.list().filter(({ id, peerUrls }) => id !== memberId && peerUrls.length > 0);
  const body = encodeHashKvRequest(revision);
  const headers = {
    'Content-Type': 'application/json',
    'Content-Length': String(body.length),
    'X-Etcd-Cluster-ID': idToHex(clusterId),
  };
  const request = { method: 'GET', path: hashKvPath, headers, body, timeoutMs: requestTimeoutMs } as const;
  const fetch = ({ id, peerUrls }: Member, onResult: (result: PeerHashResult) => void) =>
    peers.request(id, request, (response) => {
      const result = parseHashResponse(response, revision);
      if (result.kind !== 'hash') logFailure(deps, revision, peerUrls, response);
      onResult({ id, peerUrls, ...result });
    });
  fanOut(others, fetch, (results) => done([...results.values()]));
}

type HashResult = { readonly kind: 'hash'; readonly hash: PeerHash } | { readonly kind: HashKvError | 'unresponsive' };

function parseHashResponse(response: PeerResponse | undefined, requested: number): HashResult {
  if (response === undefined) return { kind: 'unresponsive' };
  if (response.status === 200) {
    const hash = decodeHashKvResponse(response.body);
    if (hash === undefined) return { kind: 'unresponsive' };
    // etcd 3.5 does not say which revision it has hashed.
    return { kind: 'hash', hash: { ...hash, revision: hash.revision || requested || hash.current } };
  }
  const message = text(response.body);
  if (response.status === 400 && message.includes(hashKvErrors.compacted)) return { kind: 'compacted' };
  if (response.status === 400 && message.includes(hashKvErrors.futureRevision)) return { kind: 'futureRevision' };
  if (response.status === 412 && message.includes(hashKvErrors.clusterIdMismatch)) return { kind: 'clusterIdMismatch' };
  return { kind: 'unresponsive' };
}

function logFailure(
  { log, memberId }: PeerHashDeps,
  revision: number,
  peerUrls: readonly string[],
  response: PeerResponse | undefined,
): void {
  log.warn('failed hash kv request', {
    'local-member-id': idToHex(memberId),
    'requested-revision': revision,
    'remote-peer-endpoint': peerUrls.join(','),
    error: response === undefined ? 'no answer' : `${response.status}: ${text(response.body).trim().slice(0, 200)}`,
  });
}
