/** Interprets and logs error responses from peers, with etcd's wording. */
import { quote } from '../../base/go-text.js';
import { idToHex, type MemberId } from '../../base/ids.js';
import type { ResponseHead } from '../../wire/peer/response-reader.js';
import type { PeerSetup } from './peer-setup.js';
import { logUnlessRepeated } from './repeats.js';

export const removedText = 'the member has been permanently removed from the cluster';
const incompatible = 'incompatible version';
const otherCluster = 'cluster ID mismatch';

/** The reason why a peer refused a stream. */
export function streamRefusal(
  setup: PeerSetup,
  peer: MemberId,
  { status, headers }: ResponseHead,
  body: string,
): string {
  const ids = { 'local-member-id': idToHex(setup.memberId), 'remote-peer-id': idToHex(peer) };
  if (status === 410) {
    setup.events.removedByPeer(peer);
    return removedText;
  }
  if (status === 404) return `peer ${idToHex(peer)} failed to find local node ${idToHex(setup.memberId)}`;
  if (status !== 412) return `unhandled http status ${status}`;
  const text = body.replace(/\n$/, '');
  if (text === incompatible) {
    const error = incompatible;
    logUnlessRepeated(setup, 'warn', 'request sent was ignored by remote peer due to server version incompatibility', {
      ...ids,
      error,
    });
  } else if (text === otherCluster) {
    logUnlessRepeated(setup, 'warn', 'request sent was ignored by remote peer due to cluster ID mismatch', {
      'remote-peer-id': idToHex(peer),
      'remote-peer-cluster-id': headers.get('x-etcd-cluster-id') ?? '',
      'local-member-id': idToHex(setup.memberId),
      'local-member-cluster-id': idToHex(setup.clusterId),
      error: otherCluster,
    });
  } else return `unhandled error ${quote(body)} when precondition failed`;
  return text;
}

export interface PostAnswer {
  readonly url: string;
  readonly status: number;
  readonly statusText: string;
  readonly clusterId: string;
  readonly body: string;
}

/** The reason why a peer refused a post, or undefined if it accepted it. */
export function postRefusal(setup: PeerSetup, peer: MemberId, answer: PostAnswer): string | undefined {
  const { status, body } = answer;
  if (status === 204) return undefined;
  if (status === 403) {
    setup.events.removedByPeer(peer);
    return removedText;
  }
  if (status !== 412) return `unexpected http status ${answer.statusText} while posting to ${quote(answer.url)}`;
  const text = body.replace(/\n$/, '');
  if (text === incompatible) {
    logUnlessRepeated(setup, 'error', 'request sent was ignored by peer', { 'remote-peer-id': idToHex(peer) });
  } else if (text === otherCluster) {
    logUnlessRepeated(setup, 'error', 'request sent was ignored due to cluster ID mismatch', {
      'remote-peer-id': idToHex(peer),
      'remote-peer-cluster-id': answer.clusterId,
      'local-member-cluster-id': idToHex(setup.clusterId),
    });
  } else return `unhandled error ${quote(body)} when precondition failed`;
  return text;
}
