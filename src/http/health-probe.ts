/** What the health endpoints need from the member. */

/** Names of `etcdserverpb.AlarmType`, by number. */
const alarmNames = ['NONE', 'NOSPACE', 'CORRUPT'];

export function alarmName(alarm: number): string {
  return alarmNames[alarm] ?? String(alarm);
}

export interface HealthProbe {
  /** The active alarms of all members, as numbers of `AlarmType`. */
  alarms(): readonly number[];
  hasLeader(): boolean;
  /** Whether this member rejects clients because it has no vote. */
  isLearner(): boolean;
  isDrained?(): boolean;
  /** Probes the route that lease renewals take to the leader. Calls `done` once, with the error if there is one. */
  probeLeader(done: (error: string | undefined) => void): void;
  /** Reads one key like a client, within the request timeout. Calls `done` once, with the error if there is one. */
  read(consistency: 'serializable' | 'linearizable', done: (error: string | undefined) => void): void;
}
