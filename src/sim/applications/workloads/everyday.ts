/** Workloads of conditional writes, TTLs in transactions, and reads of named keys. */
import { findMisreport, type Outcome, outcomeOf, type Workload } from '../applications.js';

/** Each value names its own write, and the revision of the pair that it replaces. */
export const conditionalWrites: Workload = (run) => {
  const outcomes: Outcome[] = [];
  for (const application of run.all)
    run.loop(application, 'a conditional write', async (etcd) => {
      const old = await etcd.get('seat');
      await run.pause();
      if (run.random.oneIn(6)) return etcd.delete('seat');
      const at = outcomes.push('unknown') - 1;
      const [value, limits] = [`${at} ${old?.modRevision ?? 0}`, run.randomLimits()];
      const write = old === undefined ? etcd.create('seat', value, limits) : etcd.replace(old, value, limits);
      const outcome = await outcomeOf(write);
      outcomes[at] = outcome === 'applied' && (await write) === undefined ? 'rejected' : outcome;
      return undefined;
    });
  const copiesOf = (at: number) => run.changes('seat').filter(({ value }) => value?.startsWith(`${at} `)).length;
  run.eventually('conditionalWrite', () => findMisreport(outcomes, copiesOf));
  run.eventually('conditionalWrite', () => {
    let replaced = 0;
    for (const { value, main } of run.changes('seat')) {
      if (value !== undefined && !value.endsWith(` ${replaced}`)) return `'${value}' replaced revision ${replaced}`;
      replaced = value === undefined ? 0 : main;
    }
    return false;
  });
};

export const expiringWrites: Workload = (run) => {
  let count = 0;
  for (const application of run.all)
    run.loop(application, 'an expiring write', async (etcd) => {
      const id = count++;
      const [one, other] = [etcd.at(`expiring/${id}/a`), etcd.at(`expiring/${id}/b`)];
      // The long TTL outlasts the run, so the key can disappear only by mistake.
      const options = { ttlSeconds: 3600 };
      const txn = etcd.txn().then(one.put('', options), other.put('', options));
      await txn.commit(run.randomLimits());
      await etcd.stm(async (stm) => {
        await stm.get(one);
        for (const ref of [one, other]) stm.put(ref, 'rewritten');
      }, run.randomLimits());
    });
  run.eventually('expiringWrite', () => {
    const wrong = run.changes('expiring/').find(({ lease, value }) => value === undefined || lease === 0n);
    return wrong !== undefined && `${wrong.key} ${wrong.value === undefined ? 'was deleted' : 'has no lease'}`;
  });
};

export const namedReads: Workload = (run) => {
  const [writer, ...readers] = run.all;
  // The two keys that exist are in different batches.
  const keys = Array.from({ length: 130 }, (_, at) => `named/${at}`);
  const written = ['named/0', 'named/129'];
  let count = 0;
  for (let loops = 0; loops < 4; loops++)
    run.loop(writer, 'a writer', (etcd) => {
      const value = `${count++}`;
      return etcd
        .txn()
        .then(...written.map((key) => etcd.at(key).put(value)))
        .commit();
    });
  for (const reader of readers)
    run.loop(reader, 'a reader', async (etcd) => {
      const before = run.deployment.model.store.revision;
      const { pairs, revision } = await etcd.getMany(keys, run.randomLimits());
      const expected = run.changes('named/').findLast(({ main }) => main <= revision)?.value;
      const seen = [pairs[0]?.text(), pairs[129]?.text()];
      const isRight = revision >= before && seen.every((value) => value === expected);
      run.check('namedReads', isRight, `it read ${seen} at revision ${revision}, which has ${expected}`);
    });
};
