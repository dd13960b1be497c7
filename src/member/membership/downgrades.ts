/**
 * Downgrades of the cluster by one minor version. A client requests a downgrade, the leader prepares it, and starting
 * older servers completes it. Finalizing an upgrade is here too, because the version rises only on request.
 *
 * In the log, a canceled downgrade looks like a completed one. But none can complete while this server runs, because it
 * is newer than the target. So each member that has seen a downgrade in progress undoes it once it has ended, and keeps
 * trying while a server is unresponsive. A restart forgets this, and leaves it to the other members.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import { requestField } from '../../apply/request-field.js';
import { apiVersion } from '../../base/version.js';
import type { MembershipStore } from '../../cluster/store.js';
import {
  afterCanceledDowngrade,
  canDowngrade,
  compareVersions,
  type Decision,
  decideClusterVersion,
  downgradeTarget,
  minorOf,
  parseVersion,
  shortVersion,
  type Version,
  type VersionState,
  versionText,
} from '../../cluster/version.js';
import { ClusterVersionSetRequestSchema, DowngradeInfoSetRequestSchema } from '../../gen/membershippb/membership_pb.js';
import type { ErrorName } from '../../wire/errors.js';
import { type OnDone, proposeInternal } from '../ports/internal-requests.js';
import { backgroundContext, type RequestContext } from '../ports/member-api.js';
import { fetchVersions, type VersionDeps } from './server-versions.js';

const retryMs = 4000;

export class Downgrades {
  readonly #member: VersionDeps['member'];
  readonly #members: MembershipStore;
  readonly #deps: VersionDeps;
  /** The target of a downgrade that was in progress while this server ran, until it is undone. */
  #seenTarget: string | undefined;
  #nextUndoMs = 0;
  #isBusy = false;

  constructor(deps: VersionDeps) {
    this.#deps = deps;
    this.#member = deps.member;
    this.#members = deps.members;
  }

  /** Checks whether the cluster can be downgraded to `version`, which is `x.y` or `x.y.z`. */
  validate(version: string, done: OnDone, context: RequestContext): void {
    const target = targetOf(version);
    if (target === undefined) return done('downgradeVersionFormat');
    if (this.#members.version === undefined) return done('clusterVersionMissing');
    this.#validate(target, context, done);
  }

  enable(version: string, done: OnDone, context: RequestContext): void {
    const target = targetOf(version);
    if (target === undefined) return done('downgradeVersionFormat');
    this.#validate(target, context, (error) => {
      if (error !== undefined) return done(error);
      this.#propose({ enabled: true, ver: versionText(target) }, done, context);
    });
  }

  cancel(done: OnDone, context: RequestContext): void {
    this.#afterReadIndex(context, done, () => {
      const { enabled, targetVersion } = this.#members.downgrade;
      if (!enabled) return done('noDowngrade');
      this.#seenTarget = targetVersion;
      this.#propose({ enabled: false }, done, context);
    });
  }

  tick(nowMs: number): void {
    if (this.#isBusy) return;
    const { enabled, targetVersion } = this.#members.downgrade;
    if (enabled && targetVersion !== this.#seenTarget) this.#recordTarget();
    const canceledTarget = enabled ? undefined : this.#seenTarget;
    if (canceledTarget === undefined || nowMs < this.#nextUndoMs) return;
    this.#nextUndoMs = nowMs + retryMs;
    this.#undo(canceledTarget);
  }

  /**
   * Records the target only after a read index. A replay of the log passes through old downgrades that were completed.
   * If we recorded one of those, we would take it for canceled, and raise a version that the operator has lowered.
   */
  #recordTarget(): void {
    this.#isBusy = true;
    const done = (error?: ErrorName) => {
      this.#isBusy = false;
      const { enabled, targetVersion } = this.#members.downgrade;
      if (error === undefined && enabled) this.#seenTarget = targetVersion;
    };
    this.#afterReadIndex(backgroundContext, done, () => done());
  }

  #undo(target: string): void {
    this.#isBusy = true;
    this.#setVersion(
      (state) => {
        // If a server runs the target version, do not undo: only an operator may finalize that upgrade.
        if (state.servers.some((server) => server && shortVersion(server) === shortVersion(target)))
          this.#seenTarget = undefined;
        return afterCanceledDowngrade(state, target);
      },
      () => {
        this.#isBusy = false;
        if (this.#members.version !== target) this.#seenTarget = undefined;
      },
      backgroundContext,
    );
  }

  /** Raises the cluster's version to that of its oldest server. Does nothing if a server is unresponsive. */
  finalize(done: OnDone, context: RequestContext): void {
    this.#setVersion((state) => decideClusterVersion({ ...state, isFinal: true }), done, context);
  }

  #setVersion(decide: (state: VersionState) => Decision, done: OnDone, context: RequestContext): void {
    const members = this.#members;
    this.#afterReadIndex(context, done, () =>
      fetchVersions(this.#deps, (servers) => {
        const { version: cluster, downgrade } = members;
        const decision = decide({ cluster, servers, downgrade });
        if (decision.kind !== 'set') return done(undefined);
        const request = create(ClusterVersionSetRequestSchema, { ver: decision.version });
        const bytes = toBinary(ClusterVersionSetRequestSchema, request);
        proposeInternal(this.#member, requestField.clusterVersionSet, bytes, done, context);
      }),
    );
  }

  #validate(target: Version, context: RequestContext, done: OnDone): void {
    this.#afterReadIndex(context, done, () => {
      const cluster = parseVersion(this.#members.version ?? '');
      if (cluster === undefined) return done('clusterVersionMissing');
      if (compareVersions(downgradeTarget(cluster), target) !== 0) return done('downgradeTargetInvalid');
      if (this.#members.downgrade.enabled) return done('downgradeInProcess');
      if (canDowngrade([apiVersion], target)) return done(undefined);
      // Check all servers, because even a downgrade that cannot begin would keep an older etcd from starting.
      fetchVersions(this.#deps, (servers) =>
        done(canDowngrade(servers, target) ? undefined : 'downgradeTargetInvalid'),
      );
    });
  }

  /** Waits until this member has caught up with the leader, because its state may be stale. */
  #afterReadIndex(context: RequestContext, done: OnDone, action: () => void): void {
    this.#member.readIndex({ context, confirmed: action, failed: done });
  }

  #propose(request: { readonly enabled: boolean; readonly ver?: string }, done: OnDone, context: RequestContext): void {
    const bytes = toBinary(DowngradeInfoSetRequestSchema, create(DowngradeInfoSetRequestSchema, request));
    proposeInternal(this.#member, requestField.downgradeInfoSet, bytes, done, context);
  }
}

/** Parses a target version, ignoring its patch number. */
function targetOf(text: string): Version | undefined {
  const version = parseVersion(text) ?? parseVersion(`${text}.0`);
  return version === undefined ? undefined : minorOf(version);
}
