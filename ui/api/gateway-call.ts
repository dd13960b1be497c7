/** Calls a gRPC method through the JSON gateway, for the code that the dashboard shares with `quoratectl`. */
import type { Init, Method } from '../../src/base/message-table';
import { EtcdError } from '../../src/client/errors';
import { grpcCode } from '../../src/wire/grpc/service';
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
  '/quorate.Indexes/Covering': 'indexes/covering',
};

export const notInBrowser = () =>
  new EtcdError(grpcCode.unimplemented, 'this command is not available in the browser: use quoratectl');

/** Rejects with an `EtcdError`, as the client does. */
export async function callGateway<Request, Response>(
  method: Method<Request, Response>,
  request: Init<Request>,
  signal?: AbortSignal,
): Promise<Response> {
  const path = paths[method.path.replace(prefix, '')];
  if (path === undefined) throw notInBrowser();
  try {
    return messageIn(method.response, await fetchJson<Json>(`v3/${path}`, jsonOf(method.request, request), signal));
  } catch (cause) {
    const code = cause instanceof ApiError ? grpcCode.unknown : grpcCode.unavailable;
    throw new EtcdError(code, errorMessage(cause), { isOutcomeUnknown: mayHaveApplied(cause) });
  }
}
