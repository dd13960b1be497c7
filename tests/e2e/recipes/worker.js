/**
 * `node tests/e2e/recipes/worker.js URL NAME ROUNDS SIZE`: takes turns with other programs at our recipes, and checks that
 * it is alone when it should be. Go programs do the same, with the same keys: see `go/main.go`.
 */
import { connect } from '../../../dist/client/index.js';
import { barrier, doubleBarrier, goPriorityQueue, goQueue, queue, readWriteLock } from '../../../dist/recipes/index.js';

/** Nobody may lose a lease because the machine is slow. The leases of workers that were killed are revoked. */
const ttlSeconds = 600;

const [, , url, name, rounds, size] = process.argv;
const etcd = connect(url, { requestTimeoutMs: 0, dialTimeoutMs: 120_000 });
const lease = await etcd.lease(ttlSeconds);
console.log(`lease ${lease.id}`);
let turn = 0;

/** Nobody begins before all have come, and nobody leaves before all have ended. */
async function together(round) {
  const pass = async (sign, step) => {
    const prefix = `${sign}/${round}/`;
    await etcd.put(`${prefix}${name}`, '');
    const passed = await step();
    const count = await etcd.count({ prefix });
    if (count !== Number(size))
      throw new Error(`passed a double barrier in round ${round}, but only ${count} have ${sign}`);
    return passed;
  };
  const entered = await pass('come', () => doubleBarrier(etcd, `together/${round}`, Number(size)).enter({ lease }));
  await pass('gone', () => entered.leave());
}

/** Throws if somebody is there who must not be. The holder key ends with the lease, as the lock does. */
async function alone(what, holder, nobody, holding) {
  const spot = etcd.at(holder);
  const entered = await etcd.txn().if(nobody.version.equals(0), holding.held).then(spot.put(name, { lease })).commit();
  if (!entered.succeeded) throw new Error(`${what}: somebody else is there, too`);
  await etcd
    .txn()
    .then(spot.delete(), etcd.at(`turn/${what}/${name}/${turn}`).put(''))
    .commit();
  await holding.release();
}

async function readOrWrite() {
  const lock = readWriteLock(etcd, 'shared/rw');
  if (turn % 3 === 0)
    await alone('write', 'holder/rw/write', etcd.at({ prefix: 'holder/rw/' }), await lock.write({ lease }));
  else await alone('read', `holder/rw/${name}`, etcd.at('holder/rw/write'), await lock.read({ lease }));
}

/** Adds an item, and takes one. So there is always one for everybody. */
async function exchange(what, queue, ...priority) {
  const own = `${name}-${turn}`;
  await queue.add(own, ...priority);
  await etcd.put(`added/${what}/${own}`, '');
  const item = (await queue.take({ lease })).text();
  const taken = etcd.at(`taken/${what}/${item}`);
  const once = await etcd.txn().if(taken.version.equals(0)).then(taken.put(name)).commit();
  if (!once.succeeded) throw new Error(`${what}: ${item} was taken twice`);
}

/** The same with a queue that Go programs do not have. A worker that is killed must not lose an item. */
async function safeExchange() {
  const own = `${name}-${turn}`;
  const jobs = queue(etcd, 'safe-queue');
  await jobs.add(own);
  await etcd.put(`added/safe/${own}`, '');
  const item = await jobs.take({ lease });
  await item.done(etcd.at(`taken/safe/${item.text()}`).put(name));
}

try {
  await barrier(etcd, 'start').wait();
  for (let round = 0; round < Number(rounds); round++) await together(round);
  while ((await etcd.get('over')) === undefined) {
    turn++;
    await alone('lock', 'holder/lock', etcd.at('holder/lock'), await etcd.lock('shared/lock', { lease }));
    const leadership = await etcd.election('shared/election').campaign(name, { lease });
    await alone('election', 'holder/election', etcd.at('holder/election'), leadership);
    await readOrWrite();
    await exchange('queue', goQueue(etcd, 'shared-queue'));
    await exchange('priority', goPriorityQueue(etcd, 'shared-priorities'), turn % 3);
    await safeExchange();
  }
  await lease.revoke();
} catch (cause) {
  console.log(`WRONG: ${name}: ${cause.stack}`);
  process.exitCode = 1;
}
await etcd.close();
