/** All machines of a fleet, with their latest reports. */
import type { Change, Pair } from '../../client/index.js';
import { tryParseJson } from '../presence/json-of.js';
import { Roster } from '../presence/roster.js';
import type { Report } from './heartbeat.js';

/** One machine of a fleet, with its latest report. */
export interface Machine<State> {
  readonly id: string;
  /** The state that the machine last reported. */
  readonly state: State;
  /** The time of the last report, by the machine's own clock. */
  readonly reportedAt: Date;
  /** Whether the machine is silent: it died or lost its connection without calling `leave`. */
  readonly isSilent: boolean;
}

/**
 * A live view of a fleet. It emits `change` for each report, and when a machine goes silent (dies or loses its
 * connection) or returns. It emits `leave` when a machine leaves the fleet.
 */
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

  /** The machines that have gone silent. */
  get silent(): readonly Machine<State>[] {
    return [...this].filter(({ isSilent }) => isSilent);
  }
}

function machineOf<State>(id: string, pair: Pair, isSilent: boolean): Machine<State> | undefined {
  const report = tryParseJson<Report<State>>(pair);
  // Skip the keys of a nested fleet such as `machines/reports`, which lie among the reports of `machines`.
  if (typeof report?.atMs !== 'number' || (report.id ?? id) !== id) return undefined;
  return { id, state: report.state, reportedAt: new Date(report.atMs), isSilent };
}
