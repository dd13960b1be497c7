/** Selects the endpoints for commands that query each member individually. */
import { clusterService } from '../../../gen/api.js';
import type { CommandFlag } from '../../command-tree.js';
import { on } from '../../flags.js';
import { endpointsOf, usesDiscovery } from '../connect.js';
import { errorText, exitCode, Failure } from '../failure.js';
import type { Session } from '../session.js';

export const clusterFlag: CommandFlag = on('cluster', 'use all endpoints from the cluster member list');

/** Returns `--endpoints`, or all members' client URLs if `--cluster` is set. */
export async function chosenEndpoints(session: Session): Promise<readonly string[]> {
  session.configure();
  // etcdctl ignores discovery here, and so would act on whatever listens at the default endpoint.
  const isTyped = (flag: string) => session.line.given.has(flag);
  const isNamed = session.isGiven('endpoints') && (isTyped('endpoints') || !isTyped('discovery-srv'));
  if (!session.isOn('cluster')) {
    if (isNamed || !usesDiscovery(session)) return session.text('endpoints').split(',');
    const found = await endpointsOf(session);
    if (found.length === 0) throw new Failure('discovery found no endpoint that may be used', exitCode.error);
    return found;
  }
  try {
    const { members } = await session.call(clusterService.memberList, { linearizable: true });
    return members.flatMap(({ clientURLs }) => clientURLs);
  } catch (cause) {
    throw new Failure(`failed to fetch endpoints from etcd cluster member list: ${errorText(cause)}`, exitCode.error);
  }
}
