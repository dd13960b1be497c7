/**
 * Remembers the cluster that a member without data is waiting for.
 *
 * Many start scripts pass the `--initial-*` flags only while the data directory is new. If the member is restarted during
 * its wait, it would otherwise found a cluster of one, and so would each of its peers.
 */
import type { Logger } from '../../base/logger.js';
import { Unservable } from '../../base/storage/unservable.js';
import { parseJson, stringField } from '../../base/text/json.js';
import { shellCommand } from '../../base/text/shell-word.js';
import { type BootstrapFlags, initialMembers } from '../../cluster/initial.js';
import { type Discovery, type DiscoveryContext, discover } from './discovery/discovery.js';
import type { RecordFile } from './record-file.js';

type Plan = Omit<BootstrapFlags, 'name'> & { readonly state: 'new' | 'existing' };

export interface PlanOptions extends Plan {
  /** Finds the initial cluster. `initialCluster` is then ignored. */
  readonly discovery?: Discovery | undefined;
  /** True if `initialCluster` was not set, and therefore names only this member. */
  readonly isDefaultCluster: boolean;
  /** Undefined for an in-memory member. It is empty during a discovery. */
  readonly planRecord?: RecordFile | undefined;
  readonly log: Logger;
}

/** Returns the cluster that the options name, or else the one that an earlier start was waiting for. */
export async function plannedCluster(options: PlanOptions & DiscoveryContext): Promise<Plan> {
  const { discovery, planRecord } = options;
  if (discovery === undefined && options.isDefaultCluster) return recordedPlan(options) ?? options;
  if (discovery !== undefined) planRecord?.write('');
  const found = discovery === undefined ? {} : await discover(discovery, options);
  const { initialCluster, token, state, advertisePeerUrls } = { ...options, ...found };
  const plan = { initialCluster, token, state, advertisePeerUrls };
  const members = initialMembers(initialCluster, token);
  if (members.ok && members.value.length > 1)
    planRecord?.write(JSON.stringify({ ...plan, advertisePeerUrls: advertisePeerUrls.join() }));
  else planRecord?.remove();
  return plan;
}

function recordedPlan({ planRecord, state, log }: PlanOptions): Plan | undefined {
  const text = planRecord?.read();
  if (planRecord === undefined || text === undefined) return undefined;
  const plan = parseJson(text);
  const initialCluster = stringField(plan, 'initialCluster');
  const toStartAlone = `to found a cluster of one instead, run ${shellCommand('rm', planRecord.path)}`;
  if (initialCluster === '')
    throw new Unservable(
      'this member has no data, and an earlier start was still looking for its cluster, but this one names none',
      `start it with the discovery or --initial-* flags of its first start; ${toStartAlone}`,
    );
  log.warn('continuing the first start of this member, whose initial cluster is no longer configured', {
    'initial-cluster': initialCluster,
    'what-to-do': `start the other members; ${toStartAlone}`,
  });
  return {
    initialCluster,
    token: stringField(plan, 'token'),
    state: stringField(plan, 'state') === 'existing' ? 'existing' : state,
    advertisePeerUrls: stringField(plan, 'advertisePeerUrls').split(','),
  };
}
