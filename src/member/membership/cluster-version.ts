/**
 * Keeps the cluster's version up to date while this member leads. Once it has applied the first entry of its term, and
 * every 4 seconds after that, the leader asks all members for their versions and proposes the resulting cluster
 * version. It also ends a downgrade that has reached its target.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import { requestField } from '../../apply/request-field.js';
import { decideClusterVersion, isDowngradeComplete, shortVersion } from '../../cluster/version.js';
import { ClusterVersionSetRequestSchema, DowngradeInfoSetRequestSchema } from '../../gen/membershippb/membership_pb.js';
import { errors } from '../../wire/errors.js';
import { proposeInternal } from '../ports/internal-requests.js';
import { fetchVersions, type ServerVersions, type VersionDeps } from './server-versions.js';

/** Source: etcd `monitorVersionInterval`. */
const monitorEveryMs = 4000;

export class ClusterVersionMonitor {
  readonly #deps: VersionDeps;
  readonly #downgradeCheckMs: number;
  #isFetching = false;
  #isProposing = false;
  #nextCheckMs = 0;
  #nextDowngradeMs = 0;

  /** `downgradeCheckMs` is the interval at which the leader checks whether a downgrade is complete; 0 for never. */
  constructor(deps: VersionDeps, downgradeCheckMs: number) {
    this.#deps = deps;
    this.#downgradeCheckMs = downgradeCheckMs;
  }

  /** Called when this leader has applied the first entry of its term, and so may propose. */
  termOpened(): void {
    const nowMs = this.#deps.world.nowMs();
    this.#nextCheckMs = nowMs + monitorEveryMs;
    this.#nextDowngradeMs = nowMs + this.#downgradeCheckMs;
    this.#fetchVersions((servers) => this.#decide(servers));
  }

  tick(nowMs: number): void {
    if (this.#isFetching) return;
    if (nowMs >= this.#nextCheckMs) {
      this.#nextCheckMs = nowMs + monitorEveryMs;
      this.#fetchVersions((servers) => this.#decide(servers));
    } else if (this.#downgradeCheckMs > 0 && nowMs >= this.#nextDowngradeMs) {
      this.#nextDowngradeMs = nowMs + this.#downgradeCheckMs;
      if (this.#deps.members.downgrade.enabled) this.#fetchVersions((servers) => this.#endDowngrade(servers));
    }
  }

  #fetchVersions(done: (servers: ServerVersions) => void): void {
    this.#isFetching = true;
    fetchVersions(this.#deps, (servers) => {
      this.#isFetching = false;
      if (this.#deps.member.isLeader) done(servers);
    });
  }

  #decide(servers: ServerVersions): void {
    const { members, log } = this.#deps;
    const decision = decideClusterVersion({ cluster: members.version, servers, downgrade: members.downgrade });
    if (decision.kind === 'set') return this.#proposeVersion(decision.version);
    if (decision.kind === 'keep') return;
    const { from, version } = decision;
    const fields = { 'downgrade-target': members.downgrade.targetVersion, [from]: version };
    log.error(`Cannot downgrade from ${from} to downgrade-target`, fields);
    log.error('Failed to monitor cluster version', { error: 'invalid downgrade target' });
  }

  #proposeVersion(version: string): void {
    if (this.#isProposing) return;
    this.#isProposing = true;
    const { member, members, log } = this.#deps;
    const fields = { 'cluster-version': shortVersion(version) };
    if (members.version === undefined) log.info('setting up initial cluster version using v3 API', fields);
    else {
      const change = { from: shortVersion(members.version), to: shortVersion(version) };
      log.info('updating cluster version using v3 API', change);
    }
    const bytes = toBinary(ClusterVersionSetRequestSchema, create(ClusterVersionSetRequestSchema, { ver: version }));
    proposeInternal(member, requestField.clusterVersionSet, bytes, (error) => {
      this.#isProposing = false;
      if (error === undefined) log.info('cluster version is updated', fields);
      else log.warn('failed to update cluster version', { error: errors[error].text });
    });
  }

  #endDowngrade(servers: ServerVersions): void {
    const { member, members, log } = this.#deps;
    const { enabled, targetVersion } = members.downgrade;
    if (!enabled || !isDowngradeComplete(servers, targetVersion)) return;
    log.info('the cluster has been downgraded', { 'cluster-version': targetVersion });
    const bytes = toBinary(DowngradeInfoSetRequestSchema, create(DowngradeInfoSetRequestSchema, { enabled: false }));
    proposeInternal(member, requestField.downgradeInfoSet, bytes, (error) => {
      if (error !== undefined) log.warn('failed to cancel downgrade', { error: errors[error].text });
    });
  }
}
