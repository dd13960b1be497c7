/** Interprets and logs error responses from peers, with etcd's wording. */

import { idToHex, type MemberId } from '../../base/ids.js';
import { quote } from '../../base/text/go-text.js';
import type { ResponseHead } from '../../wire/peer/response-reader.js';
import { logUnlessRepeated } from './log-throttle.js';
import type { PeerDeps } from './peer-deps.js';

export const removedText = 'the member has been permanently removed from the cluster';
export const displacedText = 'another process responds at the peer URL of this member';
const versionMismatch = 'incompatible version';
const clusterMismatch = 'cluster ID mismatch';

/** Explains why a peer rejected a stream. */
export function streamErrorText(
  deps: PeerDeps,
  peer: MemberId,
  { status, headers }: ResponseHead,
  body: string,
): string {
  const ids = { 'local-member-id': idToHex(deps.memberId), 'remote-peer-id': idToHex(peer) };
  if (status === 410) {
    deps.events.removedByPeer(peer);
    return removedText;
  }
  if (status === 409 && body.startsWith(displacedText)) {
    deps.events.displaced?.(peer);
    return displacedText;
  }
  if (status === 404) return `peer ${idToHex(peer)} failed to find local node ${idToHex(deps.memberId)}`;
  if (status !== 412) return `unhandled http status ${status}`;
  const text = body.replace(/\n$/, '');
  if (text === versionMismatch) {
    const error = versionMismatch;
    logUnlessRepeated(deps, 'warn', 'request sent was ignored by remote peer due to server version incompatibility', {
      ...ids,
      error,
    });
  } else if (text === clusterMismatch) {
    logUnlessRepeated(deps, 'warn', 'request sent was ignored by remote peer due to cluster ID mismatch', {
      'remote-peer-id': idToHex(peer),
      'remote-peer-cluster-id': headers.get('x-etcd-cluster-id') ?? '',
      'local-member-id': idToHex(deps.memberId),
      'local-member-cluster-id': idToHex(deps.clusterId),
      error: clusterMismatch,
    });
  } else return `unhandled error ${quote(body)} when precondition failed`;
  return text;
}

export interface PostResponse {
  readonly url: string;
  readonly status: number;
  readonly statusText: string;
  readonly clusterId: string;
  readonly body: string;
}

/** Explains why a peer rejected a POST, or returns undefined if it was accepted. */
export function checkPostResponse(deps: PeerDeps, peer: MemberId, response: PostResponse): string | undefined {
  const { status, body } = response;
  if (status === 204) return undefined;
  if (status === 403) {
    deps.events.removedByPeer(peer);
    return removedText;
  }
  if (status !== 412) return `unexpected http status ${response.statusText} while posting to ${quote(response.url)}`;
  const text = body.replace(/\n$/, '');
  if (text === versionMismatch) {
    logUnlessRepeated(deps, 'error', 'request sent was ignored by peer', { 'remote-peer-id': idToHex(peer) });
  } else if (text === clusterMismatch) {
    logUnlessRepeated(deps, 'error', 'request sent was ignored due to cluster ID mismatch', {
      'remote-peer-id': idToHex(peer),
      'remote-peer-cluster-id': response.clusterId,
      'local-member-cluster-id': idToHex(deps.clusterId),
    });
  } else return `unhandled error ${quote(body)} when precondition failed`;
  return text;
}
