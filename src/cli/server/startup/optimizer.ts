/**
 * Pauses V8's optimizing compilers while the server is starved of CPU. Their threads share its quota, and take up to
 * half of it in a young process. Requests then time out long before the faster code is ready.
 */
import { setFlagsFromString } from 'node:v8';
import { cpuMs } from '../../../host/process/process-stats.js';
import { Starvation } from '../../../member/background/starvation.js';

const times = { tickMs: 200, windowMs: 500 };
/** A backlog would return at once. */
const resumeAfterMs = 5000;

export function pauseOptimizerWhileStarved(): void {
  const flags = [...process.execArgv, process.env.NODE_OPTIONS].join(' ');
  // Resuming must not turn on what was off. Both compilers are on by default from Node 24.
  if (Number.parseInt(process.versions.node, 10) < 24 || /jitless|[-_]opt\b|maglev|turbofan/.test(flags)) return;
  if (process.arch !== 'x64' && process.arch !== 'arm64') return;
  const starvation = new Starvation(times, cpuMs);
  let resumeAtMs = 0;
  let isPaused = false;
  setInterval(() => {
    const nowMs = performance.now();
    starvation.tick(nowMs);
    if (starvation.sinceMs !== undefined) resumeAtMs = nowMs + resumeAfterMs;
    if (isPaused === nowMs < resumeAtMs) return;
    isPaused = !isPaused;
    setFlagsFromString(isPaused ? '--no-maglev --no-turbofan' : '--maglev --turbofan');
  }, times.tickMs).unref();
}
