/** Collects what `planStart` needs from both clusters, and explains its failures. */
import { idToHex } from '../../../base/ids.js';
import { EtcdError } from '../../../client/errors.js';
import { kvService, type ResponseHeader } from '../../../gen/api.js';
import { badArguments, exitCode, Failure } from '../failure.js';
import type { Session } from '../session.js';
import { type CheckpointStore, openCheckpoints } from './checkpoints.js';
import { feedsItself, ignoreDenial, type Route, rangeOf, type Side } from './route.js';
import { type ClusterState, planStart, type StartFailure, type StartPlan, type StartState } from './start-plan.js';

export interface Start {
  readonly plan: Exclude<StartPlan, { kind: 'fail' }>;
  readonly state: StartState;
  readonly checkpoints: CheckpointStore;
}

const failureTexts: Readonly<Record<StartFailure, string>> = {
  compacted: 'the source has compacted that revision',
  otherSource: 'the source is now another cluster, or has been restored',
  sourceWentBack: 'the source is now at an earlier revision, as after a restore',
  destinationReplaced: 'the destination is now another cluster, or has been restored',
};

export const clusterStateOf = (header: ResponseHeader | undefined): ClusterState => ({
  clusterId: idToHex(header?.clusterId ?? 0n),
  revision: header?.revision ?? 0,
});

export const countKeys = (side: Side, revision = 0) =>
  side.cluster.call(kvService.range, { ...rangeOf(side), countOnly: true, revision });

/** Throws, before any key is written, if the mirror would feed itself or miss changes. */
export async function prepareStart(session: Session, route: Route, endpoint: string): Promise<Start> {
  const source = clusterStateOf((await countKeys(route.source)).header);
  // The destination's user may be allowed to write, but not to read. An empty transaction needs no permission.
  const existing = await countKeys(route.destination).catch(ignoreDenial);
  const destination = clusterStateOf((existing ?? (await route.destination.cluster.call(kvService.txn, {}))).header);
  if (source.clusterId === destination.clusterId && (await feedsItself(route)))
    throw badArguments(
      'the destination is the source cluster, and the prefixes overlap, so the mirror would copy its own writes: choose another destination or --dest-prefix',
    );
  const checkpoints = await openCheckpoints(route, endpoint);
  const saved = checkpoints.load();
  const own = saved.find((each) => each.source.clusterId === source.clusterId);
  const state: StartState = {
    checkpoint: own ?? saved[0],
    isCheckpointCompacted: own !== undefined && (await isCompacted(route.source, own.source.revision)),
    source,
    destination,
    isDestinationEmpty: existing?.count === 0,
    firstRevision: session.number('rev') > 1 ? session.number('rev') : 0,
    startsOver: session.isOn('start-over'),
  };
  const plan = planStart(state);
  if (plan.kind !== 'fail') return { plan, state, checkpoints };
  throw new Failure(
    `cannot resume the mirror from revision ${state.checkpoint?.source.revision}, because ${failureTexts[plan.reason]}
To start over, delete the mirrored keys at the destination, and run this command again.
Or pass --start-over once, which keeps the keys that the source has deleted meanwhile.`,
    exitCode.error,
  );
}

async function isCompacted(source: Side, revision: number): Promise<boolean> {
  try {
    await countKeys(source, revision);
    return false;
  } catch (cause) {
    if (cause instanceof EtcdError && cause.is('compacted', 'futureRevision')) return cause.is('compacted');
    throw cause;
  }
}
