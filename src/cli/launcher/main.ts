/**
 * The entry script embedded in the release executable, a Node binary (see `tools/release/executable.js`). It runs one
 * of the programs in the installation's `lib` folder, in this process.
 */

import { subscribe } from 'node:diagnostics_channel';
import { existsSync, readdirSync, readFileSync, readlinkSync, realpathSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, delimiter, dirname, isAbsolute, join, resolve, sep } from 'node:path';
import { trackMemoryLimit } from '../../host/process/memory-limit.js';
import { readyChannel } from '../../host/process/ready-channel.js';
import type { ImageDefaults } from '../server/sources/image-defaults.js';
import { findInstallation } from './installation.js';
import { healthCheckName, type Invocation, invocationOf, programNameOf, programs } from './invocation.js';

const imageDataDir = '/var/lib/quorate';
const etcdWorkDir = '/var/lib/etcd';
const mountTable = '/proc/self/mounts';

// Ignore SIGUSR1, as etcd does.
process.on('SIGUSR1', () => {});
// PID 1 ignores signals that it has no handler for, so emulate the default action.
if (process.pid === 1) {
  for (const [signal, code] of Object.entries({ SIGINT: 130, SIGTERM: 143 })) {
    const exit = () => process.listenerCount(signal) === 1 && process.exit(code);
    // `scratch-folder.ts` reads the mark.
    process.on(signal, Object.assign(exit, { isDefaultAction: true }));
  }
}

const invokedPath = lookPath(process.argv0);
// Without /proc, Node knows only the name that it was called by.
const installation = findInstallation(realpathSync(isAbsolute(process.execPath) ? process.execPath : invokedPath));
if (!installation.ok) {
  console.error(`Error: ${installation.error}`);
  process.exit(1);
}
process.execPath = installation.executable;
// Clear the Node flags, because `fork` would pass them to the child as program arguments.
process.execArgv = [];
const lib = join(dirname(process.execPath), 'lib');
const load = createRequire(join(lib, 'package.json'));

void main(programNameOf(invokedPath, linkTarget), process.argv.slice(2));

async function main(name: string, args: readonly string[]): Promise<void> {
  if (name === healthCheckName) return (await import('./health.js')).checkHealth();
  const [script = ''] = args;
  // Act as `node SCRIPT`, because our code spawns child processes that way. In a worker thread, `process.execPath` may
  // still name a copy of the executable, such as `etcd`.
  if (programs.get(name) === 'quorate' && resolve(script) === script && script.startsWith(join(lib, 'dist') + sep)) {
    process.argv = [process.execPath, ...args];
    return void load('node:module').runMain(script);
  }
  await run(invocationOf(name, args), args);
}

async function run({ name, args, hasImageDefaults }: Invocation, originalArgs: readonly string[]): Promise<void> {
  const program = programs.get(name);
  setProcessName(name);
  // Worker threads would still read NODE_OPTIONS. quoratectl has no workers, and keeps it for its child processes.
  if (program !== 'quoratectl') delete process.env.NODE_OPTIONS;
  const isMember = program === 'quorate' && (args[0] ?? '-').startsWith('-');
  // Members call `limitGarbage` themselves. Defer it for other programs, so that short commands never load it.
  if (!isMember) setTimeout(() => void limitOwnGarbage(), 100).unref();
  // Only the container's main process serves health checks, not a tool run by `docker exec`.
  const isMainProgram = program === 'quorate' || args.length < originalArgs.length;
  if (isMainProgram && existsSync(join('/usr/local/bin', healthCheckName))) {
    const { serveHealthChecks } = await import('./health.js');
    if (isMember) subscribe(readyChannel, serveHealthChecks);
    else serveHealthChecks();
  }
  process.argv = [process.execPath, join(dirname(process.execPath), name), ...args];
  if (!(isMember && hasImageDefaults)) return void load(`./bin/${program}.js`);
  const { quorate }: typeof import('../programs.js') = load('./dist/package/bundle/open-bundle.cjs');
  await quorate(['quorate', ...args], imageDefaults());
}

async function limitOwnGarbage(): Promise<void> {
  const { limitGarbage } = await import('../../host/process/garbage-limit.js');
  limitGarbage(trackMemoryLimit());
}

/** Sets the process name for `top` and `pgrep`, which Node overwrites. `process.title` would also erase the arguments. */
function setProcessName(name: string): void {
  try {
    writeFileSync('/proc/self/comm', name);
  } catch {
    // There may be no /proc.
  }
}

/** Picks the image's default data directory. Keeps using a volume or data in the etcd image's working directory. */
function imageDefaults(): ImageDefaults {
  const isMounted = existsSync(mountTable) && readFileSync(mountTable, 'utf8').includes(` ${etcdWorkDir} `);
  const isInUse =
    process.cwd() === etcdWorkDir && (isMounted || readdirSync('.').some((name) => name.endsWith('.etcd')));
  return { dataDir: isInUse && !existsSync(join(imageDataDir, 'member')) ? undefined : imageDataDir };
}

/** Resolves a command through `PATH`, as a shell does. */
function lookPath(command: string): string {
  if (command !== basename(command)) return resolve(command);
  const paths = (process.env.PATH ?? '').split(delimiter).map((folder) => resolve(folder, command));
  return paths.find((path) => existsSync(path)) ?? resolve(command);
}

function linkTarget(path: string): string | undefined {
  try {
    // A relative target is resolved against the link's real directory.
    return resolve(realpathSync(dirname(path)), readlinkSync(path));
  } catch {
    return undefined;
  }
}
