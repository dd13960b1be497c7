/**
 * Runs a command for the project's own tools and passes its output through. If it fails, this process exits with the
 * same code.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = dirname(dirname(fileURLToPath(import.meta.url)));

export function run(command, args, options = {}) {
  const done = spawnSync(command, args, { cwd: root, stdio: 'inherit', ...options });
  if (done.error) {
    console.error(`${command}: ${done.error.message}`);
    process.exit(1);
  }
  if (done.status !== 0) process.exit(done.status ?? 1);
}

export const node = (script, args = [], options = {}) => run(process.execPath, [script, ...args], options);
const bin = (name) => join(root, 'node_modules', '.bin', name);
export const tool = (name, args) => run(bin(name), args);

/**
 * Installs the packages of the lock file, unless they are already there. npm records in `node_modules` what it has
 * installed.
 */
export function install() {
  const wanted = packagesOf(join(root, 'package-lock.json'));
  const noted = join(root, 'node_modules', '.package-lock.json');
  const there = existsSync(noted) ? packagesOf(noted) : {};
  const isThere = ([place, { version, optional }]) => place === '' || optional || there[place]?.version === version;
  if (Object.entries(wanted).every(isThere)) return;
  console.log('installing dependencies (npm ci)');
  // An npm that runs this script passes on its own settings, such as `--omit=dev`, `--global` or `--dry-run`.
  const overrides = ['--include=dev', '--include=optional', '--no-global', '--location=project', '--no-dry-run'];
  const flags = ['--ignore-scripts', '--no-audit', '--no-fund', `--prefix=${root}`, ...overrides];
  run('npm', ['ci', ...flags], { stdio: ['ignore', 'ignore', 'inherit'] });
}

const packagesOf = (lock) => JSON.parse(readFileSync(lock, 'utf8')).packages;

export function build() {
  tool('tsc', ['-b']);
  node(join(root, 'tools', 'page.js'));
  node(join(root, 'tools', 'bundle.js'));
  node(join(root, 'tools', 'pack', 'build.js'));
}
