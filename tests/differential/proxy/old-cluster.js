/** Members and proxies of the last etcd that has the v2 API, and our proxies in front of them. */
import { join } from 'node:path';
import { freePort } from '../../../bench/servers.js';
import { goProgram } from '../../harness/programs.js';
import { Program, quorate } from '../discovery/member.js';

const logged = ['--logger=zap', '--log-outputs=stderr'];
const patienceMs = 120_000;
const serving = {
  etcd: 'serving client traffic insecurely; this is strongly discouraged!',
  quorate: 'serving client traffic insecurely; this is strongly discouraged!',
  proxy: 'v2 proxy started listening on client requests',
};

/** `kind` is `etcd` or `quorate`. Returns the process with its URL. */
export async function startOld(kind, { work, name, flags, ports = [] }) {
  const [port = await freePort(), peerPort = await freePort()] = ports;
  const [url, peerUrl] = [port, peerPort].map((each) => `http://127.0.0.1:${each}`);
  const args = [
    ...[`--name=${name}`, `--data-dir=${join(work, `${name}.data`)}`, ...logged],
    ...[`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`],
    ...[`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
    ...flags,
  ];
  const command = kind === 'etcd' ? [goProgram('etcd-3.4'), args] : [process.execPath, [quorate, ...args]];
  const program = new Program(command, { log: join(work, `${name}.log`) });
  return Object.assign(program, {
    ...{ name, url, peerUrl, ports: [port, peerPort] },
    isServing: () => program.says(serving[kind]),
    isForwarding: () => program.says(serving.proxy).then(() => forwards(url)),
  });
}

/** A proxy may listen before it knows its members. */
async function forwards(url) {
  for (const deadline = Date.now() + patienceMs; Date.now() < deadline; ) {
    const answer = await fetch(`${url}/version`).catch(() => ({ ok: false }));
    if (answer.ok) return;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  throw new Error(`the proxy at ${url} knows no members`);
}

/** Starts a single member that serves the v2 API. */
export async function startStore({ work, name }) {
  const ports = [await freePort(), await freePort()];
  const flags = ['--enable-v2', `--initial-cluster=${name}=http://127.0.0.1:${ports[1]}`];
  const store = await startOld('etcd', { work, name, ports, flags });
  await store.isServing();
  return store;
}
