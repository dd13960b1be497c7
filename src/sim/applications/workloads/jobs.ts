/** A queue with workers that retry, producers that use IDs and transactions, and an operator who steers it. */
import { type Etcd, LeaseEndedError, type LockEndedError, QuotaExceededError } from '../../../client/index.js';
import { type Item, queue } from '../../../recipes/index.js';
import { type Applications, findMisreport, type Outcome, outcomeOf, type Workload } from '../applications.js';
import { sleep } from '../runtime.js';

const [attempts, concurrency, timeLimitMs] = [3, 2, 800];
const jobsOf = (etcd: Etcd) => queue(etcd, 'jobs');

/** The keys that hold items. An item's value is the number of its addition. */
const itemKey = /^jobs\/(ready|taken|failed|later)\//;
const idIn = (key: string) => /\.(\w+)$/.exec(key)?.[1];

/** Returns the keys of the items after each change, beginning with the state at revision `from`. */
function statesSince(run: Applications, from: number): string[][] {
  const keys = new Set<string>();
  const states: string[][] = [[]];
  const changes = run.changes('jobs/').filter(({ key }) => itemKey.test(key));
  for (const [at, { key, value, main }] of changes.entries()) {
    if (value === undefined) keys.delete(key);
    else keys.add(key);
    if (changes[at + 1]?.main === main) continue;
    if (main <= from) states.length = 0;
    states.push([...keys]);
  }
  return states;
}

function produce(run: Applications): void {
  const outcomes: Outcome[] = [];
  const inTransaction = new Set<number>();
  const additionOf = (at: number) =>
    run.changes('jobs/').find(({ key, value }) => itemKey.test(key) && value === `${at}`);
  for (const producer of run.all.slice(0, 2))
    run.loop(producer, 'a producer', async (etcd) => {
      const at = outcomes.push('unknown') - 1;
      const [jobs, order, limits] = [jobsOf(etcd), etcd.at(`orders/${at};`), run.randomLimits()];
      const options = {
        id: run.random.pick(['x', 'y', `own${at}`]),
        delayMs: run.random.pick([0, 0, 1500]) || undefined,
      };
      const { revision } = run.deployment.model.store;
      let isAdded = true;
      const add = async () => {
        if (run.random.oneIn(2)) isAdded = await jobs.add(`${at}`, { ...options, ...limits });
        else {
          inTransaction.add(at);
          const txn = etcd
            .txn()
            .if(order.version.equals(0))
            .then(order.put(''), jobs.adding(`${at}`, options));
          isAdded = (await txn.commit(limits)).results[1] === true;
        }
      };
      const outcome = await outcomeOf(add());
      if (isAdded) outcomes[at] = outcome;
      else {
        const wasInUse = statesSince(run, revision).some((keys) => keys.some((key) => idIn(key) === options.id));
        run.check('jobIds', wasInUse, `addition ${at} found the free ID ${options.id} in use`);
      }
    });
  run.eventually('jobAdding', () => {
    const torn = [...inTransaction].find((at) => {
      const added = additionOf(at);
      return added !== undefined && added.main !== run.changes(`orders/${at};`)[0]?.main;
    });
    if (torn !== undefined) return `item ${torn} was added without its order`;
    return findMisreport(outcomes, (at) => Number(additionOf(at) !== undefined));
  });
  run.eventually('jobIds', () => {
    const twice = statesSince(run, 0).find((keys) => new Set(keys.map(idIn)).size < keys.length);
    return twice !== undefined && `the queue held ${twice.join(', ')}`;
  });
}

/** What a handler does in an attempt. */
const steps = ['return', 'return', 'return', 'return', 'return', 'postpone', 'postpone', 'fail', 'hang'] as const;

