/** The programs of the twin tests with users: a Go etcd and a Quorate server with the same flags, and the twin itself. */
import { spawn, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { pageOf } from '../../bench/page.js';
import { freePort, startServer } from '../../bench/servers.js';
import { root } from '../../tools/run.js';

/** A low cost makes logins fast, and nothing here has to survive a crash. */
const common = ['--bcrypt-cost=4', '--unsafe-no-fsync', '--quota-backend-bytes=8589934592', '--log-level=fatal'];

export function buildPrograms(work) {
  buildTwin(work);
  buildEtcd(work);
}

/** Returns the path of the program. */
export function buildTwin(work) {
  const program = join(work, 'twin');
  build(join(root, 'interop', 'twin'), program);
  return program;
}

/** Returns the path of the program. */
export function buildEtcd(work) {
  const program = join(work, 'server');
  build(join(root, 'interop', 'cluster', 'etcd'), program);
  return program;
}

function build(folder, program) {
  const { status } = spawnSync('go', ['build', '-o', program, '.'], { cwd: folder, stdio: 'inherit' });
  if (status !== 0) throw new Error(`go build in ${folder} exited with ${status}`);
}

/**
 * Whether a server is healthy and has settled on its versions. That takes a moment after the first election, and seconds
 * if another member is slow to tell its own.
 */
export async function isSettled(port) {
  const pages = await Promise.all(['/health', '/version'].map((path) => pageOf(port, path, 10_000)));
  if (pages.includes(undefined)) return false;
  const [{ health }, { etcdcluster, storage }] = pages.map((page) => JSON.parse(page));
  return health === 'true' && etcdcluster === storage;
}

export const newPorts = async () => ({ port: await freePort(), peerPort: await freePort() });

/** `kind` is `etcd` or `quorate`. The options are those of `startServer`. */
export function serve(kind, work, { flags, ...options }) {
  return startServer(kind, { binaries: work, flags: [...common, ...flags], ready: isSettled, ...options });
}

/** Runs the twin with these flags and those of the command line. Resolves to whether all responses were equal. */
export function compare(work, flags) {
  const twin = spawn(join(work, 'twin'), [...flags, ...process.argv.slice(2)], { stdio: 'inherit' });
  return new Promise((resolve) => twin.on('exit', (code) => resolve(code === 0)));
}
