/** Workloads of counters and rate limiters. Each step makes several calls at once, so that they form batches. */
import { counter, rateLimiter } from '../../../recipes/index.js';
import { findMisreport, type Outcome, outcomeOf, type Workload } from '../applications.js';
import { sleep } from '../runtime.js';

/** Each call adds its own power of 4, so the digits of a counter tell how often each call took effect. */
const callsPerCounter = 24;

export const counters: Workload = (run) => {
  const outcomes: Outcome[] = [];
  const nameOf = (call: number) => `counter/${Math.floor(call / callsPerCounter)};`;
  const amountOf = (call: number) => 4 ** (call % callsPerCounter);
  const copiesIn = (value: number, call: number) => Math.floor(value / amountOf(call)) % 4;
  for (const application of run.all)
    run.loop(application, 'a counter', (etcd) => {
      const add = async () => {
        await sleep(run.random.below(3));
        const call = outcomes.push('unknown') - 1;
        const earlier = [...outcomes.keys()].filter((it) => outcomes[it] === 'applied' && nameOf(it) === nameOf(call));
        const check = (result: number) => {
          const isCurrent = [...earlier, call].every((each) => copiesIn(result, each) === 1);
          run.check('counter', isCurrent, `addition ${call} returned ${result.toString(4)}`);
        };
        const adding = counter(etcd, nameOf(call)).add(amountOf(call), run.randomLimits());
        outcomes[call] = await outcomeOf(adding.then(check));
      };
      return Promise.all(Array.from({ length: 1 + run.random.below(5) }, add));
    });
  const copiesOf = (call: number) => copiesIn(Number(run.keysIn(nameOf(call))[0]?.value ?? 0), call);
  run.eventually('counter', () => findMisreport(outcomes, copiesOf));
};

export const rateLimiters: Workload = (run) => {
  const [limit, intervalMs] = [6, run.random.pick([2000, 6000])];
  const allowed: { readonly startMs: number; readonly endMs: number; readonly cost: number }[] = [];
  for (const application of run.all)
    run.loop(application, 'a rate limiter', (etcd) => {
      const limiter = rateLimiter(etcd, 'limiter', { limit, intervalMs });
      const take = async () => {
        const [startMs, cost] = [run.nowMs, 1 + run.random.below(2)];
        if (run.random.oneIn(8)) await limiter.acquire(cost, run.randomLimits());
        else if (!(await limiter.tryAcquire(cost, run.randomLimits())).allowed) return;
        allowed.push({ startMs, endMs: run.nowMs, cost });
      };
      return Promise.all(Array.from({ length: 1 + run.random.below(4) }, () => outcomeOf(take())));
    });
  run.eventually('rateLimiter', () => {
    // The calls are in the order of their ends. Clocks are rounded to milliseconds, so allow for that at both ends.
    for (const { startMs: fromMs } of allowed) {
      let tokens = 0;
      for (const { startMs, endMs, cost } of allowed) {
        if (startMs < fromMs) continue;
        tokens += cost;
        if (tokens > limit + ((endMs - fromMs + 3) * limit) / intervalMs)
          return `${tokens} tokens were allowed from ${fromMs} to ${endMs} ms`;
      }
    }
    return false;
  });
};
