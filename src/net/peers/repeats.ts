/** Suppresses repeated log lines. Peers retry ten times a second, so a persistent error would flood the log. */
import { performance } from 'node:perf_hooks';
import type { Fields } from '../../base/logger.js';
import type { PeerSetup } from './peer-setup.js';

const quietMs = 600_000;
const keysMax = 100;
const logged = new WeakMap<PeerSetup, Map<string, number>>();

/** Logs a line unless this transport has logged the same one in the last ten minutes. */
export function logUnlessRepeated(setup: PeerSetup, level: 'warn' | 'error', msg: string, fields: Fields): void {
  const times = logged.get(setup) ?? new Map<string, number>();
  logged.set(setup, times);
  const key = `${msg} ${Object.values(fields)}`;
  if (performance.now() - (times.get(key) ?? -quietMs) < quietMs) return;
  if (times.size >= keysMax) times.clear();
  times.set(key, performance.now());
  setup.log[level](msg, fields);
}
