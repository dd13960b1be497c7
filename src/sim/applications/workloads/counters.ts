/** Workloads of counters and rate limiters. Each step makes several calls at once, so that they form batches. */
import type { Etcd, Limits } from '../../../client/index.js';
import { counter, rateLimiter } from '../../../recipes/index.js';
import {
  type Application,
  type Applications,
  findMisreport,
  type Outcome,
  outcomeOf,
  type Workload,
} from '../applications.js';
import { Program, sleep } from '../runtime.js';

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

const hot = 'hot';

/** The calls that add 1 to a key by reading it first. */
const increments: readonly ((etcd: Etcd, limits: Limits) => Promise<unknown>)[] = [
  (etcd, limits) => counter(etcd, hot).add(1, limits),
  (etcd, limits) => etcd.txn().then(counter(etcd, hot).adding()).commit(limits),
  (etcd, limits) => etcd.update(hot, (old) => `${Number(old?.text() ?? 0) + 1}`, limits),
  (etcd, limits) => {
    const ref = etcd.collection<number>('').at(hot);
    return etcd.stm(async (stm) => stm.put(ref, ((await stm.get(ref)) ?? 0) + 1), limits);
  },
];

function connectAt({ deployment }: Applications, roundTripMs: number): Application {
  const client = deployment.client();
  for (const path of client.paths.values()) path.roundTripMs = roundTripMs;
  return { ...client, program: new Program(deployment.runtime) };
}

/** Checks that each call of a distant client is served in time, and that no call of any client is lost. */
function writeFromAfar(run: Applications, times: { roundTripMs: number; startMs: number; pauseMs: number }): void {
  const { conditions, random } = run;
  run.start(connectAt(run, times.roundTripMs), async (etcd) => {
    for (await sleep(times.startMs); !run.isEnding; await sleep(conditions.faults === 0 ? times.pauseMs : 1000)) {
      const call = outcomeOf(random.pick(increments)(etcd, {}));
      const isServed = (await Promise.race([call, sleep(2500)])) === 'applied';
      run.check('fairness', isServed || conditions.faults > 0, 'its call has not succeeded');
      await call;
    }
  });
  run.eventually('counter', () => run.changes(hot).some(({ value }, at) => value !== `${at + 1}`) && 'one was lost');
}

/** A near client writes so often that no read of a distant one is still true when its write arrives. */
export const distantWriters: Workload = (run) => {
  run.start(run.all[0], async (etcd) => {
    const increment = run.random.pick(increments);
    // Go on into the first fault. A whole run would take too many requests.
    for (const endMs = run.nowMs + 8000; run.nowMs < endMs; await sleep(30)) await outcomeOf(increment(etcd, {}));
  });
  writeFromAfar(run, { roundTripMs: 80, startMs: 200, pauseMs: 0 });
};

/** Many near clients keep a key as busy, although each of them writes seldom, and hardly ever has a conflict. */
export const slowFleets: Workload = (run) => {
  const { random, conditions } = run;
  const [size, everyMs] = random.pick([
    [32, 1000],
    [64, 2000],
  ] as const);
  // A client learns in its second call that it shares the key.
  const startMs = 2 * everyMs;
  run.faultDelayMs = startMs + 3000;
  for (let count = 0; count < size; count++)
    run.start(connectAt(run, 0), async (etcd) => {
      const increment = random.pick(increments);
      for (await sleep(random.below(everyMs)); conditions.faults === 0; await sleep(everyMs - random.below(200)))
        await outcomeOf(increment(etcd, {}));
      await etcd.close();
    });
  writeFromAfar(run, { roundTripMs: random.pick([150, 200]), startMs, pauseMs: 1500 });
};
