/** Runs the script of `docs/reference/v2.md` that copies the keys of an old etcd to Quorate, as it is printed. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { startMember } from '../../harness/member.js';
import { run } from '../../harness/processes.js';
import { root } from '../../harness/programs.js';
import { processScope } from '../../harness/scope.js';
import { ask } from '../v2/client.js';

const printed = /```\n(export ETCDCTL_API=2 OLD=[\s\S]*?)```/;
const values = { '/a': '1', '/d/x y': '-5 & "q"', '/d/e/grün': 'two\nlines', '/empty': '', '/z': 'last' };

/** `folder` has quoratectl under the name `etcdctl`. Resolves to what is wrong. */
export async function tryCopy(folder) {
  const start = (program) => startMember(processScope, { program, flags: ['--enable-v2'] });
  const servers = [await start('etcd-3.4'), await start('quorate')];
  const [old, own] = servers;
  for (const [key, value] of Object.entries(values))
    await ask(old.port, {
      method: 'PUT',
      path: encodeURI(`/v2/keys${key}`),
      form: `value=${encodeURIComponent(value)}`,
    });
  const [, script] = printed.exec(readFileSync(join(root, 'docs', 'reference', 'v2.md'), 'utf8'));
  const line = script
    .replace(/OLD=\S+/, `OLD=http://${old.endpoint}`)
    .replace(/NEW=\S+/, `NEW=http://${own.endpoint}`)
    .replaceAll('quoratectl', 'etcdctl');
  const { stderr } = await run(['bash', '--norc', '-c', line], { env: { PATH: `${folder}:${process.env.PATH}` } });
  const [before, after] = await Promise.all(servers.map(keysOf));
  for (const server of servers) await server.stop();
  const isCopied = before === after && before.includes('"key":"/z"');
  return isCopied ? [] : [`copied keys: ${stderr}\n    before: ${before}\n    after:  ${after}`];
}

/** Without indexes, which belong to the server. */
async function keysOf({ port }) {
  const { body } = await ask(port, { path: '/v2/keys/?recursive=true&sorted=true' });
  return body.replace(/,"(?:modified|created)Index":\d+/g, '');
}
