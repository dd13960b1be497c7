/**
 * Keeps the cluster's version up to date while this member leads. When its term opens, and every 4 seconds after that,
 * the leader asks all members for their versions and proposes the resulting cluster version. It also ends a downgrade
 * that has reached its target.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import { requestField } from '../../apply/request-field.js';
import { decideClusterVersion, downgradeDone, shortVersion } from '../../cluster/version.js';
import { ClusterVersionSetRequestSchema, DowngradeInfoSetRequestSchema } from '../../gen/membershippb/membership_pb.js';
import { errors } from '../../wire/errors.js';
import { proposeOwn } from '../ports/own-requests.js';
import { askVersions, type Servers, type VersionParts } from './server-versions.js';

/** Source: etcd `monitorVersionInterval`. */
const monitorEveryMs = 4000;

export class ClusterVersionMonitor {
  readonly #parts: VersionParts;
  readonly #downgradeCheckMs: number;
  #asking = false;
  #setting = false;
  #nextMs = 0;
  #nextDowngradeMs = 0;

  /** `downgradeCheckMs` is the interval at which the leader checks whether a downgrade is complete; 0 for never. */
  constructor(parts: VersionParts, downgradeCheckMs: number) {
    this.#parts = parts;
    this.#downgradeCheckMs = downgradeCheckMs;
  }

  /** This leader may propose from now on. */
  termOpened(): void {
    const nowMs = this.#parts.world.nowMs();
    this.#nextMs = nowMs + monitorEveryMs;
    this.#nextDowngradeMs = nowMs + this.#downgradeCheckMs;
    this.#ask((servers) => this.#decide(servers));
  }

  tick(nowMs: number): void {
    if (this.#asking) return;
    if (nowMs >= this.#nextMs) {
      this.#nextMs = nowMs + monitorEveryMs;
      this.#ask((servers) => this.#decide(servers));
    } else if (this.#downgradeCheckMs > 0 && nowMs >= this.#nextDowngradeMs) {
      this.#nextDowngradeMs = nowMs + this.#downgradeCheckMs;
      if (this.#parts.members.downgrade.enabled) this.#ask((servers) => this.#endDowngrade(servers));
    }
  }

  #ask(heard: (servers: Servers) => void): void {
    this.#asking = true;
    askVersions(this.#parts, (servers) => {
      this.#asking = false;
      if (this.#parts.member.isLeader) heard(servers);
    });
  }

  #decide(servers: Servers): void {
    const { members, log } = this.#parts;
    const decision = decideClusterVersion({ cluster: members.version, servers, downgrade: members.downgrade });
    if (decision.kind === 'set') return this.#set(decision.version);
    if (decision.kind === 'keep') return;
    const { from, version } = decision;
    const fields = { 'downgrade-target': members.downgrade.targetVersion, [from]: version };
    log.error(`Cannot downgrade from ${from} to downgrade-target`, fields);
    log.error('Failed to monitor cluster version', { error: 'invalid downgrade target' });
  }

  #set(version: string): void {
    if (this.#setting) return;
    this.#setting = true;
    const { member, members, log } = this.#parts;
    const shown = { 'cluster-version': shortVersion(version) };
    if (members.version === undefined) log.info('setting up initial cluster version using v3 API', shown);
    else {
      const change = { from: shortVersion(members.version), to: shortVersion(version) };
      log.info('updating cluster version using v3 API', change);
    }
    const bytes = toBinary(ClusterVersionSetRequestSchema, create(ClusterVersionSetRequestSchema, { ver: version }));
    proposeOwn(member, requestField.clusterVersionSet, bytes, (error) => {
      this.#setting = false;
      if (error === undefined) log.info('cluster version is updated', shown);
      else log.warn('failed to update cluster version', { error: errors[error].text });
    });
  }

  #endDowngrade(servers: Servers): void {
    const { member, members, log } = this.#parts;
    const { enabled, targetVersion } = members.downgrade;
    if (!enabled || !downgradeDone(servers, targetVersion)) return;
    log.info('the cluster has been downgraded', { 'cluster-version': targetVersion });
    const bytes = toBinary(DowngradeInfoSetRequestSchema, create(DowngradeInfoSetRequestSchema, { enabled: false }));
    proposeOwn(member, requestField.downgradeInfoSet, bytes, (error) => {
      if (error !== undefined) log.warn('failed to cancel downgrade', { error: errors[error].text });
    });
  }
}
