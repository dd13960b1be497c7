// @ts-check
/**
 * `node bench/queue.js [--jobs 2000] [--rounds 3] [--servers quorate,etcd]`
 *
 * Fills a queue on a cluster of three members, and prints how many jobs a second 1 and 32 workers finish: those of
 * `queue().work`, and those of etcd's Go queue. Each figure is the median of its rounds. The Go queue deletes a job
 * when it is taken, which is one write. Ours also records that the job is done, which is a second one.
 */
import { execFile } from 'node:child_process';
import { parseArgs, promisify } from 'node:util';
import { connect } from '../dist/client/index.js';
import { queue } from '../dist/recipes/index.js';
import { startCluster } from '../tests/harness/cluster.js';
import { goProgram } from '../tests/harness/programs.js';
import { processScope } from '../tests/harness/scope.js';

const { values } = parseArgs({
  options: {
    jobs: { type: 'string', default: '2000' },
    rounds: { type: 'string', default: '3' },
    servers: { type: 'string', default: 'quorate,etcd' },
  },
});
if (![values.jobs, values.rounds].every((text) => /^[1-9]\d*$/.test(text))) {
  console.error('--jobs and --rounds must be positive whole numbers');
  process.exit(2);
}
const [jobCount, rounds, sizeBytes] = [Number(values.jobs), Number(values.rounds), 100];
const goQueue = goProgram('queue');

/** @typedef {(urls: string[], name: string) => Promise<number>} Load Resolves to jobs a second. */

/** @type {(workerCount: number, concurrency: number) => Load} */
const ours = (workerCount, concurrency) => async (urls, name) => {
  const etcd = connect(urls);
  const jobs = queue(etcd, name);
  await jobs.addAll(Array.from({ length: jobCount }, () => 'x'.repeat(sizeBytes)));
  const startedMs = performance.now();
  /** @type {import('../dist/recipes/index.js').QueueWorker[]} */
  const workers = [];
  await new Promise((resolve) => {
    let finished = 0;
    /** @param {import('../dist/recipes/index.js').Item} job */
    const handler = async (job) => {
      await job.done();
      if (++finished === jobCount) resolve(undefined);
    };
    while (workers.length < workerCount) workers.push(jobs.work(handler, { concurrency }));
  });
  const seconds = (performance.now() - startedMs) / 1000;
  await Promise.all(workers.map((worker) => worker.close()));
  await etcd.close();
  return jobCount / seconds;
};

/** @type {(workers: number) => Load} */
const theirs = (workers) => async (urls, name) => {
  const flags = Object.entries({ endpoints: urls.join(), name, jobs: jobCount, workers, size: sizeBytes });
  const { stdout } = await promisify(execFile)(
    goQueue,
    flags.map(([flag, value]) => `-${flag}=${value}`),
  );
  return Number(stdout);
};

const loads = Object.entries({
  'work, 1 worker': ours(1, 1),
  'Go queue, 1 worker': theirs(1),
  'work, concurrency 32': ours(1, 32),
  'work, 32 workers': ours(32, 1),
  'Go queue, 32 workers': theirs(32),
});

for (const server of values.servers.split(',')) {
  const cluster = await startCluster(processScope, { programs: [server, server, server] });
  const results = loads.map(([label, load]) => ({ label, load, rates: /** @type {number[]} */ ([]) }));
  for (let round = 0; round < rounds; round++)
    for (const [at, { load, rates }] of results.entries()) rates.push(await load(cluster.urls, `jobs-${round}-${at}-`));
  for (const { label, rates } of results) {
    const sorted = rates.map(Math.round).sort((a, b) => a - b);
    const median = `${sorted[rounds >> 1]}`.padStart(6);
    console.log(`${server.padEnd(8)} ${label.padEnd(21)} ${median} jobs/s (${sorted[0]} to ${sorted.at(-1)})`);
  }
  await Promise.all(cluster.members.map((member) => member.stop()));
}
process.exit();
