/** All machines of a fleet, with their latest reports. */
import type { Change, Pair } from '../../client/index.js';
import { jsonOf } from '../presence/json-of.js';
import { Roster } from '../presence/roster.js';
import type { Report } from './heartbeat.js';

export interface Machine<State> {
  readonly id: string;
  /** What it has reported last. */
  readonly state: State;
  /** When that was, on its own clock. */
  readonly reportedAt: Date;
  /** It is gone or cut off, and has not said goodbye. */
  readonly isSilent: boolean;
}

/** `change` is emitted for each report, and when a machine falls silent or is back. `leave` means that it said goodbye. */
export class FleetView<State> extends Roster<Machine<State>> {
  protected override learn({ key, pair }: Change): void {
    const slash = key.indexOf('/');
    const id = key.slice(slash + 1);
    const isSilent = !this.hasKey(`alive/${id}`);
    if (key.startsWith('reports/')) this.update(id, pair && machineOf(id, pair, isSilent));
    else if (key.startsWith('alive/')) {
      const machine = this.get(id);
      if (machine !== undefined && machine.isSilent !== isSilent) this.update(id, { ...machine, isSilent });
    }
  }

  /** Those that are silent. */
  get silent(): readonly Machine<State>[] {
    return [...this].filter(({ isSilent }) => isSilent);
  }
}

function machineOf<State>(id: string, pair: Pair, isSilent: boolean): Machine<State> | undefined {
  const report = jsonOf<Report<State>>(pair);
  // A fleet called `machines/reports` has its keys among the reports of `machines`.
  if (typeof report?.atMs !== 'number' || (report.id ?? id) !== id) return undefined;
  return { id, state: report.state, reportedAt: new Date(report.atMs), isSilent };
}
