/**
 * Checks a simulated member's lifecycle decisions against the real state of its disk, and plants bugs in them. Rule
 * numbers refer to `docs/internals/decisions/repair.md`.
 */
import { type Fields, type Logger, silentLogger } from '../../base/logger.js';
import { transition } from '../../repair/lifecycle/lifecycle.js';
import { type PlanInputs, planRepair, type RepairPlan } from '../../repair/rebuild/plan.js';
import type { SupervisorDeps } from '../../repair/supervisor.js';
import { assert } from '../checkers/checker.js';
import type { Fault } from '../faults/faults.js';
import type { SimWorld } from './world.js';

/** Read errors that last this long cannot be told from damage. On the fastest clock, that is three seconds. */
const outageMs = 2900;

export function watchedDecisions(world: SimWorld): NonNullable<SupervisorDeps['decisions']> {
  const { fault } = world.options;
  let haltedAtMs = world.nowMs;
  return {
    planRepair: (situation) => plantedPlan(fault, situation) ?? planRepair(situation),
    transition(current, event, facts) {
      if (current.state === 'starting' || current.state === 'serving') haltedAtMs = world.nowMs;
      const skipsProof = fault === 'damageNotProven' && current.state === 'halted' && event.kind === 'examined';
      const result = skipsProof
        ? ([
            { ...current, state: 'rebuilding', retryAtMs: 0 },
            { do: 'rebuild', damage: current.damage },
          ] as const)
        : transition(current, event, facts);
      const [next, ...effects] = result;
      if (next.state === 'diverged' && current.state !== 'diverged')
        assert(world.mayDiverge, () => `a member finds a conflict where there is none: ${next.conflict.error}`);
      for (const effect of effects) {
        if (effect.do !== 'rebuild' && effect.do !== 'abstain') continue;
        const { cause, error } = effect.damage;
        if (cause === 'hash') assert(world.mayBeWrong, () => 'rule 3: a member with the right data is outvoted');
        const isOutage = event.kind === 'examined' && event.damage?.isReadError && world.nowMs - haltedAtMs >= outageMs;
        world.isDamaged ||= isOutage === true || cause === 'hash';
        assert(world.isDamaged, () => `rule 1: a member repairs itself without damage: ${error}`);
      }
      if (event.kind === 'rebuilt') world.counts.rebuilds++;
      if (current.state === 'halted' && next.state === 'starting') world.counts.reloads++;
      return result;
    },
  };
}

function plantedPlan(
  fault: Fault,
  { survey, logStartIndex: logStart, hashDiffers: differs }: PlanInputs,
): RepairPlan | undefined {
  const peers = [...survey];
  if (fault === 'deletionAdvised') return { kind: 'wait', reason: 'delete its data directory' };
  if (fault === 'majorityGivesUp' && peers.some(([, { state }]) => state.kind === 'repairing'))
    return { kind: 'wait', reason: 'damage on a majority' };
  const sources = peers.flatMap(([id, { state }]) => (state.kind === 'intact' && !state.isLeader ? [id] : []));
  const trusts = fault === 'sourceNotVouched' && logStart !== undefined && !differs && sources.length > 0;
  return trusts ? { kind: 'fetch', sources, isRedundant: true } : undefined;
}

/** Checks that no log line advises deleting data, because a halted member cannot know that a quorum has it. */
function checkAdvice(message: string, fields: Fields = {}): void {
  const text = [message, ...Object.values(fields).filter((value) => typeof value === 'string')].join(' ');
  assert(!/(delete|remove|empty|wipe) (its |the )?(data|files)/.test(text), () => `rule 6: a member says: ${text}`);
}

export const watchedLog: Logger = Object.assign(Object.create(silentLogger), {
  info: checkAdvice,
  warn: checkAdvice,
  error: checkAdvice,
});
