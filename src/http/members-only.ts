/**
 * The requests on the peer port that a cluster with users serves only to its members: those whose response has stored
 * keys, values or the history of writes, and a promotion whose user the receiver cannot check.
 *
 * Raft's routes are not among them. `docs/internals/decisions/peer-port.md` says why.
 */
import type { Bytes } from '../base/bytes.js';
import { LeaseInternalRequestSchema } from '../gen/leasepb/lease_pb.js';
import { peerRevisionAtPath, peerWritesPath } from '../member/history/history-lookup.js';
import { leasesInternalPath } from '../member/leases/peer-lessor.js';
import { revisionsPath } from '../repair/rebuild/revisions.js';
import { decodeGenerated } from '../wire/messages/generated.js';
import { CheckedRequest, type RequestCheck } from './checked-request.js';
import type { Serve } from './exchange.js';
import { leaseBodyBytesMax } from './lease-peers.js';
import { errorResponse, type HttpHead } from './message.js';
import { promotePrefix } from './peer-port.js';

export interface MembersOnlyDeps {
  /** The newest API that has users. `unknown` while the member cannot read its state. */
  users(): 'none' | 'v2' | 'v3' | 'unknown';
  /** Reports whether a request with these headers comes from a member. */
  verifySender(headers: HttpHead['headers'], done: (isMember: boolean) => void): void;
}

const storedDataPaths: ReadonlySet<string> = new Set([revisionsPath, peerWritesPath, peerRevisionAtPath]);
const notMember = errorResponse(403, 'only members may ask this, and the sender did not respond at the URL of one');

export function membersOnly(deps: MembersOnlyDeps, serve: Serve): Serve {
  return (exchange) => {
    const { path, headers } = exchange.head;
    if (!storedDataPaths.has(path) && path !== leasesInternalPath && !path.startsWith(promotePrefix))
      return serve(exchange);
    const check: RequestCheck = (body, done) => {
      if (!needsProof(path, body, deps)) return done(undefined);
      deps.verifySender(headers, (isMember) => done(isMember ? undefined : notMember));
    };
    return new CheckedRequest(exchange, check, serve);
  };
}

function needsProof(path: string, body: Bytes, deps: MembersOnlyDeps): boolean {
  const users = deps.users();
  if (users === 'none') return false;
  if (path === leasesInternalPath) return asksForKeys(body);
  // A promotion carries the token of a v3 user, which its route checks. Only the sender has checked a v2 user.
  return storedDataPaths.has(path) || users !== 'v3';
}

function asksForKeys(body: Bytes): boolean {
  // The route rejects a larger body, which could take gigabytes to decode.
  if (body.length > leaseBodyBytesMax) return false;
  const decoded = decodeGenerated(LeaseInternalRequestSchema, body, 0, body.length);
  return decoded.ok && decoded.message.LeaseTimeToLiveRequest?.keys === true;
}
