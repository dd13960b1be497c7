/** Activates a configuration: from an applied change, from a snapshot, or at startup. Thesis 4. */
import { check } from '../base/check.js';
import { noMember } from '../base/ids.js';
import type { ConfChangeV2, ConfState } from '../wire/raftpb/types.js';
import { type ConfResult, change, restore } from './conf-change.js';
import { allVoters, describeConfiguration, sameConfState, toConfState } from './configuration.js';
import type { Raft } from './raft.js';
import { broadcastAppend, maybeCommit, sendAppend } from './replication.js';

/**
 * Applies a committed change. A change that cannot be applied throws: only a bug can have let it into the log, and the
 * members would diverge.
 */
export function applyConfChange(raft: Raft, request: ConfChangeV2): ConfState {
  return adopt(raft, change(raft.tracker.configuration, request));
}

/** Returns the result of a committed change without activating it. */
export function confStateAfter(state: ConfState, request: ConfChangeV2): ConfState {
  const before = restore(state);
  const result = before.ok ? change(before.configuration, request) : before;
  check(result.ok, result.ok ? '' : result.error);
  return toConfState(result.configuration);
}

/** Activates the configuration from storage or from a snapshot. All recorded progress is discarded. */
export function restoreConfState(raft: Raft, state: ConfState): void {
  raft.tracker.resetVotes();
  const restored = adopt(raft, restore(state));
  check(sameConfState(state, restored), 'a restored configuration is the one that was stored');
}

function adopt(raft: Raft, result: ConfResult): ConfState {
  check(result.ok, result.ok ? '' : result.error);
  raft.tracker.adopt(result.configuration, result.fresh, raft.log.lastIndex());
  raft.logger.info(`${raft.name} switched to configuration ${describeConfiguration(result.configuration)}`);
  const state = toConfState(result.configuration);
  const own = raft.tracker.get(raft.id);
  raft.isLearner = own?.isLearner ?? false;
  if (raft.role !== 'leader') return state;
  if (own === undefined || own.isLearner) {
    if (raft.config.stepDownOnRemoval) raft.becomeFollower(raft.term, noMember);
    return state;
  }
  if (state.voters.length === 0) return state;
  if (maybeCommit(raft)) {
    // The new quorum may be smaller, so more entries may be committed now.
    broadcastAppend(raft);
  } else {
    // New members get entries now, not only after the next heartbeat.
    for (const progress of raft.tracker.progresses) if (progress.id !== raft.id) sendAppend(raft, progress, false);
  }
  if (raft.leadTransferee !== noMember && !allVoters(result.configuration).includes(raft.leadTransferee)) {
    raft.leadTransferee = noMember;
  }
  return state;
}
