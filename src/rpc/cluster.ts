/** `etcdserverpb.Cluster`: lists and changes the members of the cluster. */
import type { MemberId } from '../base/ids.js';
import { parseMemberUrls } from '../base/urls.js';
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
import type { ChangeWaiter } from '../member/membership/reconfiguration.js';
import type { Call, Method } from '../wire/grpc/service.js';
import type { Answers } from './answers.js';
import {
  generatedHeader,
  generatedMethod,
  type Reply,
  unguardedMethod,
  waitingClient,
  whenConfirmed,
} from './generated-method.js';

export interface ClusterParts {
  readonly answers: Answers;
  readonly members: { list(): readonly Member[] };
  readonly changes: {
    newMember(peerUrls: readonly string[], isLearner: boolean): Member;
    add(member: Member, waiter: ChangeWaiter): void;
    remove(id: MemberId, waiter: ChangeWaiter): void;
    update(id: MemberId, peerUrls: readonly string[], waiter: ChangeWaiter): void;
    promote(id: MemberId, token: string | undefined, waiter: ChangeWaiter): void;
  };
}

export function clusterMethods({ answers, members, changes }: ClusterParts): [string, Method][] {
  const header = () => ({ ...generatedHeader(answers), revision: 0n });
  const path = (name: string) => `/etcdserverpb.Cluster/${name}`;
  const list = generatedMethod(answers, MemberListRequestSchema, MemberListResponseSchema, (request, reply) => {
    const answer = () => reply.answer({ header: header(), members: members.list().map(listed) });
    if (request.linearizable) answers.member.readIndex(whenConfirmed(reply, answer));
    else answer();
  });
  const add = unguardedMethod(answers, MemberAddRequestSchema, MemberAddResponseSchema, (request, reply) => {
    const urls = parseMemberUrls(request.peerURLs);
    if (!urls.ok) return reply.refuse('memberBadUrls');
    if (reply.admitted() === undefined) return;
    const added = changes.newMember(urls.value, request.isLearner);
    const member = listed(added);
    changes.add(
      added,
      whenChanged(answers, reply, (now) => reply.answer({ header: header(), member, members: now.map(listed) })),
    );
  });
  const remove = generatedMethod(answers, MemberRemoveRequestSchema, MemberRemoveResponseSchema, (request, reply) => {
    changes.remove(
      request.ID as MemberId,
      whenChanged(answers, reply, (now) => reply.answer({ header: header(), members: now.map(listed) })),
    );
  });
  // As in etcd, an update accepts any text as a URL.
  const update = generatedMethod(answers, MemberUpdateRequestSchema, MemberUpdateResponseSchema, (request, reply) => {
    changes.update(
      request.ID as MemberId,
      request.peerURLs,
      whenChanged(answers, reply, (now) => reply.answer({ header: header(), members: now.map(listed) })),
    );
  });
  const promote = generatedMethod(
    answers,
    MemberPromoteRequestSchema,
    MemberPromoteResponseSchema,
    (request, reply) => {
      changes.promote(
        request.ID as MemberId,
        tokenOf(reply.call),
        whenChanged(answers, reply, (now) => reply.answer({ header: header(), members: now.map(listed) })),
      );
    },
  );
  return [
    [path('MemberList'), list],
    [path('MemberAdd'), add],
    [path('MemberRemove'), remove],
    [path('MemberUpdate'), update],
    [path('MemberPromote'), promote],
  ];
}

function whenChanged(
  { guard }: Answers,
  reply: Pick<Reply<never>, 'refuse' | 'call'>,
  answer: (members: readonly Member[]) => void,
): ChangeWaiter {
  const refusal = () => {
    const caller = guard.identify(reply.call);
    return typeof caller === 'string' ? caller : guard.root(caller);
  };
  return { changed: answer, failed: (error) => reply.refuse(error), refusal, ...waitingClient(reply.call) };
}

const tokenOf = (call: Call) => call.metadata('token') ?? call.metadata('authorization');

const listed = ({ id, name, peerUrls, clientUrls, isLearner }: Member) => ({
  ID: id,
  name,
  peerURLs: [...peerUrls],
  clientURLs: [...clientUrls],
  isLearner,
});
