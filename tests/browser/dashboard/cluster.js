/** A cluster for the page: `quorate dev` with users, and a member without any. Requests go through `/v3/`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { freePorts } from '../../../dist/net/fixtures/free-ports.js';
import { commandOf } from '../../harness/programs.js';

const base64 = (text) => Buffer.from(text).toString('base64');

export async function startCluster(members, flags = []) {
  const port = await freePorts(2 * members);
  const [node, ...args] = commandOf('quorate', 'dev', '--members', members, '--base-port', port, ...flags);
  const child = spawn(node, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface({ input: child.stdout });
  const until = (text) =>
    new Promise((resolve, reject) => {
      const look = (line) => line.includes(text) && resolve(line);
      lines.on('line', look);
      child.once('exit', () => reject(new Error(`quorate dev ended before it said "${text}"`)));
    });
  await until('members serve');
  const url = `http://127.0.0.1:${port}`;
  return {
    url,
    /** A command of `quorate dev`, such as `kill m1`. */
    say: (command) => child.stdin.write(`${command}\n`),
    async stop() {
      child.kill('SIGTERM');
      await once(child, 'exit');
    },
  };
}

/** Calls `/v3/` as a user. */
export async function clientOf(url, name) {
  let token = '';
  const ask = async (path, body) => {
    const response = await fetch(`${url}/v3/${path}`, {
      method: 'POST',
      headers: token === '' ? {} : { Authorization: token },
      body: JSON.stringify(body),
    });
    const answer = await response.json();
    if (!response.ok) throw new Error(`${path}: ${answer.message}`);
    return answer;
  };
  if (name !== undefined) ({ token } = await ask('auth/authenticate', { name, password: name }));
  return {
    ask,
    put: (key, value) => ask('kv/put', { key: base64(key), value: base64(value) }),
    remove: (key) => ask('kv/deleterange', { key: base64(key) }),
    async get(key) {
      const { kvs } = await ask('kv/range', { key: base64(key) });
      return kvs === undefined ? undefined : Buffer.from(kvs[0].value ?? '', 'base64').toString();
    },
  };
}
