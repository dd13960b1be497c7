/**
 * Tasks, messages and a schedule on a cluster of three, while processes are killed and paused, and members are killed.
 *
 * Each task must have its result, each message must arrive once and in the order of its publisher, and no time of the
 * schedule may be run twice.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { connect } from '../../../dist/client/index.js';
import { tasks, topic } from '../../../dist/recipes/index.js';
import { startCluster } from '../../harness/cluster.js';
import { processScope } from '../../harness/scope.js';

const program = fileURLToPath(new URL('crew.js', import.meta.url));
const processes = 4;
const tasksInRound = 60;
const patient = { dialTimeoutMs: 120_000, requestTimeoutMs: 120_000 };

class Crew {
  /** What all processes have printed, in the order in which it came. */
  lines = [];
  #urls;
  #children = new Map();
  #started = 0;

  constructor(urls) {
    this.#urls = urls;
    for (let i = 0; i < processes; i++) this.#start();
  }

  #start() {
    const name = `p${this.#started++}`;
    const child = spawn(process.execPath, [program, this.#urls, name], { stdio: ['ignore', 'pipe', 'inherit'] });
    createInterface({ input: child.stdout }).on('line', (line) => this.lines.push(line));
    this.#children.set(name, child);
  }

  get oldest() {
    return this.#children.values().next().value;
  }

  /** Another one takes the place of the oldest. */
  async replace() {
    const [name, child] = this.#children.entries().next().value;
    this.#children.delete(name);
    this.#start();
    await kill(child);
  }

  stop() {
    return Promise.all([...this.#children.values()].map(kill));
  }
}

async function kill(child) {
  const closed = once(child, 'close');
  child.kill('SIGKILL');
  await closed;
}

/** What happens in each round. Some trouble must end before the next begins. */
const troubles = [
  (crew) => crew.replace(),
  ({ oldest }) => {
    oldest.kill('SIGSTOP');
    return () => oldest.kill('SIGCONT');
  },
  async (_crew, { members }, etcd) => {
    const { leaderId } = await etcd.maintenance.status();
    for (const member of members) {
      const { memberId } = await etcd.maintenance.status({ endpoint: `http://${member.endpoint}` });
      if (memberId !== leaderId) continue;
      await member.stop('SIGKILL');
      return () => member.start().ready();
    }
    return undefined;
  },
];

/** Resolves to a list of what went wrong. */
export async function storm(kind, { rounds }) {
  const cluster = await startCluster(processScope, { programs: [kind, kind, kind] });
  const etcd = connect(cluster.urls, patient);
  const crew = new Crew(cluster.urls.join());
  const squares = tasks(etcd, 'storm/tasks');
  const wrongs = [];

  for (let round = 0; round < rounds; round++) {
    const submitted = await Promise.all(Array.from({ length: tasksInRound }, (_, i) => squares.submit(i)));
    const results = submitted.map((task) => task.result());
    await results[0];
    const end = await troubles[round % troubles.length](crew, cluster, etcd);
    const numbers = await Promise.all(results);
    if (numbers.some((number, i) => number !== i ** 2)) wrongs.push(`round ${round} has wrong results`);
    await end?.();
  }
  await crew.stop();

  const values = (word) =>
    crew.lines.filter((line) => line.startsWith(word)).map((line) => line.slice(word.length + 1));
  const runs = values('run');
  if (new Set(runs).size !== runs.length) wrongs.push('a time of the schedule was run twice');
  const published = values('published');
  wrongs.push(...values('WRONG'), ...(await judge(etcd, published)));
  console.log(
    `  ${rounds * tasksInRound} tasks, ${published.length} messages and ${runs.length} runs in ${rounds} rounds`,
  );
  await etcd.close();
  await cluster.stop('SIGKILL');
  return wrongs;
}

/** Reads all messages again, and compares them with those that were acknowledged. */
async function judge(etcd, published) {
  const news = topic(etcd, 'storm/news');
  const last = await news.publish('end');
  const read = [];
  for await (const { value, position } of await news.subscribe({ after: 0 })) {
    if (position === last) break;
    read.push(value);
  }
  const wrongs = [];
  const arrived = new Set(read);
  if (arrived.size !== read.length) wrongs.push('a message has arrived twice');
  const lost = published.filter((value) => !arrived.has(value));
  if (lost.length > 0) wrongs.push(`${lost.length} messages were lost, such as '${lost[0]}'`);
  const next = new Map();
  for (const value of read) {
    const [name, number] = value.split(' ');
    if (Number(number) !== (next.get(name) ?? 0)) wrongs.push(`'${value}' has come out of order`);
    next.set(name, Number(number) + 1);
  }
  return wrongs;
}
