/** Damage shows as an exception wherever the values are read. These guards start a repair then, and keep a halted server still. */
import type { Repair } from '../../member/repair/repair.js';
import type { Server } from '../../server/server.js';
import type { DrivenServer } from '../loop.js';

/** `act` returns `idle` instead of running once the member has halted. */
export function guarded<Argument, Result>(
  repair: Pick<Repair, 'hasHalted' | 'caught'>,
  act: (argument: Argument) => Result,
  idle: Result,
): (argument: Argument) => Result {
  return (argument) => {
    if (repair.hasHalted) return idle;
    try {
      return act(argument);
    } catch (cause) {
      repair.caught(cause);
      return idle;
    }
  };
}

export function guardedServer(server: Server): DrivenServer {
  const { repair } = server.assembled;
  return {
    onWork: (listener) => server.onWork(listener),
    tick: guarded<void, void>(repair, () => server.tick(), undefined),
    endTurn: guarded<void, boolean>(repair, () => server.endTurn(), false),
    work: guarded<void, number>(repair, () => server.work(), Number.POSITIVE_INFINITY),
  };
}
