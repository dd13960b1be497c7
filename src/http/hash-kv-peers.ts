/**
 * `/members/hashkv` on the peer port: sends the hash of this member's history to another member, which compares it with
 * its own. Source: etcd's `hashKVHandler`.
 */
import { type ClusterId, idToHex } from '../base/ids.js';
import type { Logger } from '../base/logger.js';
import { hashKvErrors } from '../member/peers/peer-hashes.js';
import type { HashCheck } from '../repair/hashes/hash-check.js';
import type { KvHasher } from '../repair/hashes/kv-hasher.js';
import { checkHashPath } from '../repair/hashes/mismatch-handler.js';
import { decodeHashKvRequest, encodeHashKvResponse } from '../wire/messages/hash-kv-json.js';
import { errorResponse, type Handler, okEmpty } from './message.js';
import { onlyGet } from './router.js';

export interface HashKvPeerDeps {
  readonly clusterId: ClusterId;
  readonly hashing: KvHasher;
  readonly log: Logger;
}

export function hashKvHandler({ clusterId, hashing, log }: HashKvPeerDeps): Handler {
  const cluster = idToHex(clusterId);
  return onlyGet(({ headers, body }, respond) => {
    const peerCluster = headers['x-etcd-cluster-id'] ?? '';
    if (peerCluster !== '' && peerCluster !== cluster)
      return respond(errorResponse(412, hashKvErrors.clusterIdMismatch));
    const revision = decodeHashKvRequest(body);
    if (revision === undefined) {
      log.warn('failed to unmarshal request');
      return respond(errorResponse(400, 'error unmarshalling request'));
    }
    hashing.hashKv(revision, (result) => {
      if (!result.ok) {
        const error = hashKvErrors[result.error];
        log.warn('failed to get hashKV', { 'requested-revision': revision, error });
        return respond(errorResponse(400, error));
      }
      // A negative revision hashes nothing, and is returned unchanged.
      const reply = { ...result, revision: revision < 0 ? revision : result.revision };
      const replyHeaders = { 'X-Etcd-Cluster-ID': cluster, 'Content-Type': 'application/json' };
      respond({ status: 200, headers: replyHeaders, body: encodeHashKvResponse(reply) });
    });
  });
}

/** The peer route that asks this member to check its hash, because the sender saw it differ from the majority's. */
export function checkHashRoute(check: Pick<HashCheck, 'requestCheck'>): readonly [string, Handler] {
  const handler: Handler = ({ method }, respond) => {
    if (method !== 'POST') respond(errorResponse(405, 'Method Not Allowed', { Allow: 'POST' }));
    else respond(check.requestCheck() ? okEmpty : errorResponse(409, 'this member does not repair itself'));
  };
  return [checkHashPath, handler];
}
