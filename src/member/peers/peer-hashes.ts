/** Asks the other members for the hash of their history, at `/members/hashkv` on their peer ports. */

import { text } from '../../base/bytes.js';
import { type ClusterId, idToHex, type MemberId } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import type { Member } from '../../cluster/member.js';
import type { MembershipStore } from '../../cluster/store.js';
import { decodeHashKvResponse, encodeHashKvRequest, type PeerHash } from '../../wire/messages/hash-kv-json.js';
import { askEach, type PeerAnswer, type Peers } from '../ports/peers.js';

export const hashKvPath = '/members/hashkv';
/** The reasons for which a member refuses to return a hash. Members recognize etcd's exact texts. */
export const hashKvRefusals = {
  compacted: 'mvcc: required revision has been compacted',
  futureRevision: 'mvcc: required revision is a future revision',
  clusterIdMismatch: 'cluster ID mismatch',
} as const;
export type HashKvRefusal = keyof typeof hashKvRefusals;

export type PeerHashAnswer = {
  readonly id: MemberId;
  readonly peerUrls: readonly string[];
} & (
  | { readonly kind: 'hash'; readonly hash: PeerHash }
  | { readonly kind: HashKvRefusal }
  /** The member did not answer, or not in a known form. */
  | { readonly kind: 'silent' }
);

export interface PeerHashParts {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly members: Pick<MembershipStore, 'list'>;
  readonly peers: Pick<Peers, 'ask'>;
  readonly log: Logger;
  readonly requestTimeoutMs: number;
}

/** Asks all other members at once. Calls `done` when each of them has answered or timed out. */
export function askPeerHashes(
  parts: PeerHashParts,
  revision: number,
  done: (answers: readonly PeerHashAnswer[]) => void,
): void {
  const { memberId, clusterId, members, peers, requestTimeoutMs } = parts;
  const others = members.list().filter(({ id, peerUrls }) => id !== memberId && peerUrls.length > 0);
  const body = encodeHashKvRequest(revision);
  const headers = {
    'Content-Type': 'application/json',
    'Content-Length': String(body.length),
    'X-Etcd-Cluster-ID': idToHex(clusterId),
  };
  const request = { method: 'GET', path: hashKvPath, headers, body, timeoutMs: requestTimeoutMs } as const;
  const ask = ({ id, peerUrls }: Member, answered: (found: PeerHashAnswer) => void) =>
    peers.ask(id, request, (answer) => {
      const found = hashAnswerOf(answer, revision);
      if (found.kind !== 'hash') logFailure(parts, revision, peerUrls, answer);
      answered({ id, peerUrls, ...found });
    });
  askEach(others, ask, (answers) => done([...answers.values()]));
}

type HashAnswer = { readonly kind: 'hash'; readonly hash: PeerHash } | { readonly kind: HashKvRefusal | 'silent' };

function hashAnswerOf(answer: PeerAnswer | undefined, asked: number): HashAnswer {
  if (answer === undefined) return { kind: 'silent' };
  if (answer.status === 200) {
    const hash = decodeHashKvResponse(answer.body);
    if (hash === undefined) return { kind: 'silent' };
    // etcd 3.5 does not say which revision it has hashed.
    return { kind: 'hash', hash: { ...hash, revision: hash.revision || asked || hash.current } };
  }
  const message = text(answer.body);
  if (answer.status === 400 && message.includes(hashKvRefusals.compacted)) return { kind: 'compacted' };
  if (answer.status === 400 && message.includes(hashKvRefusals.futureRevision)) return { kind: 'futureRevision' };
  if (answer.status === 412 && message.includes(hashKvRefusals.clusterIdMismatch)) return { kind: 'clusterIdMismatch' };
  return { kind: 'silent' };
}

function logFailure(
  { log, memberId }: PeerHashParts,
  revision: number,
  peerUrls: readonly string[],
  answer: PeerAnswer | undefined,
): void {
  log.warn('failed hash kv request', {
    'local-member-id': idToHex(memberId),
    'requested-revision': revision,
    'remote-peer-endpoint': peerUrls.join(','),
    error: answer === undefined ? 'no answer' : `${answer.status}: ${text(answer.body).trim().slice(0, 200)}`,
  });
}
