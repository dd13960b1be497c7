/** The programs of the twin tests with users: a Go etcd and a Quorate server with the same flags, and the twin itself. */
import { spawn } from 'node:child_process';
import { freePort, startServer } from '../../../bench/servers.js';
import { pageOf } from '../../harness/page.js';
import { goProgram } from '../../harness/programs.js';

/** A low cost makes logins fast, and nothing here has to survive a crash. */
const common = ['--bcrypt-cost=4', '--unsafe-no-fsync', '--log-level=fatal'];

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
export function serve(kind, { flags, ...options }) {
  return startServer(kind, { flags: [...common, ...flags], ready: isSettled, ...options });
}

/** Runs the twin with these flags and those of the command line. Resolves to whether all responses were equal. */
export function compare(flags) {
  const twin = spawn(goProgram('twin'), [...flags, ...process.argv.slice(2)], { stdio: 'inherit' });
  return new Promise((resolve) => twin.on('exit', (code) => resolve(code === 0)));
}
