/** Programs in Go and ours share locks, elections, queues and barriers, while some of them are killed. */
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { connect } from '../../../dist/client/index.js';
import { barrier } from '../../../dist/recipes/index.js';
import { follow } from '../../harness/problems.js';

const each = 3;
const turnsBetweenKills = 40;
/** How often all begin and end together, before the first is killed. */
const rounds = 5;
/** What they take turns at. */
const kinds = ['lock', 'election', 'read', 'write'];
const languageOf = (name) => name.slice(0, 2);
const script = fileURLToPath(new URL('worker.js', import.meta.url));

/** A worker, and whoever takes its place after it was killed. */
class Post {
  problems = [];
  #contest;
  #language;
  #lease;
  #life = 0;
  #child;
  #fail;
  /** Resolves when a worker has ended with an error. */
  failed = new Promise((resolve) => {
    this.#fail = resolve;
  });

  constructor(contest, language) {
    this.#contest = contest;
    this.#language = language;
    this.start(rounds);
  }

  start(rounds = 0) {
    const { program, port, size } = this.#contest;
    const name = `${this.#language}${this.#contest.names++}`;
    const flags = [`-endpoint=127.0.0.1:${port}`, `-name=${name}`, `-rounds=${rounds}`, `-size=${size}`];
    const [command, args] =
      this.#language === 'go'
        ? [program, flags]
        : [process.execPath, [script, `http://127.0.0.1:${port}`, name, rounds, size]];
    this.#child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    const life = ++this.#life;
    let ready;
    this.ready = new Promise((resolve) => {
      ready = resolve;
    });
    const ended = follow(this.#child, (line) => {
      if (!line.startsWith('lease ')) return console.log(`  ${line}`);
      this.#lease = BigInt(line.slice(6));
      ready();
    });
    this.ended = ended.then(({ code, problems }) => {
      ready();
      if (life !== this.#life || code === 0) return;
      this.problems.push(...problems, `${name} ended with ${code}`);
      this.#fail();
    });
  }

  stop() {
    this.#life++;
    this.#child.kill('SIGKILL');
  }

  /** Revokes the lease at once, so that nobody has to wait until it ends. */
  async kill(etcd) {
    await this.ready;
    this.stop();
    await this.ended;
    await etcd.leases.revoke(this.#lease);
    this.start();
  }
}

/** Resolves to a list of what went wrong. `program` is the Go worker. */
export async function contend(program, port, turns) {
  const etcd = connect(`http://127.0.0.1:${port}`, { requestTimeoutMs: 0, dialTimeoutMs: 120_000 });
  const start = barrier(etcd, 'start');
  await start.hold();
  const contest = { program, port, size: 2 * each, names: 0 };
  const posts = ['go', 'js'].flatMap((language) => Array.from({ length: each }, () => new Post(contest, language)));
  await Promise.all(posts.map((post) => post.ready));
  const watch = etcd.watch({ prefix: 'turn/' });
  await watch.ready;
  await start.release();

  let kills = 0;
  let seen = 0;
  /** Who has had a turn at what, such as `lock go`. */
  const met = new Set();
  const isEnough = () => seen >= turns && met.size === 2 * kinds.length;
  // The others would wait for a worker that has failed.
  for (const post of posts) post.failed.then(() => watch.close());
  for await (const { key } of watch) {
    const [, what, name] = key.split('/');
    met.add(`${what} ${languageOf(name)}`);
    seen++;
    if (isEnough()) break;
    if (seen % turnsBetweenKills !== 0) continue;
    await posts[randomInt(posts.length)].kill(etcd);
    kills++;
  }
  await etcd.put('over', '');
  if (!isEnough()) for (const post of posts) post.stop();
  await Promise.all(posts.map((post) => post.ended));
  const wrongs = posts.flatMap((post) => post.problems);
  wrongs.push(...(await judge(etcd, kills)));
  await etcd.close();
  return wrongs;
}

async function judge(etcd, kills) {
  const wrongs = [];
  const namesOf = async (prefix) => (await etcd.list({ prefix }, { keysOnly: true })).pairs.map(({ key }) => key);
  for (const what of kinds) {
    const { pairs } = await etcd.list({ prefix: `turn/${what}/` }, { sortBy: 'createRevision', keysOnly: true });
    const languages = pairs.map(({ key }) => languageOf(key.split('/')[2]));
    const changes = languages.filter((language, i) => i > 0 && language !== languages[i - 1]).length;
    console.log(`  ${what}: ${pairs.length} turns, ${changes} times from one language to the other`);
    if (changes === 0) wrongs.push(`${what}: the two languages did not meet`);
  }
  const killed = `with ${kills} workers that were killed`;
  for (const [what, name, lostMax] of [
    // A worker that is killed right after it has taken an item loses it. Go's queues promise no more.
    ['queue', 'shared-queue/', kills],
    ['priority', 'shared-priorities/', kills],
    ['safe', 'safe-queue/', 0],
  ]) {
    const waiting = (await etcd.list({ prefix: name })).pairs.map((pair) => pair.text());
    const taken = (await etcd.list({ prefix: `taken/${what}/` }, { keysOnly: true })).pairs;
    const found = new Set([...waiting, ...taken.map(({ key }) => key.split('/')[2])]);
    const added = (await namesOf(`added/${what}/`)).map((key) => key.split('/')[2]);
    const lost = added.filter((item) => !found.has(item));
    console.log(`  ${what}: ${added.length} items, ${lost.length} lost ${killed}`);
    if (lost.length > lostMax) wrongs.push(`${what}: lost ${lost.join(', ')}`);
    const doubled = taken.filter(({ version }) => version > 1);
    if (doubled.length > 0) wrongs.push(`${what}: ${doubled.map(({ key }) => key).join(', ')} more than once`);
  }
  const left = [...(await namesOf('shared/')), ...(await namesOf('together/')), ...(await namesOf('holder/'))];
  if (left.length > 0) wrongs.push(`left behind: ${left.join(', ')}`);
  return wrongs;
}
