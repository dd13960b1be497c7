/** The methods of `etcdserverpb.Maintenance` that concern the whole cluster: `MoveLeader` and `Downgrade`. */
import type { MemberId } from '../base/ids.js';
import type { Logger } from '../base/logger.js';
import { finalizeAction, shortVersion } from '../cluster/version.js';
import {
  DowngradeRequest_DowngradeAction as DowngradeAction,
  DowngradeRequestSchema,
  DowngradeResponseSchema,
  MoveLeaderRequestSchema,
  MoveLeaderResponseSchema,
} from '../gen/etcdserverpb/rpc_pb.js';
import type { TransferWaiter } from '../member/leadership/leader-transfer.js';
import type { Downgrades } from '../member/membership/downgrades.js';
import { errors } from '../wire/errors.js';
import type { Method } from '../wire/grpc/service.js';
import type { Answers } from './answers.js';
import { generatedHeader, generatedMethod, waitingClient } from './generated-method.js';

export interface ClusterMaintenanceParts {
  readonly answers: Answers;
  readonly log: Logger;
  readonly transfer: { move(to: MemberId, untilMs: number, waiter: TransferWaiter): void };
  readonly downgrades: Pick<Downgrades, 'validate' | 'enable' | 'cancel' | 'finalize'>;
  clusterVersion(): string | undefined;
}

export function clusterMaintenanceMethods(parts: ClusterMaintenanceParts): [string, Method][] {
  return [
    ['/etcdserverpb.Maintenance/MoveLeader', moveLeader(parts)],
    ['/etcdserverpb.Maintenance/Downgrade', downgrade(parts)],
  ];
}

function moveLeader({ answers, transfer }: ClusterMaintenanceParts): Method {
  return generatedMethod(answers, MoveLeaderRequestSchema, MoveLeaderResponseSchema, (request, reply) => {
    const { call } = reply;
    transfer.move(request.targetID as MemberId, call.deadlineMs, {
      isOperator: true,
      gone: () => call.ended,
      moved: () => reply.answer({}),
      failed: (error) => reply.refuse(error),
    });
  });
}

function downgrade({ answers, log, downgrades, clusterVersion }: ClusterMaintenanceParts): Method {
  return generatedMethod(answers, DowngradeRequestSchema, DowngradeResponseSchema, ({ action, version }, reply) => {
    // As in etcd, the response to VALIDATE has the cluster version from before the check, and the others have the
    // version after the action.
    const before = clusterVersion();
    const answer = (cluster = clusterVersion()) =>
      reply.answer({ header: generatedHeader(answers), version: shortVersion(cluster ?? '') });
    const client = waitingClient(reply.call);
    if (action === finalizeAction)
      return downgrades.finalize((error) => (error === undefined ? answer() : reply.refuse(error)), client);
    switch (action) {
      case DowngradeAction.VALIDATE:
        return downgrades.validate(version, (error) => (error === undefined ? answer(before) : reply.refuse(error)));
      case DowngradeAction.ENABLE:
        return downgrades.enable(
          version,
          (error) => {
            if (error === undefined) return answer();
            log.warn('reject downgrade request', { error: errors[error].text });
            reply.refuse(error);
          },
          client,
        );
      case DowngradeAction.CANCEL:
        // As in etcd, the response is OK even if the cancellation failed.
        return downgrades.cancel((error) => {
          if (error !== undefined) log.warn('failed to cancel downgrade', { error: errors[error].text });
          answer();
        }, client);
      default:
        reply.refuse('unknownMethod');
    }
  });
}