/** Starts a worker whose handler draws its steps. It adds the values that it has finished to `finished`. */
function startWorker(run: Applications, etcd: Etcd, finished: Set<string>) {
  const running = new Set<Item>();
  const reports = new Map<Item, number>();
  const expectReport = async (item: Item) => {
    await sleep(1);
    run.check('jobReports', reports.get(item) === 1, `item ${item.text()} had ${reports.get(item) ?? 0} reports`);
  };
  const hang = async (item: Item) => {
    await sleep(timeLimitMs);
    run.check('jobTimeLimit', item.signal.aborted, `item ${item.text()} is still held`);
    if (item.signal.reason?.cause?.name === 'TimeoutError') await expectReport(item);
    await outcomeOf(item.done(etcd.at('late').put(item.text())));
    await new Promise(() => {});
  };
  const handler = async (item: Item) => {
    // The time limit frees a slot.
    for (const other of running) if (other.signal.reason?.cause?.name === 'TimeoutError') running.delete(other);
    run.check('jobWorker', running.add(item).size <= concurrency, `a worker ran ${running.size} items`);
    run.check('jobAttempts', item.attempt <= attempts, `item ${item.text()} had attempt ${item.attempt}`);
    const hasSuspect = [...running].some(({ wasOrphaned, attempt }) => wasOrphaned && attempt === attempts);
    run.check('jobIsolation', !hasSuspect || running.size === 1, `item ${item.text()} was not alone`);
    const step = run.random.pick(steps);
    if (step === 'hang') running.delete(item);
    await (step === 'hang' ? hang(item) : sleep(run.random.below(500)));
    running.delete(item);
    const { cause } = (item.signal.reason ?? {}) as Partial<LockEndedError>;
    const isCutShort = cause instanceof LeaseEndedError && cause.reason === 'revoked';
    run.check('jobWorker', !isCutShort, `a worker gave up item ${item.text()} while it ran`);
    if (step === 'postpone') return postpone(run, item);
    const throws = item.attempt <= Number(item.text()) % (attempts + 1);
    if (item.isHeld && (throws || step === 'fail')) void expectReport(item);
    if (step === 'fail') return item.fail(new Error('hopeless'));
    if (throws) throw new Error(`${item.text()}/${item.attempt}`);
    finished.add(item.text());
  };
  const worker = jobsOf(etcd).work(handler, { attempts, concurrency, timeLimitMs, backoff: () => 300, ttlSeconds: 4 });
  worker.on('error', (cause) =>
    run.check('jobWorker', cause instanceof QuotaExceededError, `a worker reported ${cause}`),
  );
  worker.on('attemptFailed', ({ item, attempt }) => {
    if (attempt === item.attempt) reports.set(item, (reports.get(item) ?? 0) + 1);
  });
  return { worker, running };
}

async function postpone(run: Applications, item: Item): Promise<void> {
  await item.postpone({ delayMs: run.random.pick([0, 700]) });
  const record = run.changes(item.key.replace('worker', 'attempts')).find(({ main }) => main > item.fencingToken);
  const used = JSON.parse(record?.value ?? '{}').attempts;
  run.check('jobPostponing', used === item.attempt - 1, `attempt ${item.attempt} left a count of ${used}`);
}

function work(run: Applications, canceled: () => string[]): void {
  const finished = new Set<string>();
  const [legacy, steady, restarted] = run.all;
  const start = (etcd: Etcd) => startWorker(run, etcd, finished);
  run.start(steady, async (etcd) => start(etcd));
  run.loop(restarted, 'a worker that closes', async (etcd) => {
    const { worker, running } = start(etcd);
    await run.pause();
    await worker.close();
    const isRunning = [...running].some(({ signal }) => signal.reason?.cause?.name !== 'TimeoutError');
    run.check('jobWorker', !isRunning, 'a worker closed while an item ran');
  });
  // Finishes an item as 0.8.0 does, which leaves the record of its ID.
  run.loop(legacy, 'a worker of 0.8.0', async (etcd) => {
    await using item = await jobsOf(etcd).take({ ttlSeconds: 4, timeoutMs: 500 });
    finished.add(item.text());
    const keys = ['taken', 'worker', 'attempts'].map((section) =>
      etcd.at(item.key.replace('worker', section)).delete(),
    );
    await etcd
      .txn()
      .if(item.held)
      .then(...keys)
      .commit();
  });
  run.eventually('jobWorker', () => {
    const waiting = run.keysIn('jobs/').find(({ key }) => itemKey.test(key) && !key.includes('/failed/'));
    return waiting !== undefined && `nobody has finished ${waiting.key}`;
  });
  run.eventually('jobTimeLimit', () => run.changes('late').length > 0 && 'a late result was stored');
  run.eventually('jobAttempts', () => {
    const kept = new Set([...finished, ...canceled(), ...run.keysIn('jobs/').map(({ value }) => value)]);
    const lost = run.changes('jobs/').find(({ key, value }) => itemKey.test(key) && value && !kept.has(value));
    return lost !== undefined && `item ${lost.value} is neither done nor kept`;
  });
}

