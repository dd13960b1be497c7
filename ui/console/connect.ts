/**
 * The browser's replacement for `src/cli/ctl/connect.ts`: the commands call this member through its JSON gateway, as
 * the user who is logged in.
 */
import type { Init, Method } from '../../src/base/message-table';
import { badArguments } from '../../src/cli/ctl/failure';
import type { Session } from '../../src/cli/ctl/session';
import type { Caller } from '../../src/client/caller';
import { EtcdError } from '../../src/client/errors';
import { grpcCode } from '../../src/wire/grpc/service';
import { fetchJson } from '../api/api';
import { errorMessage } from '../api/errors';
import { type Json, jsonOf, messageIn } from '../api/gateway-json';
import { running } from './node-shims';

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
};

/** The console can reach only the member that serves the dashboard. */
export const ownEndpoint = location.host;

class GatewayCaller implements Caller {
  readonly endpoints = [ownEndpoint];

  async call<Request, Response>(method: Method<Request, Response>, request: Init<Request>): Promise<Response> {
    const path = paths[method.path.replace(prefix, '')];
    if (path === undefined)
      throw new EtcdError(grpcCode.unimplemented, 'this command is not available in the browser: use quoratectl');
    try {
      return messageIn(
        method.response,
        await fetchJson<Json>(`v3/${path}`, jsonOf(method.request, request), running.stopped),
      );
    } catch (cause) {
      running.stopped.throwIfAborted();
      throw new EtcdError(grpcCode.unknown, errorMessage(cause));
    }
  }

  open(): never {
    throw new EtcdError(grpcCode.unimplemented, 'this command is not available in the browser: use quoratectl');
  }

  /** The page has logged in already. */
  async logIn(): Promise<void> {}

  close(): void {}
}

const identityFlags = ['user', 'password', 'auth-jwt-token', 'cert', 'key', 'context'];

/** Opens the channel. Rejects a command whose flags name another cluster or user. */
export async function openChannel(session: Session): Promise<Caller> {
  const isOwn = session.text('endpoints').replace(/^https?:\/\/|\/$/g, '') === ownEndpoint;
  if (!isOwn || session.isOn('cluster') || session.isGiven('discovery-srv'))
    throw badArguments(`the console can only connect to ${ownEndpoint}`);
  const identity = identityFlags.find((flag) => session.isGiven(flag));
  if (identity !== undefined)
    throw badArguments(`--${identity} cannot be used: commands run as the user who is logged in`);
  return new GatewayCaller();
}

/** Returns no credentials, because the dashboard keeps only a token. */
export const identityOf = () => Promise.resolve({});

export const contextSettings = (): ReadonlyMap<string, string> => new Map();

/** The browser cannot query DNS. `openChannel` rejects `--discovery-srv`. */
export const usesDiscovery = (): boolean => false;
export const endpointsOf = () => Promise.resolve([ownEndpoint]);
