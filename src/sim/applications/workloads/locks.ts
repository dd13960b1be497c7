/** Workloads of locks, elections and barriers. */
import type { Etcd, Lease, LockHandle, LockOptions } from '../../../client/index.js';
import { BarrierFullError, barrier, doubleBarrier, readWriteLock, semaphore } from '../../../recipes/index.js';
import { type Application, type Applications, outcomeOf, untilApplied, type Workload } from '../applications.js';
import type { Property } from '../properties.js';

interface LockRecipe<Handle> {
  acquire(etcd: Etcd, options: LockOptions): Promise<Handle>;
  /** Whether these holders may coexist. */
  allows(holders: readonly Handle[]): boolean;
  use?(handle: Handle): Promise<unknown>;
}

/** Makes all applications contend for the lock `name`. Some reuse one lease, so that a leaked key stays visible. */
function contend<Handle extends LockHandle>(run: Applications, name: Property, recipe: LockRecipe<Handle>): void {
  const held: { handle: Handle; signal: AbortSignal; application: Application }[] = [];
  for (const application of run.all) {
    const sharesLease = run.random.oneIn(2);
    let lease: Lease | undefined;
    run.loop(application, name, async (etcd) => {
      if (sharesLease && lease?.isAlive !== true) lease = await etcd.lease(10);
      const handle = await recipe.acquire(etcd, { ...run.randomLimits(), ...(lease ? { lease } : { ttlSeconds: 4 }) });
      held.push({ handle, signal: handle.signal, application });
      const holders = held.filter((it) => !it.signal.aborted && run.nowMs > it.application.program.pausedUntilMs + 1);
      run.check(name, recipe.allows(holders.map((it) => it.handle)), `${holders.map((it) => it.handle.key)} hold it`);
      await outcomeOf(recipe.use?.(handle) ?? run.pause());
      await handle.release(run.randomLimits());
    });
  }
  run.eventually('cleanUp', () => run.keysIn(`${name}/`).length > 0 && `${run.keysIn(`${name}/`)[0]?.key} is left`);
}

export const locks: Workload = (run) => {
  let token = 0;
  contend(run, 'lock', {
    acquire: (etcd, options) => etcd.lock('lock', options),
    allows: ({ length }) => length <= 1,
    use({ fencingToken }) {
      run.check('lock', fencingToken > token, `token ${fencingToken} follows ${token}`);
      token = fencingToken;
      return run.pause();
    },
  });
};

export const semaphores: Workload = (run) =>
  contend(run, 'semaphore', {
    acquire: (etcd, options) => semaphore(etcd, 'semaphore', 2).acquire(options),
    allows: ({ length }) => length <= 2,
  });

export const readWriteLocks: Workload = (run) =>
  contend(run, 'readWriteLock', {
    acquire: (etcd, options) => readWriteLock(etcd, 'readWriteLock')[run.random.oneIn(3) ? 'write' : 'read'](options),
    allows: (holders) => holders.length <= 1 || holders.every(({ key }) => key.includes('/read/')),
  });

export const elections: Workload = (run) => {
  contend(run, 'election', {
    acquire: (etcd, options) => etcd.election('election').campaign('1', options),
    allows: ({ length }) => length <= 1,
    async use(leadership) {
      await leadership.proclaim('2');
      await run.pause();
    },
  });
  run.checkMonotonic('election', 'election/');
};

export const barriers: Workload = (run) => {
  const released = new Set<string>();
  let count = 0;
  for (const application of run.all.slice(1))
    run.loop(application, 'a barrier', async (etcd) => {
      const name = `barrier/${count++};`;
      const outcome = await outcomeOf(barrier(etcd, name).hold(run.randomLimits()));
      if (outcome !== 'unknown') released.add(name);
      if (outcome !== 'applied') return;
      const passed = () => run.check('barrier', run.changes(name).length > 1, `a waiter has passed ${name}`);
      await Promise.all([barrier(etcd, name).wait().then(passed), untilApplied(() => barrier(etcd, name).release())]);
    });
  run.eventually('barrier', () => run.keysIn('barrier/').some(({ key }) => released.has(key)) && 'one is held again');
};

export const doubleBarriers: Workload = (run) => {
  for (const application of run.all)
    run.loop(application, 'a double barrier', async (etcd) => {
      const entering = doubleBarrier(etcd, 'double', 3).enter({ ttlSeconds: 10, timeoutMs: 12_000 });
      await using entry = await entering.catch((cause) => (cause instanceof BarrierFullError ? null : entering));
      if (entry === null) return;
      let [present, presentMax] = [0, 0];
      for (const { version, main } of run.changes('double/waiters/')) {
        present += Number(version === 1) - Number(version === 0);
        if (main >= entry.fencingToken) presentMax = Math.max(presentMax, present);
      }
      run.check('doubleBarrier', presentMax >= 3, `it has opened for ${presentMax}`);
      await entry.leave({ timeoutMs: 12_000 });
    });
};
