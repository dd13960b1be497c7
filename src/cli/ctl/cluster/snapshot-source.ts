/**
 * Picks the member that `snapshot save` downloads from, and confirms that it has every acknowledged write. A member
 * sends its own state even without a quorum, because disaster recovery needs that. etcdctl accepts only one endpoint,
 * and confirms nothing.
 */
import { errorText } from '../../../base/error-text.js';
import { EtcdError } from '../../../client/errors.js';
import { clusterService, kvService, maintenanceService } from '../../../gen/api.js';
import { grpcCode } from '../../../wire/grpc/service.js';
import { exitCode, Failure, goErrorText, isExpected, isNoResponse } from '../failure.js';
import { requestAt } from '../metrics.js';
import type { Session } from '../session.js';

export const staleFlag = 'allow-stale';

const staleAdvice = `Hint: the member could not confirm that it is up to date, for example because the cluster has no quorum. Add --${staleFlag} to save its own state, which may lack acknowledged writes.`;

const addressOf = (endpoint: string): string => endpoint.replace(/^\w+:\/\/|\/$/g, '');

export interface SnapshotSource {
  readonly endpoint: string;
  /** The snapshot must have this revision, because a balancer may send the download to another member. 0 if unknown. */
  readonly revisionMin: number;
}

/** Returns the endpoint to download from. Throws unless it is up to date, or the user accepts stale data. */
export async function snapshotSource(session: Session, endpoints: readonly string[]): Promise<SnapshotSource> {
  const [only] = endpoints;
  const endpoint = endpoints.length === 1 ? only : await pickVoter(session, endpoints);
  if (endpoint === undefined) {
    const text = `snapshot must be requested to one selected node, not multiple [${endpoints.join(' ')}]`;
    const hint = `Hint: name one member. Without a quorum, add --${staleFlag} to save its own state, which may lack acknowledged writes.`;
    throw new Failure(`${text}\n${hint}`, exitCode.interrupted);
  }
  return { endpoint, revisionMin: session.isOn(staleFlag) ? 0 : await confirmRead(session, endpoint) };
}

/** Resolves once the member has applied every write that was acknowledged before the call, with its revision or 0. */
async function confirmRead(session: Session, endpoint: string): Promise<number> {
  try {
    const response = await session
      .call(kvService.range, { key: Uint8Array.of(0), countOnly: true }, { endpoint })
      .catch((cause) => {
        if (cause instanceof EtcdError && cause.is('notSupportedForLearner'))
          return confirmAtLearner(session, endpoint);
        throw cause;
      });
    return response?.header?.revision ?? 0;
  } catch (cause) {
    if (!isExpected(cause)) throw cause;
    const needsQuorum =
      isNoResponse(cause) ||
      cause instanceof Failure ||
      (cause instanceof EtcdError && cause.code === grpcCode.unavailable);
    throw new Failure(needsQuorum ? `${goErrorText(cause)}\n${staleAdvice}` : goErrorText(cause), exitCode.interrupted);
  }
}

/**
 * A learner rejects linearizable reads, and does not list the voters. But its readiness check gets a read index from
 * the leader, and waits until that is applied. etcd has the same check since 3.5.11.
 */
async function confirmAtLearner(session: Session, endpoint: string): Promise<undefined> {
  const request = { method: 'GET', path: '/readyz/linearizable_read', timeoutMs: session.connectTimeoutMs } as const;
  const problem = await requestAt(session, endpoint, request).then(
    ({ status, body }) => (status === 200 ? undefined : body.trim().split('\n')[0] || `status ${status}`),
    errorText,
  );
  if (problem !== undefined)
    throw new Failure(`the learner could not confirm a read: ${problem}`, exitCode.interrupted);
}

/**
 * Returns the endpoint of an up-to-date voter. Returns undefined if there is none, or if the endpoints might belong to
 * different clusters, so that a script never saves stale data or the wrong cluster.
 */
async function pickVoter(session: Session, endpoints: readonly string[]): Promise<string | undefined> {
  const timeoutMs = session.durationMs('dial-timeout');
  const calls = await session.memberCalls();
  const statuses = await Promise.all(
    endpoints.map((endpoint) =>
      calls.call(maintenanceService.status, {}, { endpoint, timeoutMs }).catch(() => undefined),
    ),
  );
  const replies = endpoints.flatMap((endpoint, i) => (statuses[i] === undefined ? [] : [{ endpoint, ...statuses[i] }]));
  if (new Set(replies.map(({ header }) => header?.clusterId)).size !== 1) return undefined;
  const down = endpoints.filter((_, i) => statuses[i] === undefined);
  for (const { endpoint, isLearner, leader, errors } of replies) {
    if (isLearner || leader === 0n || errors.some((error) => error.includes('CORRUPT'))) continue;
    // A linearizable request proves that the member has caught up with the leader.
    const listed = await session
      .call(clusterService.memberList, { linearizable: true }, { endpoint })
      .catch(() => undefined);
    const known = listed?.members.flatMap(({ clientURLs }) => clientURLs.map(addressOf));
    if (known !== undefined) return down.every((each) => known.includes(addressOf(each))) ? endpoint : undefined;
  }
  return undefined;
}
