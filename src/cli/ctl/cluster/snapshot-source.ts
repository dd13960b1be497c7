/** Picks the member from which `snapshot save` downloads, if several endpoints are given. etcdctl always refuses that. */
import { clusterService, maintenanceService } from '../../../gen/api.js';
import type { Session } from '../session.js';

const addressOf = (endpoint: string): string => endpoint.replace(/^\w+:\/\/|\/$/g, '');

/**
 * Returns a voter that has all writes acknowledged so far. Undefined if there is none, or unless all endpoints are known to
 * belong to one cluster: a script must not get an old snapshot, or one of the wrong cluster.
 */
export async function snapshotSource(session: Session, endpoints: readonly string[]): Promise<string | undefined> {
  const timeoutMs = session.durationMs('dial-timeout');
  const calls = await session.memberCalls();
  const statuses = await Promise.all(
    endpoints.map((endpoint) =>
      calls.call(maintenanceService.status, {}, { endpoint, timeoutMs }).catch(() => undefined),
    ),
  );
  const answers = endpoints.flatMap((endpoint, i) => (statuses[i] === undefined ? [] : [{ endpoint, ...statuses[i] }]));
  if (new Set(answers.map(({ header }) => header?.clusterId)).size !== 1) return undefined;
  const silent = endpoints.filter((_, i) => statuses[i] === undefined);
  for (const { endpoint, isLearner, leader, errors } of answers) {
    if (isLearner || leader === 0n || errors.some((error) => error.includes('CORRUPT'))) continue;
    // The member answers this only after it has caught up with the leader.
    const listed = await session
      .call(clusterService.memberList, { linearizable: true }, { endpoint })
      .catch(() => undefined);
    const known = listed?.members.flatMap(({ clientURLs }) => clientURLs.map(addressOf));
    if (known !== undefined) return silent.every((each) => known.includes(addressOf(each))) ? endpoint : undefined;
  }
  return undefined;
}
