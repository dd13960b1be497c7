/**
 * Decides which failed calls are retried.
 *
 * A call that changes nothing is repeated whenever the server was not available. A write is repeated only if it has
 * certainly not been applied: the server never looked at it, or refused it with one of the errors below.
 *
 * Source: etcd's `client/v3/retry.go`, for the methods and for what a failed read means.
 */
import type { Bytes } from '../../base/bytes.js';
import { type RequestOp, TxnRequest } from '../../gen/api.js';
import { errors } from '../../wire/errors.js';
import { type GrpcCode, grpcCode } from '../../wire/grpc/service.js';
import { decode } from '../../wire/proto/table-codec.js';

/**
 *     never      the caller gets the error
 *     later      the cluster may recover at any time
 *     elsewhere  this member does not serve the call, but another one may
 *     loggedIn   the token is not valid any more
 */
export type RetryDecision = 'never' | 'later' | 'elsewhere' | 'loggedIn';

export interface Failure {
  readonly code: GrpcCode;
  readonly text: string;
  /** The server has certainly not begun to process the call. */
  readonly isUntouched: boolean;
}

const txn = '/etcdserverpb.KV/Txn';

/** As in etcd, this includes granting a lease, because one that nobody uses expires, and revoking one. */
const repeatable: ReadonlySet<string> = new Set([
  '/etcdserverpb.KV/Range',
  '/etcdserverpb.KV/RangeStream',
  '/etcdserverpb.Lease/LeaseGrant',
  '/etcdserverpb.Lease/LeaseRevoke',
  '/etcdserverpb.Lease/LeaseTimeToLive',
  '/etcdserverpb.Lease/LeaseLeases',
  '/etcdserverpb.Cluster/MemberList',
  '/etcdserverpb.Maintenance/Alarm',
  '/etcdserverpb.Maintenance/Status',
  '/etcdserverpb.Maintenance/Hash',
  '/etcdserverpb.Maintenance/HashKV',
  '/etcdserverpb.Maintenance/Snapshot',
  '/etcdserverpb.Auth/Authenticate',
  '/etcdserverpb.Auth/AuthStatus',
  '/etcdserverpb.Auth/UserGet',
  '/etcdserverpb.Auth/UserList',
  '/etcdserverpb.Auth/RoleGet',
  '/etcdserverpb.Auth/RoleList',
  '/v3electionpb.Election/Leader',
]);

/** The maintenance calls of etcd 3.5 pass on the errors of its `auth` package, which have other texts. */
const untranslated = {
  userEmpty: 'auth: user name is empty',
  invalidAuthToken: 'auth: invalid auth token',
  authOldRevision: 'auth: revision in header is old',
};

/** Errors of a request that no member has applied. `userEmpty` answers a request without a token. */
const repeats: ReadonlyMap<string, RetryDecision> = new Map<string, RetryDecision>([
  [errors.noLeader.text, 'later'],
  [errors.notSupportedForLearner.text, 'elsewhere'],
  [errors.notCapable.text, 'elsewhere'],
  [errors.invalidAuthToken.text, 'loggedIn'],
  [errors.authOldRevision.text, 'loggedIn'],
  [errors.userEmpty.text, 'loggedIn'],
  ...Object.values(untranslated).map((text) => [text, 'loggedIn'] as const),
]);

export function retryDecisionOf(path: string, message: Bytes, { code, text, isUntouched }: Failure): RetryDecision {
  const repeat = repeats.get(text);
  if (repeat !== undefined) return repeat;
  if (code !== grpcCode.unavailable) return 'never';
  return isUntouched || !isChange(path, message) ? 'later' : 'never';
}

/** Codes with which a call can end that was applied nevertheless. */
const doubtful: ReadonlySet<number> = new Set([
  grpcCode.canceled,
  grpcCode.unknown,
  grpcCode.deadlineExceeded,
  grpcCode.internal,
  grpcCode.unavailable,
]);

/** Whether an attempt that has failed like this may have been applied. */
export const mayHaveApplied = ({ code, text, isUntouched }: Failure): boolean =>
  doubtful.has(code) && !isUntouched && !repeats.has(text);

/** Whether the call changes something that matters if it is made twice. */
export const isChange = (path: string, message: Bytes): boolean =>
  !repeatable.has(path) && !(path === txn && isReadOnly(message));

/** Whether two members may be asked at the same time. They must not both grant a lease, because nobody would use one. */
export const canHedge = (path: string, message: Bytes): boolean =>
  !isChange(path, message) && path !== '/etcdserverpb.Lease/LeaseGrant';

function isReadOnly(message: Bytes): boolean {
  const { success, failure } = decode(TxnRequest, message);
  return [...success, ...failure].every(reads);
}

const reads = ({ requestRange, requestTxn }: RequestOp): boolean =>
  requestRange !== undefined ||
  (requestTxn !== undefined && [...requestTxn.success, ...requestTxn.failure].every(reads));

/** Whether a stream without a token was refused because the cluster has users now. etcd before 3.6 denies a watch. */
export const isTokenMissing = (reason: string): boolean =>
  [errors.userEmpty.text, untranslated.userEmpty, errors.permissionDenied.text].some((text) => reason.includes(text));

/** Whether a watch was canceled, or a stream has ended, because of the token. `reason` may contain more than the text. */
export const isTokenRefused = (reason: string): boolean =>
  [
    errors.invalidAuthToken.text,
    errors.authOldRevision.text,
    untranslated.invalidAuthToken,
    untranslated.authOldRevision,
  ].some((text) => reason.includes(text));
