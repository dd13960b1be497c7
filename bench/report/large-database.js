// @ts-check
/** Measures a member that has just been filled: how long a new member takes to join it, its files and its compactions. */
import { spawnSync } from 'node:child_process';
import { outputOf } from '../../tests/harness/processes.js';
import { commandOf } from '../../tests/harness/programs.js';
import { waitFor } from '../../tests/harness/wait.js';
import { cpuMicrosOf, numberIn, waitUntilIdle } from './processes.js';

/** @import { Figures, Running } from './measure.js' */

const patience = { timeoutMs: 600_000 };

/** @type {(running: Running, ...words: string[]) => Promise<string>} */
const ctl = ({ endpoints }, ...words) =>
  outputOf(commandOf('etcdctl', `--endpoints=${endpoints}`, '--command-timeout=10m', ...words), patience);

/** @param {Running} running */
const newRevision = async (running) =>
  numberIn(await ctl(running, 'put', 'beside', '1', '-w=json'), /"revision":(\d+)/);

/** @type {(running: Running) => Promise<Figures>} Neither compaction has much to drop. */
export async function measureCompactions(running) {
  const { processes } = running;
  /** @param {() => Promise<unknown>} work */
  const costOf = async (work) => {
    const before = cpuMicrosOf(processes);
    await work();
    await waitUntilIdle({ processes });
    return cpuMicrosOf(processes) - before;
  };
  const compact = async () => ctl(running, 'compact', '--physical', `${await newRevision(running)}`);
  const rest = () => costOf(() => newRevision(running));
  const [before, first, second] = [await rest(), await costOf(compact), await costOf(compact)];
  // The first scrub may fall into one of the rests.
  const idle = Math.min(before, await rest());
  return { firstCompactionMicros: first - idle, secondCompactionMicros: second - idle };
}

/** @type {(running: Running) => Promise<Figures>} */
export async function afterFilling(running) {
  const { endpoints, first } = running;
  if (first === undefined) throw new Error('this system cannot add a member');
  const revision = await newRevision(running);

  const { url, learner } = await first.addLearner();
  const beganMs = performance.now();
  const read = { method: 'POST', body: JSON.stringify({ key: btoa('none'), serializable: true, revision }) };
  const hasJoined = async () => {
    if (!learner.isRunning) throw new Error(`the new member has stopped: ${learner.tail}`);
    return (await fetch(`${url}/v3/kv/range`, read).catch(() => undefined))?.ok;
  };
  // Without further writes, a new member of etcd 3.7.5 may never become ready after it has received its snapshot.
  const put = { method: 'POST', body: JSON.stringify({ key: btoa('beside') }) };
  const writing = setInterval(
    () =>
      fetch(`http://${endpoints[0]}/v3/kv/put`, put).then(
        (answer) => answer.text(),
        () => {},
      ),
    100,
  );
  await waitFor('the new member', hasJoined, patience.timeoutMs).finally(() => clearInterval(writing));
  const joinSeconds = (performance.now() - beganMs) / 1000;

  const settledMiB = async () => {
    await waitUntilIdle(running);
    return numberIn(spawnSync('du', ['-sm', first.dataDir], { encoding: 'utf8' }).stdout, /^(\d+)/);
  };
  const historyMiB = await settledMiB();
  await ctl(running, 'compact', '--physical', `${revision}`);
  await ctl(running, 'defrag');
  return { joinSeconds, historyMiB, compactedMiB: await settledMiB() };
}
