/** Collects what `planStart` needs from both clusters, and explains its failures. */
import { idToHex } from '../../../base/ids.js';
import { countText } from '../../../base/text/count-text.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { kvService, type ResponseHeader } from '../../../gen/api.js';
import { exitCode, Failure } from '../failure.js';
import type { Session } from '../session.js';
import { type CheckpointStore, isCheckpointKey, openCheckpoints } from './checkpoints.js';
import { digestAt, hasKeyBefore, hasLostWrites, mayHoldDeleted, spareEntriesOf, surplusOf } from './compare.js';
import { countKeys, destinationKey, ignoreDenial, keyOf, type Route } from './route.js';
import {
  type Checkpoint,
  type ClusterState,
  planStart,
  type RunPlan,
  type StartFailure,
  type StartState,
} from './start-plan.js';

export interface Start {
  readonly plan: RunPlan;
  readonly state: StartState;
  readonly checkpoints: CheckpointStore;
  readonly isDestinationEmpty: boolean;
  /** What the checkpoints of this run begin with. */
  readonly origin: Pick<Checkpoint, 'isSeeded' | 'lastSourcePut'>;
}

const listedKeysMax = 1000;

/** Clusters with the same peer URLs and token have one ID, so their mirrors cannot be told apart. */
export const sharedIdAdvice =
  'If another source with the same cluster ID is mirrored there, give each one its own --dest-prefix.';

const failureTexts: Readonly<Record<StartFailure, string>> = {
  noCheckpoint: 'the destination may have been mirrored before, but there is no checkpoint',
  compacted: "the source has compacted the checkpoint's revision",
  otherSource: 'the checkpoint is that of another source, or the source has been restored',
  sourceRestored: "the source's history does not match the checkpoint, as after a restore",
  destinationReplaced: 'the destination is now another cluster, or has been restored',
  emptied: 'the destination has been emptied',
};

const clusterStateOf = (header: ResponseHeader | undefined): ClusterState => ({
  clusterId: idToHex(header?.clusterId ?? 0n),
  revision: header?.revision ?? 0,
});

/** `keyCount` is that of the destination's range, or undefined if its user may write, but not read. */
export async function observeClusters(route: Route) {
  const source = clusterStateOf((await countKeys(route.source)).header);
  const existing = await countKeys(route.destination).catch(ignoreDenial);
  // An empty transaction needs no permission.
  const destination = clusterStateOf((existing ?? (await route.destination.cluster.call(kvService.txn, {}))).header);
  return { source, destination, keyCount: existing?.count };
}

/** Throws, before any key is written, if the mirror would miss deletions. */
export async function prepareStart(session: Session, route: Route, endpoint: string): Promise<Start> {
  const warn = (text: string) => session.output.err(`Warning: ${text}\n`);
  const checkpoints = await openCheckpoints(route, endpoint, warn);
  // Load before observing the clusters, because another mirror on this route may be advancing the checkpoint.
  const saved = checkpoints.load();
  const { source, destination, keyCount } = await observeClusters(route);
  const own = saved.find((each) => each.source.clusterId === source.clusterId);
  const surplus = keyCount === undefined ? undefined : await surplusOf(route, source.revision);
  // Other mirrors keep their checkpoints in this range if it is the whole key space.
  for (const name of surplus ?? []) if (isCheckpointKey(destinationKey(route, keyOf(name)))) surplus?.delete(name);
  const firstRevision = session.number('rev') > 1 ? session.number('rev') : 0;
  const startsOver = session.isOn('start-over');
  const mayHaveUnknownKeys = saved.length === 0 && firstRevision === 0 && surplus?.size !== 0;
  const state: StartState = {
    checkpoint: own ?? saved[0],
    digestAtCheckpoint: own && (await digestAt(route.source, own.source.revision)),
    source,
    destination: { ...destination, spareEntries: await spareEntriesOf(route.destination) },
    hasLostWrites: (await hasLostWrites(route.destination, own?.destination ?? {}).catch(ignoreDenial)) ?? false,
    hasLostSourcePut: await hasLostWrites(route.source, { lastPut: own?.lastSourcePut }),
    lacksOlderKeys: firstRevision > 0 && keyCount === 0 && (await hasKeyBefore(route.source, firstRevision)),
    surplus,
    looksMirrored:
      mayHaveUnknownKeys &&
      !startsOver &&
      (await mayHoldDeleted(await session.channel(), route, surplus, source.revision)),
    firstRevision,
    startsOver,
  };
  const plan = planStart(state);
  if (plan.kind === 'fail') throw new Failure(explain(plan.reason, route, state), exitCode.error);
  if (mayHaveUnknownKeys && surplus !== undefined)
    warn(`the destination keeps ${countText(surplus.size, 'key')} that the source lacks.`);
  const from = { ...plan.from, keyDigest: plan.from.keyDigest ?? (await digestAt(route.source, plan.from.revision)) };
  const origin = plan.copyRevision === undefined ? { isSeeded: (keyCount ?? 0) > 0 } : (firstRevision > 0 && own) || {};
  return { plan: { ...plan, from }, state, checkpoints, isDestinationEmpty: keyCount === 0, origin };
}

function explain(reason: StartFailure, route: Route, { surplus, firstRevision }: StartState): string {
  if (firstRevision > 0)
    return `cannot resume, because ${failureTexts[reason]}\nTo start over with a full copy, leave out --rev.`;
  const isUnreadable = reason === 'noCheckpoint' && surplus === undefined;
  const why = isUnreadable ? 'there is no checkpoint, and the destination may not be read' : failureTexts[reason];
  const hint = reason === 'sourceRestored' ? `\n${sharedIdAdvice}` : '';
  const cause = `cannot tell which keys the source has deleted, because ${why}${hint}`;
  if (surplus === undefined)
    return `${cause}\nTo start over, delete any mirrored keys at the destination, and pass --start-over once.`;
  const listed = [...surplus].slice(0, listedKeysMax).map((name) => visibleText(destinationKey(route, keyOf(name))));
  if (surplus.size > listed.length) listed.push('...');
  return `${cause}
The destination has ${countText(surplus.size, 'key')} that the source lacks:
${listed.map((key) => `  ${key}`).join('\n')}
To start over, delete those that are not the destination's own, or all mirrored keys, and run this command again.
If the destination has keys of its own, add --start-over once, which keeps them.`;
}
