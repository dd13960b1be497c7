/** `etcdserverpb.Cluster`: lists and changes the members of the cluster. */
import type { DescMessage } from '@bufbuild/protobuf';
import { parseMemberUrls } from '../base/addresses/urls.js';
import type { MemberId } from '../base/ids.js';
import type { Member } from '../cluster/member.js';
import {
  MemberAddRequestSchema,
  MemberAddResponseSchema,
  MemberListRequestSchema,
  MemberListResponseSchema,
  MemberPromoteRequestSchema,
  MemberPromoteResponseSchema,
  MemberRemoveRequestSchema,
  MemberRemoveResponseSchema,
  MemberUpdateRequestSchema,
  MemberUpdateResponseSchema,
} from '../gen/etcdserverpb/rpc_pb.js';
import type { ChangeWaiter, Reconfiguration } from '../member/membership/reconfiguration.js';
import type { Call, Method } from '../wire/grpc/service.js';
import { generatedHeader, generatedMethod, type Reply, unguardedMethod } from './generated-method.js';
import type { Responder } from './responder.js';

export interface ClusterDeps {
  readonly responder: Responder;
  readonly members: { list(): readonly Member[] };
  readonly changes: Pick<Reconfiguration, 'newMember' | 'add' | 'remove' | 'update' | 'promote'>;
}

export function clusterMethods({ responder, members, changes }: ClusterDeps): [string, Method][] {
  const header = () => ({ ...generatedHeader(responder), revision: 0n });
  const path = (name: string) => `/etcdserverpb.Cluster/${name}`;
  const changeWaiter = (reply: Reply<DescMessage>, added?: Member): ChangeWaiter => ({
    context: reply,
    changed: (updated) =>
      reply.send({ header: header(), member: added && toProto(added), members: updated.map(toProto) }),
    failed: (error) => reply.reject(error),
  });
  const list = generatedMethod(responder, MemberListRequestSchema, MemberListResponseSchema, (request, reply) => {
    const respond = () => reply.send({ header: header(), members: members.list().map(toProto) });
    if (request.linearizable) reply.afterReadIndex(respond);
    else respond();
  });
  const add = unguardedMethod(responder, MemberAddRequestSchema, MemberAddResponseSchema, (request, reply) => {
    const urls = parseMemberUrls(request.peerURLs);
    if (!urls.ok) return reply.reject('memberBadUrls');
    if (reply.requireCaller() === undefined) return;
    const added = changes.newMember(urls.value, request.isLearner);
    changes.add(added, changeWaiter(reply, added));
  });
  const remove = generatedMethod(responder, MemberRemoveRequestSchema, MemberRemoveResponseSchema, ({ ID }, reply) =>
    changes.remove(ID as MemberId, changeWaiter(reply)),
  );
  const update = generatedMethod(responder, MemberUpdateRequestSchema, MemberUpdateResponseSchema, (request, reply) => {
    // etcd accepts any text here, and its members then crash at every start.
    const urls = request.peerURLs.map((url) => url.trim());
    if (parseMemberUrls(urls).ok) changes.update(request.ID as MemberId, urls, changeWaiter(reply));
    else reply.reject(members.list().some(({ id }) => id === request.ID) ? 'memberBadUrls' : 'memberNotFound');
  });
  const promote = generatedMethod(responder, MemberPromoteRequestSchema, MemberPromoteResponseSchema, ({ ID }, reply) =>
    // Without v3 users, the leader needs no token, and one of v2's root would show it the password.
    changes.promote(ID as MemberId, responder.guard.allowsAll ? undefined : tokenOf(reply.call), changeWaiter(reply)),
  );
  return [
    [path('MemberList'), list],
    [path('MemberAdd'), add],
    [path('MemberRemove'), remove],
    [path('MemberUpdate'), update],
    [path('MemberPromote'), promote],
  ];
}

const tokenOf = (call: Call) => call.metadata('token') ?? call.metadata('authorization');

const toProto = ({ id, name, peerUrls, clientUrls, isLearner }: Member) => ({
  ID: id,
  name,
  peerURLs: [...peerUrls],
  clientURLs: [...clientUrls],
  isLearner,
});
