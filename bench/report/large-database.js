// @ts-check
/** Measures a member that has just been filled: how long a new member takes to join it, and the size of its files. */
import { spawnSync } from 'node:child_process';
import { outputOf } from '../../tests/harness/processes.js';
import { commandOf } from '../../tests/harness/programs.js';
import { waitFor } from '../../tests/harness/wait.js';
import { numberIn, waitUntilIdle } from './processes.js';

/** @import { Figures, Running } from './measure.js' */

const patience = { timeoutMs: 600_000 };

/** @type {(running: Running) => Promise<Figures>} */
export async function afterFilling({ endpoints, processes, first }) {
  if (first === undefined) throw new Error('this system cannot add a member');
  /** @type {(...words: string[]) => Promise<string>} */
  const ctl = (...words) =>
    outputOf(commandOf('etcdctl', `--endpoints=${endpoints}`, '--command-timeout=10m', ...words), patience);
  const revision = numberIn(await ctl('get', 'none', '-w=json'), /"revision":(\d+)/);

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
    await waitUntilIdle(processes);
    return numberIn(spawnSync('du', ['-sm', first.dataDir], { encoding: 'utf8' }).stdout, /^(\d+)/);
  };
  const historyMiB = await settledMiB();
  await ctl('compact', '--physical', `${revision}`);
  await ctl('defrag');
  return { joinSeconds, historyMiB, compactedMiB: await settledMiB() };
}
