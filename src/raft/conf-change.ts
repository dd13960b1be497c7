/**
 * Membership changes as pure functions on configurations. Thesis 4.
 *
 *   simple      C      -> C'          at most one voter differs: every majority of C intersects every majority of C'
 *   enterJoint  C      -> C' & C      any number of changes
 *   leaveJoint  C' & C -> C'
 *
 * A request lists single changes, which are applied in order. A member that leaves the configuration and returns within
 * one change counts as new: the progress recorded for it is discarded.
 */
import { type MemberId, noMember } from '../base/ids.js';
import {
  type ConfChange,
  type ConfChangeSingle,
  type ConfChangeType,
  type ConfChangeV2,
  type ConfState,
  confChangeTransition,
  confChangeType,
} from '../wire/raftpb/types.js';
import { byId, type Configuration, isJoint, noConfiguration, validateConfiguration } from './configuration.js';

export type AnyConfChange = ConfChange | ConfChangeV2;

/** `fresh`: members without recorded progress. One of them may have been a member before. */
export type ConfResult =
  | { readonly ok: true; readonly configuration: Configuration; readonly fresh: readonly MemberId[] }
  | { readonly ok: false; readonly error: string };

export function isV2(change: AnyConfChange): change is ConfChangeV2 {
  return 'changes' in change;
}

export function asV2(change: AnyConfChange): ConfChangeV2 {
  if (isV2(change)) return change;
  return {
    transition: confChangeTransition.auto,
    changes: [{ type: change.type, nodeId: change.nodeId }],
    context: change.context,
  };
}

export function leavesJoint(change: ConfChangeV2): boolean {
  return change.transition === confChangeTransition.auto && change.changes.length === 0;
}

/**
 * Applies a requested change. A single change is applied as a simple one unless the request asks for a joint
 * configuration. Several changes always go through a joint configuration.
 */
export function change(from: Configuration, cc: ConfChangeV2): ConfResult {
  if (leavesJoint(cc)) return leaveJoint(from);
  if (cc.transition === confChangeTransition.auto && cc.changes.length === 1) return simple(from, cc.changes);
  return enterJoint(from, cc.changes, cc.transition !== confChangeTransition.jointExplicit);
}

const reject = (error: string): ConfResult => ({ ok: false, error });

export function simple(from: Configuration, changes: readonly ConfChangeSingle[]): ConfResult {
  if (isJoint(from)) return reject("can't apply simple config change in joint config");
  const draft = new Draft(from);
  const error = draft.apply(changes);
  if (error !== undefined) return reject(error);
  const added = [...draft.voters].filter((id) => !from.voters.includes(id)).length;
  const removed = from.voters.filter((id) => !draft.voters.has(id)).length;
  if (added + removed > 1) return reject('more than one voter changed without entering joint config');
  return draft.finish(false);
}

export function enterJoint(from: Configuration, changes: readonly ConfChangeSingle[], autoLeave: boolean): ConfResult {
  if (isJoint(from)) return reject('config is already joint');
  if (from.voters.length === 0) return reject("can't make a zero-voter config joint");
  const draft = new Draft({ ...from, outgoing: from.voters });
  const error = draft.apply(changes);
  return error === undefined ? draft.finish(autoLeave) : reject(error);
}

export function leaveJoint(from: Configuration): ConfResult {
  if (!isJoint(from)) return reject("can't leave a non-joint config");
  const learners = [...from.learners, ...from.learnersNext].sort(byId);
  const configuration = { voters: from.voters, outgoing: [], learners, learnersNext: [], autoLeave: false };
  return { ok: true, configuration, fresh: [] };
}

/**
 * Rebuilds the configuration that a stored state describes. It applies changes to the empty configuration, so that the
 * rules for changes are checked too.
 */
export function restore(state: ConfState): ConfResult {
  const add = (ids: readonly MemberId[], type: ConfChangeType) => ids.map((nodeId) => ({ type, nodeId }));
  const incoming = [
    ...add(state.votersOutgoing, confChangeType.removeNode),
    ...add(state.voters, confChangeType.addNode),
    ...add(state.learners, confChangeType.addLearnerNode),
    ...add(state.learnersNext, confChangeType.addLearnerNode),
  ];
  let current = noConfiguration;
  // A non-joint configuration is built one member at a time. A joint one is entered from its outgoing voters.
  const joint = state.votersOutgoing.length > 0;
  for (const single of joint ? add(state.votersOutgoing, confChangeType.addNode) : incoming) {
    const changed = simple(current, [single]);
    if (!changed.ok) return changed;
    current = changed.configuration;
  }
  const result = joint
    ? enterJoint(current, incoming, state.autoLeave)
    : { ok: true as const, configuration: current, fresh: [] };
  if (!result.ok) return result;
  const { voters, outgoing, learners } = result.configuration;
  return { ...result, fresh: [...voters, ...outgoing, ...learners] };
}

/** A configuration while it is being changed. */
class Draft {
  readonly voters: Set<MemberId>;
  readonly #outgoing: ReadonlySet<MemberId>;
  readonly #learners: Set<MemberId>;
  readonly #learnersNext: Set<MemberId>;
  readonly #fresh = new Set<MemberId>();

  constructor(from: Configuration) {
    this.voters = new Set(from.voters);
    this.#outgoing = new Set(from.outgoing);
    this.#learners = new Set(from.learners);
    this.#learnersNext = new Set(from.learnersNext);
  }

  /** Returns the reason if the changes are rejected. */
  apply(changes: readonly ConfChangeSingle[]): string | undefined {
    for (const { type, nodeId } of changes) {
      if (nodeId === noMember) continue; // etcd zeroes the id to cancel a change.
      switch (type) {
        case confChangeType.addNode:
          this.#makeVoter(nodeId);
          break;
        case confChangeType.addLearnerNode:
          this.#makeLearner(nodeId);
          break;
        case confChangeType.removeNode:
          this.#remove(nodeId);
          break;
        case confChangeType.updateNode:
          break;
        default:
          return `unexpected conf type ${String(type)}`;
      }
    }
    return this.voters.size === 0 ? 'removed all voters' : undefined;
  }

  finish(autoLeave: boolean): ConfResult {
    const sorted = (ids: ReadonlySet<MemberId>) => [...ids].sort(byId);
    const configuration = {
      voters: sorted(this.voters),
      outgoing: sorted(this.#outgoing),
      learners: sorted(this.#learners),
      learnersNext: sorted(this.#learnersNext),
      autoLeave,
    };
    const error = validateConfiguration(configuration);
    if (error !== undefined) return reject(error);
    return { ok: true, configuration, fresh: sorted(this.#fresh).filter((id) => this.#isMember(id)) };
  }

  #isMember(id: MemberId): boolean {
    return this.voters.has(id) || this.#outgoing.has(id) || this.#learners.has(id);
  }

  #makeVoter(id: MemberId): void {
    if (!this.#isMember(id)) this.#fresh.add(id);
    this.#learners.delete(id);
    this.#learnersNext.delete(id);
    this.voters.add(id);
  }

  #makeLearner(id: MemberId): void {
    if (!this.#isMember(id)) this.#fresh.add(id);
    if (this.#learners.has(id)) return;
    this.voters.delete(id);
    this.#learnersNext.delete(id);
    (this.#outgoing.has(id) ? this.#learnersNext : this.#learners).add(id);
  }

  #remove(id: MemberId): void {
    this.voters.delete(id);
    this.#learners.delete(id);
    this.#learnersNext.delete(id);
  }
}
