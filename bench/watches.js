/**
 * `node bench/watches.js [COUNT]`: how long our client and npm's `etcd3` take until so many watches are open, and until
 * each has reported a change, with servers of both kinds.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { connect } from '../dist/client/index.js';
import { startMember } from '../tests/harness/member.js';
import { processScope } from '../tests/harness/scope.js';

const count = Number(process.argv[2] ?? 10_000);
const keys = Array.from({ length: count }, (_, i) => `watched/${i}`);
const folder = (path) => fileURLToPath(new URL(path, import.meta.url));

function run(command, args, cwd) {
  if (spawnSync(command, args, { cwd, stdio: 'inherit' }).status !== 0) process.exit(1);
}

const modules = folder('../tests/e2e/clients/node/');
if (!existsSync(join(modules, 'node_modules')))
  run('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund'], modules);
const { Etcd3 } = createRequire(join(modules, 'main.js'))('etcd3');

const clients = {
  async quorate(url, changeAll) {
    const etcd = connect(url, { requestTimeoutMs: 600_000 });
    const watches = keys.map((key) => etcd.watch(key));
    await Promise.all(watches.map(({ ready }) => ready));
    const attachedMs = performance.now();
    const heard = Promise.all(watches.map((watch) => watch.next()));
    await changeAll();
    await heard;
    return { attachedMs, close: () => etcd.close() };
  },
  async etcd3(url, changeAll) {
    const etcd = new Etcd3({ hosts: url });
    const watchers = await Promise.all(keys.map((key) => etcd.watch().key(key).create()));
    const attachedMs = performance.now();
    const heard = Promise.all(watchers.map((watcher) => new Promise((resolve) => watcher.once('put', resolve))));
    await changeAll();
    await heard;
    return { attachedMs, close: () => etcd.close() };
  },
};

for (const kind of ['etcd', 'quorate']) {
  const server = await startMember(processScope, { program: kind });
  const { url } = server;
  const writer = connect(url, { requestTimeoutMs: 600_000 });
  const changeAll = () => Promise.all(keys.map((key) => writer.put(key, 'x')));
  for (const [name, open] of Object.entries(clients)) {
    const beganMs = performance.now();
    const before = process.cpuUsage();
    const { attachedMs, close } = await open(url, changeAll);
    const [attached, heard] = [attachedMs - beganMs, performance.now() - attachedMs].map((ms) => `${ms.toFixed(0)} ms`);
    const { user, system } = process.cpuUsage(before);
    const cpu = `${((user + system) / 1000).toFixed(0)} ms of processor time in the client`;
    console.log(
      `${name} on ${kind}: ${count} watches open after ${attached}, all changes after another ${heard}, ${cpu}`,
    );
    await close();
  }
  await writer.close();
  await server.stop();
}
process.exit(0);
