/**
 * A thousand instances and a hundred clients that watch them: everybody must see every change, and that must stay cheap.
 *
 * Nothing is judged by time. The figures are for people who compare.
 */
import { readFileSync } from 'node:fs';
import { connect } from '../../../dist/client/index.js';
import { service } from '../../../dist/recipes/index.js';

const instances = 1_000;
const watchers = 100;
const changes = 200;
const patient = { dialTimeoutMs: 120_000, requestTimeoutMs: 120_000 };
/** Linux counts processor time in hundredths of a second. */
const ticksInSecond = 100;

/** Resolves to a list of what went wrong. */
export async function crowd({ port, pid }) {
  const url = `http://127.0.0.1:${port}`;
  const spent = new Spent(pid);
  const host = connect(url, patient);
  const shop = service(host, 'crowd');
  const register = (i) => shop.register(`10.0.${i >> 8}.${i & 255}:80`, { ttlSeconds: 60 });
  const registrations = await Promise.all(Array.from({ length: instances }, (_, i) => register(i)));
  spent.tell(`${instances} instances registered`);

  const clients = Array.from({ length: watchers }, () => connect(url, patient));
  const views = clients.map((client) => service(client, 'crowd').instances());
  const all = (size) => Promise.all(views.map((view) => view.until(() => view.size === size || undefined)));
  await all(instances);
  spent.tell(`${watchers} clients have found all of them`);

  const seen = views.map((view) => {
    const counts = { join: 0, leave: 0 };
    for (const event of ['join', 'leave']) view.on(event, () => counts[event]++);
    return counts;
  });
  await Promise.all(registrations.splice(0, changes).map((registration) => registration.leave()));
  await all(instances - changes);
  const returned = await Promise.all(Array.from({ length: changes }, (_, i) => register(i)));
  await all(instances);
  spent.tell(`${2 * changes} changes have reached all clients`);

  const wrongs = seen.some(({ join, leave }) => join !== changes || leave !== changes)
    ? ['some client has missed a change, or seen one twice']
    : [];
  for (const client of clients) await client.close();
  await Promise.all([...registrations, ...returned].map((registration) => registration.leave()));
  await host.close();
  return wrongs;
}

/** The processor time of a server, and its memory. */
class Spent {
  #pid;
  #ticks;

  constructor(pid) {
    this.#pid = pid;
    this.#ticks = this.#read();
  }

  #read() {
    // The name of the program stands between brackets, and may have spaces.
    const fields = readFileSync(`/proc/${this.#pid}/stat`, 'utf8')
      .replace(/^.*\) /, '')
      .split(' ');
    return Number(fields[11]) + Number(fields[12]);
  }

  tell(what) {
    const ticks = this.#read();
    const [, kilobytes] = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${this.#pid}/status`, 'utf8')) ?? [];
    const seconds = ((ticks - this.#ticks) / ticksInSecond).toFixed(2);
    console.log(`  ${what}: ${seconds} s of the server's processor time, ${Math.round(kilobytes / 1024)} MB`);
    this.#ticks = ticks;
  }
}
