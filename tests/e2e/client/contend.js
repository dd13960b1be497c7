/** Our half of the contest for a lock and an election: see `tests/go/cluster/contend/main.go`. */
import { spawn } from 'node:child_process';
import { connect } from '../../../dist/client/index.js';
import { untilThere } from '../../../dist/recipes/fixtures/until-there.js';
import { follow } from '../../harness/problems.js';

const workers = 3;
const turns = 20;
/** Nobody may fail because the machine is slow. */
const patient = { requestTimeoutMs: 180_000, dialTimeoutMs: 180_000 };
const ttlSeconds = 60;

/** Resolves to a list of what went wrong. `program` is the Go half. */
export async function contend(program, port) {
  const wrongs = [];
  const url = `http://127.0.0.1:${port}`;
  const etcd = connect(url, patient);
  const gate = await etcd.lock('contended/lock', { ttlSeconds });
  const flags = [`-endpoint=127.0.0.1:${port}`, `-workers=${workers}`, `-turns=${turns}`];
  const theirs = follow(spawn(program, flags, { stdio: ['ignore', 'pipe', 'pipe'] }));
  const ours = Array.from({ length: workers }, (_, i) =>
    work(url, `js-${i}`).catch((cause) => wrongs.push(`js-${i}: ${cause.message}`)),
  );
  // All begin together, so that the two programs meet. Those who fail at once do not come.
  await Promise.race([untilThere(etcd, 'contended/lock/', 2 * workers + 1), theirs, ...ours]);
  await gate.release();
  await Promise.all(ours);
  const { code, problems } = await theirs;
  if (code !== 0) wrongs.push(...problems);

  for (const what of ['lock', 'election']) {
    const { pairs } = await etcd.list({ prefix: `turn/${what}/` }, { sortBy: 'createRevision' });
    const holders = pairs.map((pair) => pair.text());
    if (holders.length !== 2 * workers * turns) wrongs.push(`${what}: ${holders.length} turns`);
    const changes = holders.filter((holder, i) => i > 0 && holder.slice(0, 2) !== holders[i - 1].slice(0, 2)).length;
    console.log(`  ${what}: ${holders.length} turns, ${changes} times from one language to the other`);
    if (changes === 0) wrongs.push(`${what}: the two programs did not meet`);
  }
  const left = await etcd.count({ prefix: 'contended/' });
  if (left > 0) wrongs.push(`${left} keys are left in the lines`);
  await etcd.close();
  return wrongs;
}

async function work(url, name) {
  const etcd = connect(url, patient);
  try {
    for (let turn = 0; turn < turns; turn++) {
      const lock = await etcd.lock('contended/lock', { ttlSeconds });
      await alone(etcd, 'lock', name, lock);
      await lock.release();
      const leadership = await etcd.election('contended/election').campaign(name, { ttlSeconds });
      await alone(etcd, 'election', name, leadership);
      await leadership.resign();
    }
  } finally {
    // The others would wait for ever for a lock that stays alive.
    await etcd.close();
  }
}

/** Throws if anybody else is between its two transactions, or had a greater token before. */
async function alone(etcd, what, name, { held, fencingToken }) {
  const holder = etcd.at(`holder/${what}`);
  const last = etcd.at(`token/${what}`);
  const entered = await etcd
    .txn()
    .if(holder.version.equals(0), held)
    .then(holder.put(name), last.get(), last.put(`${fencingToken}`))
    .else(holder.get())
    .commit();
  if (!entered.succeeded) throw new Error(`${what} is held by ${entered.results[0]?.text() ?? 'nobody'}, too`);
  const before = Number(entered.results[1]?.text() ?? 0);
  if (before >= fencingToken) throw new Error(`${what} has token ${fencingToken} after ${before}`);
  await etcd
    .txn()
    .then(holder.delete(), etcd.at(`turn/${what}/${fencingToken}`).put(name))
    .commit();
}
