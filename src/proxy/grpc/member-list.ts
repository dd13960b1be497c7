/** The proxy's `MemberList`. It lists proxies instead of members, because clients connect to the listed addresses. */
import { hostname } from 'node:os';
import { clusterService, MemberListResponse } from '../../gen/api.js';
import type { Method } from '../../wire/grpc/service.js';
import { encode } from '../../wire/proto/table-codec.js';
import type { ProxyMember, Registration } from './registration.js';

/** Lists the real members, for `quoratectl doctor`, which queries each of them. etcd's proxy has no such method. */
export const upstreamMemberList = { ...clusterService.memberList, path: '/quorate.Cluster/MemberList' };

/** Lists the registered proxies, or only this one if none is registered yet. */
export function memberListMethod(address: string, registration: Registration | undefined): Method {
  const self: ProxyMember = { name: hostname(), clientURLs: [address] };
  return {
    kind: 'unary',
    message(call) {
      const registered = registration?.members() ?? [];
      call.reply(encode(MemberListResponse, { members: registered.length === 0 ? [self] : registered }));
    },
  };
}
