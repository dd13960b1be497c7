/** Suppresses repeated log lines. Peers retry ten times a second, so a persistent error would flood the log. */
import { performance } from 'node:perf_hooks';
import type { Fields } from '../../base/logger.js';
import type { PeerDeps } from './peer-deps.js';

const suppressMs = 600_000;
const keysMax = 100;
const logged = new WeakMap<PeerDeps, Map<string, number>>();

/** Logs a line unless this transport has logged the same one in the last ten minutes. */
export function logUnlessRepeated(deps: PeerDeps, level: 'warn' | 'error', msg: string, fields: Fields): void {
  const times = logged.get(deps) ?? new Map<string, number>();
  logged.set(deps, times);
  const key = `${msg} ${Object.values(fields)}`;
  if (performance.now() - (times.get(key) ?? -suppressMs) < suppressMs) return;
  if (times.size >= keysMax) times.clear();
  times.set(key, performance.now());
  deps.log[level](msg, fields);
}
