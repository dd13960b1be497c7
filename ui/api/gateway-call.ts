/** Calls a gRPC method through the JSON gateway, for the code that the dashboard shares with `quoratectl`. */
import type { Init, Method } from '../../src/base/message-table';
import { EtcdError, errorOf, isTooLarge } from '../../src/client/errors';
import { errors } from '../../src/wire/errors';
import { type GrpcCode, grpcCode } from '../../src/wire/grpc/service';
import { fetchJson } from './api';
import { ApiError, errorMessage, mayHaveApplied } from './errors';
import { type Json, jsonOf, messageIn } from './gateway-json';

const prefix = '/etcdserverpb.';
/** The gateway path of each method. */
const paths: Readonly<Record<string, string>> = {
  'KV/Range': 'kv/range',
  'KV/Put': 'kv/put',
  'KV/DeleteRange': 'kv/deleterange',
  'KV/Txn': 'kv/txn',
  'KV/Compact': 'kv/compaction',
  'Lease/LeaseGrant': 'lease/grant',
  'Lease/LeaseRevoke': 'lease/revoke',
  'Lease/LeaseTimeToLive': 'lease/timetolive',
  'Lease/LeaseLeases': 'lease/leases',
  'Cluster/MemberAdd': 'cluster/member/add',
  'Cluster/MemberRemove': 'cluster/member/remove',
  'Cluster/MemberUpdate': 'cluster/member/update',
  'Cluster/MemberPromote': 'cluster/member/promote',
  'Cluster/MemberList': 'cluster/member/list',
  'Maintenance/Status': 'maintenance/status',
  'Maintenance/HashKV': 'maintenance/hashkv',
  'Maintenance/Alarm': 'maintenance/alarm',
  'Maintenance/Defragment': 'maintenance/defragment',
  'Maintenance/MoveLeader': 'maintenance/transfer-leadership',
  'Maintenance/Downgrade': 'maintenance/downgrade',
  'Auth/AuthEnable': 'auth/enable',
  'Auth/AuthDisable': 'auth/disable',
  'Auth/AuthStatus': 'auth/status',
  'Auth/UserAdd': 'auth/user/add',
  'Auth/UserGet': 'auth/user/get',
  'Auth/UserList': 'auth/user/list',
  'Auth/UserDelete': 'auth/user/delete',
  'Auth/UserChangePassword': 'auth/user/changepw',
  'Auth/UserGrantRole': 'auth/user/grant',
  'Auth/UserRevokeRole': 'auth/user/revoke',
  'Auth/RoleAdd': 'auth/role/add',
  'Auth/RoleGet': 'auth/role/get',
  'Auth/RoleList': 'auth/role/list',
  'Auth/RoleDelete': 'auth/role/delete',
  'Auth/RoleGrantPermission': 'auth/role/grant',
  'Auth/RoleRevokePermission': 'auth/role/revoke',
  '/quorate.History/Writes': 'history/writes',
  '/quorate.History/RevisionAt': 'history/revision-at',
  '/quorate.Indexes/Covering': 'indexes/covering',
};

/** Rejects with an `EtcdError`, as the client does. */
export async function callGateway<Request, Response>(
  method: Method<Request, Response>,
  request: Init<Request>,
  signal?: AbortSignal,
): Promise<Response> {
  const path = paths[method.path.replace(prefix, '')];
  // Not an `EtcdError`, which a caller would take for a statement about the member.
  if (path === undefined) throw new Error(`the dashboard cannot call ${method.path}: use quoratectl in a shell`);
  const json = await fetchJson<Json>(`v3/${path}`, jsonOf(method.request, request), signal).catch((cause) => {
    throw etcdErrorOf(cause);
  });
  return messageIn(method.response, json);
}

/** Converts the failure of a request to the error that a gRPC client would get. */
export function etcdErrorOf(cause: unknown): EtcdError {
  const context = { isOutcomeUnknown: mayHaveApplied(cause) };
  if (cause instanceof DOMException && cause.name === 'TimeoutError')
    return EtcdError.of('contextDeadlineExceeded', context);
  const text = errorMessage(cause);
  return errorOf(cause instanceof ApiError ? codeOf(text) : grpcCode.unavailable, text, context);
}

/** An `ApiError` has only the text, but each of the member's texts has one code. */
function codeOf(text: string): GrpcCode {
  const error = new EtcdError(grpcCode.unknown, text);
  if (error.error !== undefined) return errors[error.error].code;
  return isTooLarge(error) ? grpcCode.resourceExhausted : grpcCode.unknown;
}
