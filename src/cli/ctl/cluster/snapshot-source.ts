/** Picks the member that `snapshot save` downloads from if several endpoints are given. etcdctl accepts only one. */
import { clusterService, maintenanceService } from '../../../gen/api.js';
import type { Session } from '../session.js';

const addressOf = (endpoint: string): string => endpoint.replace(/^\w+:\/\/|\/$/g, '');

/**
 * Returns the endpoint of an up-to-date voter. Returns undefined if there is none, or if the endpoints might belong to
 * different clusters, so that a script never saves stale data or the wrong cluster.
 */
export async function snapshotSource(session: Session, endpoints: readonly string[]): Promise<string | undefined> {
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
