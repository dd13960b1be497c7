/**
 * Downgrades of the cluster by one minor version. A client requests a downgrade, the leader prepares it, and starting
 * older servers completes it. The way up is here too, because the version rises only on request.
 *
 * In the log, a canceled downgrade looks like a completed one. But none can complete while this server runs, because it
 * is newer than the target. So each member that has seen a downgrade in progress undoes it once it has ended, and keeps
 * trying while a server is silent. A restart forgets this, and leaves it to the other members.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import { requestField } from '../../apply/request-field.js';
import { apiVersion } from '../../base/version.js';
import type { MembershipStore } from '../../cluster/store.js';
import {
  afterCanceledDowngrade,
  canGoDown,
  compareVersions,
  type Decision,
  decideClusterVersion,
  downgradeTarget,
  type Known,
  minorOf,
  parseVersion,
  shortVersion,
  type Version,
  versionText,
} from '../../cluster/version.js';
import { ClusterVersionSetRequestSchema, DowngradeInfoSetRequestSchema } from '../../gen/membershippb/membership_pb.js';
import type { ErrorName } from '../../wire/errors.js';
import { backgroundContext, type RequestContext } from '../ports/member-api.js';
import { type Ended, proposeOwn } from '../ports/own-requests.js';
import { askVersions, type VersionParts } from './server-versions.js';

const retryMs = 4000;

export class Downgrades {
  readonly #member: VersionParts['member'];
  readonly #members: MembershipStore;
  readonly #parts: VersionParts;
  /** The target of a downgrade that was in progress while this server ran, until it is undone. */
  #seenTarget: string | undefined;
  #nextUndoMs = 0;
  #isBusy = false;

  constructor(parts: VersionParts) {
    this.#parts = parts;
    this.#member = parts.member;
    this.#members = parts.members;
  }

  /** Checks whether the cluster can be downgraded to `version`, which is `x.y` or `x.y.z`. */
  validate(version: string, ended: Ended, context: RequestContext): void {
    const target = targetOf(version);
    if (target === undefined) return ended('downgradeVersionFormat');
    if (this.#members.version === undefined) return ended('clusterVersionMissing');
    this.#validate(target, context, ended);
  }

  enable(version: string, ended: Ended, context: RequestContext): void {
    const target = targetOf(version);
    if (target === undefined) return ended('downgradeVersionFormat');
    this.#validate(target, context, (error) => {
      if (error !== undefined) return ended(error);
      this.#set({ enabled: true, ver: versionText(target) }, ended, context);
    });
  }

  cancel(ended: Ended, context: RequestContext): void {
    this.#confirmed(context, ended, () => {
      const { enabled, targetVersion } = this.#members.downgrade;
      if (!enabled) return ended('noDowngrade');
      this.#seenTarget = targetVersion;
      this.#set({ enabled: false }, ended, context);
    });
  }

  tick(nowMs: number): void {
    if (this.#isBusy) return;
    const { enabled, targetVersion } = this.#members.downgrade;
    if (enabled && targetVersion !== this.#seenTarget) this.#noteTarget();
    if (enabled || this.#seenTarget === undefined || nowMs < this.#nextUndoMs) return;
    this.#nextUndoMs = nowMs + retryMs;
    this.#undo(this.#seenTarget);
  }

  /** A member that replays the log also passes through downgrades that were completed long ago. */
  #noteTarget(): void {
    this.#isBusy = true;
    const ended = (error?: ErrorName) => {
      this.#isBusy = false;
      const { enabled, targetVersion } = this.#members.downgrade;
      if (error === undefined && enabled) this.#seenTarget = targetVersion;
    };
    this.#confirmed(backgroundContext, ended, () => ended());
  }

  #undo(target: string): void {
    this.#isBusy = true;
    this.#setVersion(
      (known) => {
        // With a server at the target, this is a move from that version, which only an operator may finalize.
        if (known.servers.some((server) => server && shortVersion(server) === shortVersion(target)))
          this.#seenTarget = undefined;
        return afterCanceledDowngrade(known, target);
      },
      () => {
        this.#isBusy = false;
        if (this.#members.version !== target) this.#seenTarget = undefined;
      },
      backgroundContext,
    );
  }

  /** Raises the cluster's version to that of its oldest server. It stays if a server is silent. */
  finalize(ended: Ended, context: RequestContext): void {
    this.#setVersion((known) => decideClusterVersion({ ...known, isFinal: true }), ended, context);
  }

  #setVersion(decide: (known: Known) => Decision, ended: Ended, context: RequestContext): void {
    const members = this.#members;
    this.#confirmed(context, ended, () =>
      askVersions(this.#parts, (servers) => {
        const { version: cluster, downgrade } = members;
        const decision = decide({ cluster, servers, downgrade });
        if (decision.kind !== 'set') return ended(undefined);
        const request = create(ClusterVersionSetRequestSchema, { ver: decision.version });
        const bytes = toBinary(ClusterVersionSetRequestSchema, request);
        proposeOwn(this.#member, requestField.clusterVersionSet, bytes, ended, context);
      }),
    );
  }

  #validate(target: Version, context: RequestContext, ended: Ended): void {
    this.#confirmed(context, ended, () => {
      const cluster = parseVersion(this.#members.version ?? '');
      if (cluster === undefined) return ended('clusterVersionMissing');
      if (compareVersions(downgradeTarget(cluster), target) !== 0) return ended('downgradeTargetInvalid');
      if (this.#members.downgrade.enabled) return ended('downgradeInProcess');
      if (canGoDown([apiVersion], target)) return ended(undefined);
      // The cluster keeps an older version. A downgrade that cannot begin would still stop that etcd from starting.
      askVersions(this.#parts, (servers) => ended(canGoDown(servers, target) ? undefined : 'downgradeTargetInvalid'));
    });
  }

  /** Waits until this member has caught up with the leader, because its state may be stale. */
  #confirmed(context: RequestContext, ended: Ended, act: () => void): void {
    this.#member.readIndex({ context, confirmed: act, failed: ended });
  }

  #set(request: { readonly enabled: boolean; readonly ver?: string }, ended: Ended, context: RequestContext): void {
    const bytes = toBinary(DowngradeInfoSetRequestSchema, create(DowngradeInfoSetRequestSchema, request));
    proposeOwn(this.#member, requestField.downgradeInfoSet, bytes, ended, context);
  }
}

/** Ignores the patch version. */
function targetOf(text: string): Version | undefined {
  const version = parseVersion(text) ?? parseVersion(`${text}.0`);
  return version === undefined ? undefined : minorOf(version);
}
