/** A queue with workers that retry, producers that use IDs and transactions, and an operator who retries failures. */
import { type Etcd, LeaseEndedError, type LockEndedError } from '../../../client/index.js';
import { type Item, queue } from '../../../recipes/index.js';
import { type Applications, findMisreport, type Outcome, outcomeOf, type Workload } from '../applications.js';
import { sleep } from '../runtime.js';

const [attempts, concurrency] = [3, 2];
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

function work(run: Applications): void {
  const [legacy, steady, restarted] = run.all;
  const handled = new Set<string>();
  const start = (etcd: Etcd) => {
    const running = new Set<Item>();
    const handler = async (item: Item) => {
      run.check('jobWorker', running.add(item).size <= concurrency, `a worker ran ${running.size} items`);
      run.check('jobAttempts', item.attempt <= attempts, `item ${item.text()} had attempt ${item.attempt}`);
      await sleep(run.random.below(500));
      running.delete(item);
      const { cause } = (item.signal.reason ?? {}) as Partial<LockEndedError>;
      const isCutShort = cause instanceof LeaseEndedError && cause.reason === 'revoked';
      run.check('jobWorker', !isCutShort, `a worker gave up item ${item.text()} while it ran`);
      if (item.attempt <= Number(item.text()) % (attempts + 1)) throw new Error(`${item.text()}/${item.attempt}`);
      handled.add(item.text());
    };
    const worker = jobsOf(etcd).work(handler, { attempts, concurrency, backoff: () => 300, ttlSeconds: 4 });
    worker.on('error', (cause) => run.check('jobWorker', false, `a worker reported ${cause}`));
    return { worker, running };
  };
  run.start(steady, async (etcd) => start(etcd));
  run.loop(restarted, 'a worker that closes', async (etcd) => {
    const { worker, running } = start(etcd);
    await run.pause();
    await worker.close();
    run.check('jobWorker', running.size === 0, 'a worker closed while an item ran');
  });
  // Finishes an item as 0.8.0 does, which leaves the record of its ID.
  run.loop(legacy, 'a worker of 0.8.0', async (etcd) => {
    await using item = await jobsOf(etcd).take({ ttlSeconds: 4, timeoutMs: 500 });
    handled.add(item.text());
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
  run.eventually('jobAttempts', () => {
    const kept = new Set([...handled, ...run.keysIn('jobs/').map(({ value }) => value)]);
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
      const isLast = item.error === `${item.text()}/${attempts}` || item.error.includes('did not finish');
      const detail = `item ${item.text()} failed after ${item.attempts} attempts with '${item.error}'`;
      run.check('jobAttempts', isLast && item.attempts >= attempts, detail);
      if (run.random.oneIn(3)) await item.retry();
    }
  });
}

export const jobs: Workload = (run) => {
  produce(run);
  work(run);
  operate(run);
};
