/**
 * Pauses V8's optimizing compilers while the server is starved of CPU. Soon after startup, their threads can use half
 * of the CPU quota, and requests time out long before the optimized code is ready.
 */
import { setFlagsFromString } from 'node:v8';
import { cpuMs } from '../../../host/process/process-stats.js';
import { Starvation } from '../../../member/background/starvation.js';

const times = { tickMs: 200, windowMs: 500 };
/** How long to stay paused after starvation ends. Resuming immediately would bring the backlog back. */
const resumeAfterMs = 5000;

export function pauseOptimizerWhileStarved(): void {
  const flags = [...process.execArgv, process.env.NODE_OPTIONS].join(' ');
  // Do nothing unless both compilers are on, as they are by default since Node 24, because resuming would enable them.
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
