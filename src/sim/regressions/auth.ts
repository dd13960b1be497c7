/** A bug that Quorate once had with certificate authentication. */
import { create, type DescMessage, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import * as pb from '../../gen/etcdserverpb/rpc_pb.js';
import { assertEq } from '../checkers/checker.js';
import { DirectCall } from '../clients/calls.js';
import { certificateUser } from '../machine/host.js';
import type { Scenario } from '../runs/scenario.js';
import type { ScriptedCluster } from '../runs/scripted-cluster.js';

async function enableAuth(cluster: ScriptedCluster): Promise<void> {
  const callAuth = async <Request extends DescMessage>(
    method: string,
    schema: Request,
    request: MessageInitShape<Request>,
  ) => {
    const path = `/etcdserverpb.Auth/${method}`;
    const call = new DirectCall(cluster.hostOf(cluster.leader), (host, fn) => cluster.enter(host, fn), path, {});
    call.write(toBinary(schema, create(schema, request)));
    await cluster.until(() => call.ended, method);
    assertEq(`status of ${method}`, String(call.status?.code), '0');
  };
  for (const name of ['root', certificateUser]) {
    await callAuth('UserAdd', pb.AuthUserAddRequestSchema, { name, options: { noPassword: true } });
    await callAuth('UserGrantRole', pb.AuthUserGrantRoleRequestSchema, { user: name, role: 'root' });
  }
  await callAuth('AuthEnable', pb.AuthEnableRequestSchema, {});
}

export const auth: readonly Scenario[] = [
  {
    name: "a certificate's watch goes on after a snapshot that adds its user and enables authentication",
    cluster: { member: { usersByCertificate: true } },
    /** Treats the certificate's user like a password login, which the snapshot invalidates. */
    fault({ assembled }) {
      const { guard } = assembled;
      const { refresh } = guard;
      guard.refresh = (caller) =>
        guard.allowsAll || assembled.auth.isCallValid(caller.username, caller.authRevision)
          ? refresh.call(guard, caller)
          : 'invalidAuthToken';
    },
    violation: /^the end of the watch: found authentication has changed/,
    async play(cluster) {
      const { follower } = cluster;
      const watch = cluster.clientOf(follower).watch();
      await cluster.settle();
      const { call } = watch;
      await cluster.fallBehind(follower, () => enableAuth(cluster));
      cluster.network.openAll();
      await cluster.settle();
      assertEq('the end of the watch', call?.status?.text ?? 'none', 'none');
    },
  },
];
