/**
 * `/leases` and `/leases/internal` on the peer port: followers renew leases here and ask for their time to live.
 * Requests and responses are those of etcd's `leasehttp`, so that Go members and ours can interoperate. `/leases/batch`
 * is our own, and renews many leases at once.
 */

import { create, toBinary } from '@bufbuild/protobuf';
import type { Bytes } from '../base/bytes.js';
import type { LeaseId } from '../base/ids.js';
import { LeaseKeepAliveRequestSchema, LeaseKeepAliveResponseSchema } from '../gen/etcdserverpb/rpc_pb.js';
import { LeaseInternalRequestSchema } from '../gen/leasepb/lease_pb.js';
import type { Lessor } from '../lease/lessor.js';
import { leaseBodyType, leaseNotFound, leasesInternalPath, leasesPath } from '../member/leases/peer-lessor.js';
import { type InternalLeases, noInternalLeases } from '../v2/internal-leases.js';
import { type ErrorName, errors } from '../wire/errors.js';
import { decodeGenerated } from '../wire/messages/generated.js';
import { writeInternalTimeToLive } from '../wire/messages/lease-time-to-live.js';
import { decodeLeaseBatch, encodeLeaseBatch, leaseBatchPath, renewAlone } from '../wire/peer/lease-batch.js';
import { Writer } from '../wire/proto/writer.js';
import { errorResponse, type Handler, type HttpResponse, type Respond } from './message.js';

/** Source: etcd's `maxLeaseHTTPRequestSize`. */
export const leaseBodyBytesMax = 64 * 1024;

const wrongMethod = errorResponse(405, 'Method Not Allowed');
const tooLarge = errorResponse(413, 'request body too large');
const malformed = errorResponse(400, 'error unmarshalling request');
const noSuchLease = errorResponse(404, leaseNotFound);
const notAppliedInTime = errorResponse(408, 'waiting for node to catch up its applied index has timed out');

export interface LeasePeerDeps {
  readonly lessor: Pick<Lessor, 'renewAsLeader' | 'renewBatchAsLeader' | 'timeToLiveAsLeader'>;
  /** Hides the internal leases, because a Go member forwards client requests without filtering them. */
  readonly internal?: InternalLeases;
}

export function leasePeerRoutes(deps: LeasePeerDeps): readonly (readonly [path: string, handler: Handler])[] {
  return [
    [leasesPath, onlyPost((body, respond) => renew(deps, body, respond))],
    [leaseBatchPath, onlyPost((body, respond) => renewAll(deps, body, respond))],
    [leasesInternalPath, onlyPost((body, respond) => timeToLive(deps, body, respond))],
  ];
}

function onlyPost(handle: (body: Uint8Array, respond: Respond) => void): Handler {
  return ({ method, body }, respond) => {
    if (method !== 'POST') return respond(wrongMethod);
    if (body.length > leaseBodyBytesMax) return respond(tooLarge);
    handle(body, respond);
  };
}

function renew({ lessor, internal = noInternalLeases }: LeasePeerDeps, body: Uint8Array, respond: Respond): void {
  const decoded = decodeGenerated(LeaseKeepAliveRequestSchema, body, 0, body.length);
  if (!decoded.ok) return respond(malformed);
  const id = decoded.message.ID as LeaseId;
  lessor.renewAsLeader(internal.maskInternal(id), {
    renewed(ttlSeconds) {
      if (ttlSeconds === 0) return respond(noSuchLease);
      const renewed = create(LeaseKeepAliveResponseSchema, { ID: id, TTL: BigInt(ttlSeconds) });
      respond(okResponse(toBinary(LeaseKeepAliveResponseSchema, renewed)));
    },
    failed: (error) => respond(failureResponse(error, 400)),
  });
}

function renewAll({ lessor, internal = noInternalLeases }: LeasePeerDeps, body: Uint8Array, respond: Respond): void {
  const ids = decodeLeaseBatch(body)?.map((id) => internal.maskInternal(id as LeaseId));
  if (ids === undefined) return respond(malformed);
  lessor.renewBatchAsLeader(ids, {
    renewed: (seconds) => respond(okResponse(encodeLeaseBatch(seconds.map((each) => BigInt(each ?? renewAlone))))),
    failed: (error) => respond(failureResponse(error, 400)),
  });
}

function timeToLive({ lessor, internal = noInternalLeases }: LeasePeerDeps, body: Uint8Array, respond: Respond): void {
  const decoded = decodeGenerated(LeaseInternalRequestSchema, body, 0, body.length);
  // etcd's handler panics if the inner request is missing.
  const request = decoded.ok ? decoded.message.LeaseTimeToLiveRequest : undefined;
  if (request === undefined) return respond(malformed);
  lessor.timeToLiveAsLeader(internal.maskInternal(request.ID as LeaseId), request.keys, {
    resolved(found) {
      if (found.grantedSeconds === 0) return respond(noSuchLease);
      const writer = new Writer(found.keys.length + 64);
      writeInternalTimeToLive(writer, request.ID as LeaseId, found);
      respond(okResponse(writer.bytes.subarray(0, writer.at)));
    },
    failed: (error) => {
      // etcd's text for a leader that steps down during the request.
      if (error === 'leaderChanged') respond(failureResponse('notPrimaryLessor', 500));
      else respond(failureResponse(error, 400));
    },
  });
}

function failureResponse(error: ErrorName, status: number): HttpResponse {
  return error === 'timeoutAppliedIndex' ? notAppliedInTime : errorResponse(status, errors[error].text);
}

function okResponse(body: Bytes): HttpResponse {
  return { status: 200, headers: { 'Content-Type': leaseBodyType }, body };
}
