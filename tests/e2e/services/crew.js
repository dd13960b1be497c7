/**
 * `node crew.js URLS NAME`: works on tasks, publishes messages and takes part in a schedule, until it is killed.
 *
 * Each line of its output says what it has done: `run DUE` or `published VALUE`.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../../dist/client/index.js';
import { schedule, tasks, topic } from '../../../dist/recipes/index.js';

const [urls, name] = process.argv.slice(2);
const etcd = connect(urls, { dialTimeoutMs: 60_000, requestTimeoutMs: 5_000 });
const ttlSeconds = 2;
const failed = (cause) => console.log(`WRONG ${name}: ${cause.stack}`);

const everySeconds = 0.1;
const run = ({ due }) => console.log(`run ${due.getTime()}`);
schedule(etcd, 'storm/schedule', { everySeconds }, run, { missed: 'skip', ttlSeconds }).on('error', failed);

const square = async ({ input, signal }) => {
  await sleep(20, undefined, { signal });
  return input ** 2;
};
// Only the storm takes workers away, so no task should be given up.
const options = { name, concurrency: 4, ttlSeconds, maxAttempts: 1_000 };
(await tasks(etcd, 'storm/tasks').work(square, options)).on('error', failed);

const news = topic(etcd, 'storm/news');
for (let i = 0; ; i++) {
  await news.publish(`${name} ${i}`);
  console.log(`published ${name} ${i}`);
  await sleep(20);
}
