/** Planted bugs in `IncomingSnapshots`. Each changes the state machine's input or the effects that it returns. */
import type { IncomingSnapshots, TransferEffect } from '../../member/snapshot/incoming-snapshots.js';
import type { Plant } from '../runs/scripted-cluster.js';

type Step = IncomingSnapshots['step'];

export const wrapStep =
  (change: (step: Step) => Step): Plant =>
  ({ snapshots: { decisions } }) => {
    decisions.step = change(decisions.step.bind(decisions));
  };

export const withoutEffect = (omitted: TransferEffect['do']): Plant =>
  wrapStep((step) => (event, raft) => step(event, raft).filter((effect) => effect.do !== omitted));

export const exits = /a process ended itself/;
export const staysBehind = /has not caught up/;
export const keepsSpace = /a discarded transfer keeps its space/;
export const keepsWaiting = /has caught up waits for space/;

/** Random runs must find these. */
export const snapshotFaults = {
  stallNotEnded: { plant: withoutEffect('abort'), violations: [keepsSpace, staysBehind, exits] },
  unusedDatabaseKept: { plant: withoutEffect('removeDatabase'), violations: [staysBehind, exits] },
  filesKept: { plant: withoutEffect('removeFiles'), violations: [keepsSpace, staysBehind, exits] },
  /** The member waits for disk space whenever a snapshot does not fit, even if another snapshot takes the space. */
  everyRefusalCounts: {
    plant: wrapStep((step) => (event, raft) => [
      ...step(event, raft),
      ...(event.kind === 'outOfSpace' ? [{ do: 'waitForSpace' } as const] : []),
    ]),
    violations: [exits, keepsWaiting],
  },
} satisfies Record<string, { readonly plant: Plant; readonly violations: readonly RegExp[] }>;
