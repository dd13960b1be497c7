/**
 * `quoratectl reconcile check`. With the pod management policy `Parallel`, Kubernetes replaces a StatefulSet's pods
 * from the highest ordinal down. It waits for each new pod, but ignores lower ordinals and the disruption budget.
 *
 * With the MaxUnavailableStatefulSet feature gate, Kubernetes stops a ready pod only if all others are ready. The gate
 * is on in 1.35.0 to 1.35.3 (which wait for unready pods) and from 1.37 (which replaces them first).
 */
import { quorumOf } from '../../cluster/readiness.js';
import { exitCode, Failure } from '../ctl/failure.js';
import type { Session } from '../ctl/session.js';
import { configMapData, isPodReady, type RolloutConfig, replicasOf, rolloutConfigOf } from './api-server.js';

/** A check that takes longer than this is repeated once, because its result may be stale. */
const checkAgeMsMax = 4000;

export async function checkRollout(session: Session): Promise<void> {
  const statefulSet = session.onlyArgument('reconcile check needs the name of a StatefulSet');
  const restore = session.text('restored-to');
  const installed = restore === '' ? undefined : await configMapData(statefulSet);
  if (installed !== undefined && installed['restored-to'] !== restore)
    throw new Failure(
      'backup.restoreTo cannot be set or changed on an installed release, and neither can backup.to while it is set',
      exitCode.error,
    );
  const replicas = Number(session.text('replicas'));
  const startedMs = performance.now();
  let down = await blockingPods(statefulSet, replicas);
  if (performance.now() - startedMs > checkAgeMsMax) down = await blockingPods(statefulSet, replicas);
  if (down === undefined) return session.print('A rollout will not break the quorum.\n');
  throw new Failure(
    `a rollout would break the quorum, because these pods are not ready: ${down.join(', ')}. ` +
      "Fix them first, or set the chart's value skipQuorumCheck for one upgrade and accept an outage",
    exitCode.error,
  );
}

/**
 * Returns the unready pods if a rollout would break the quorum. `desired` is the new replica count, or 0 to keep it.
 */
async function blockingPods(statefulSet: string, desired: number): Promise<readonly string[] | undefined> {
  // The StatefulSet may not exist yet, because Argo CD also runs this hook before the first install.
  const pods = Array.from({ length: (await replicasOf(statefulSet)) ?? 0 }, (_, i) => `${statefulSet}-${i}`);
  const ready = await Promise.all(pods.map(isPodReady));
  const replicas = desired || pods.length;
  const isSafe =
    keepsQuorum(ready, replicas) ||
    keepsQuorum(ready, replicas, limitsUnavailablePods(await rolloutConfigOf(statefulSet)));
  return isSafe ? undefined : pods.filter((_, i) => !ready[i]);
}

/**
 * Whether Kubernetes enforces `maxUnavailable: 1` during a rollout. The field alone does not prove that, because it
 * stays set after the feature gate is turned off, as it was from 1.35.4 to 1.36.
 */
export function limitsUnavailablePods({ maxUnavailable, version = '' }: RolloutConfig): boolean {
  const [, minor, patch] = (/^v1\.(\d+)\.(\d+)/.exec(version) ?? []).map(Number);
  if (minor === undefined || patch === undefined) return false;
  return maxUnavailable === 1 && minor !== 36 && !(minor === 35 && patch >= 4);
}

/**
 * Whether a rollout preserves the quorum. `ready` is indexed by pod ordinal, and `replicas` is the count after the
 * rollout. `isLimited` is true if Kubernetes enforces `maxUnavailable: 1`.
 */
export function keepsQuorum(ready: readonly boolean[], replicas: number, isLimited = false): boolean {
  const count = (pods: readonly boolean[]) => pods.filter(Boolean).length;
  // The quorum is already lost, and the rollout may be the fix.
  if (count(ready) < quorumOf(ready.length)) return true;
  const remaining = ready.slice(0, replicas);
  const { length } = remaining;
  if (count(remaining) < quorumOf(length)) return false;
  if (isLimited) return true;
  const upWithout = (i: number) => count(remaining.slice(0, i)) + (length - 1 - i);
  // With fewer than three members, any restart causes an outage, so the rollout is allowed.
  return length < 3 || remaining.every((_, i) => upWithout(i) >= quorumOf(length));
}