function operate(run: Applications): void {
  run.loop(run.all[0], 'an operator', async (etcd) => {
    const { revision } = run.deployment.model.store;
    const { ready, delayed, running, failed } = await jobsOf(etcd).counts();
    const matches = (keys: string[]) =>
      keys.length === ready + delayed + running + failed &&
      keys.filter((key) => key.includes('/failed/')).length === failed &&
      keys.filter((key) => key.includes('/taken/')).length >= running &&
      keys.filter((key) => key.includes('/later/')).length >= delayed;
    run.check('jobCounts', statesSince(run, revision).some(matches), `it counted ${[ready, delayed, running, failed]}`);
    for await (const item of jobsOf(etcd).failed()) {
      const isLast = item.error === `${item.text()}/${attempts}` || /did not finish|time limit/.test(item.error);
      const detail = `item ${item.text()} failed after ${item.attempts} attempts with '${item.error}'`;
      run.check('jobAttempts', (isLast && item.attempts >= attempts) || item.error === 'hopeless', detail);
      if (run.random.oneIn(3)) await item.retry();
    }
  });
}

const sectionsOf = { ready: /ready|later|taken/, delayed: /later/, running: /taken/, failed: /failed/ };

/** Returns a function that lists the values of the items that may have been canceled. */
function lookUpAndCancel(run: Applications): () => string[] {
  const changesOf = (id: string, since: number) =>
    run.changes('jobs/').filter(({ key, main }) => main > since && idIn(key) === id);
  run.loop(run.all[1], 'a look-up', async (etcd) => {
    const [id, { revision }] = [run.random.pick(['x', 'y']), run.deployment.model.store];
    const found = await jobsOf(etcd).get(id, run.randomLimits());
    const matches = (keys: string[]) =>
      found === undefined
        ? keys.every((key) => idIn(key) !== id)
        : found.id === id && keys.includes(found.pair.key) && sectionsOf[found.state].test(found.pair.key);
    run.check('jobLookup', statesSince(run, revision).some(matches), `it found ${id} ${found?.state ?? 'nowhere'}`);
  });
  /** The revision before each cancellation that may have been applied. */
  const cancellations: { id: string; since: number }[] = [];
  /** Returns the values of the items that were deleted, and not moved, while no worker held them. */
  const canceledValues = (id: string, since: number) => {
    const changes = changesOf(id, since);
    const busy = new Set(changes.filter(({ key, value }) => value || key.includes('/worker/')).map(({ main }) => main));
    return changes
      .filter(({ key, main }) => itemKey.test(key) && !key.includes('/failed/') && !busy.has(main))
      .map(({ key }) => run.changes(key).find(({ value }) => value)?.value ?? '');
  };
  run.loop(run.all[2], 'a cancellation', async (etcd) => {
    const [id, since] = [run.random.pick(['x', 'y']), run.deployment.model.store.revision];
    let isCanceled = false;
    const cancel = async () => (isCanceled = await jobsOf(etcd).cancel(id, run.randomLimits()));
    if ((await outcomeOf(cancel())) === 'unknown' || isCanceled) cancellations.push({ id, since });
    run.check('jobCanceling', !isCanceled || canceledValues(id, since).length > 0, `no waiting item had the ID ${id}`);
  });
  return () => cancellations.flatMap(({ id, since }) => canceledValues(id, since));
}

export const jobs: Workload = (run) => {
  produce(run);
  work(run, lookUpAndCancel(run));
  operate(run);
};
