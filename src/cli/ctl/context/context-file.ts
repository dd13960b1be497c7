/** The file of contexts. Each says how to reach one cluster. It names a password file, and never holds a password. */

import { closeSync, mkdirSync, openSync, readFileSync, realpathSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../../base/error-text.js';
import { closestName } from '../../../base/text/closest-name.js';
import { readJson } from '../../../base/text/json-file.js';
import { decodeTextFile } from '../../../base/text/text-file.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { writeOutput } from '../../../disk/offline/output-file.js';
import { tryLock } from '../../../disk/platform.js';
import { badArguments, exitCode, Failure } from '../failure.js';

const lockRetryMs = 20;

/** The settings that a context can hold, by the names of their flags. */
export const contextFlags = [
  ...['endpoints', 'discovery-srv', 'discovery-srv-name', 'cacert', 'cert', 'key', 'user', 'password-file'],
  ...['insecure-transport', 'insecure-discovery', 'insecure-skip-tls-verify'],
];
/** The context settings that are file paths. */
export const fileFlags = ['cacert', 'cert', 'key', 'password-file'];

export type Context = Readonly<Record<string, string>>;

export interface Contexts {
  /** Empty if no context is current. */
  readonly current: string;
  readonly contexts: ReadonlyMap<string, Context>;
}

export function contextsPath(): string {
  const { XDG_CONFIG_HOME, APPDATA } = process.env;
  const folder = XDG_CONFIG_HOME || (process.platform === 'win32' && APPDATA) || join(homeFolder(), '.config');
  return join(folder, 'quorate', 'contexts.json');
}

/** Returns the home directory, or `/` for a user without one, as in some containers. */
function homeFolder(): string {
  try {
    return homedir();
  } catch {
    return '/';
  }
}

export const targetOf = (context: Context): string => context['discovery-srv'] || (context.endpoints ?? '');

export function readContexts(): Contexts {
  const path = contextsPath();
  try {
    const text = decodeTextFile(readFileSync(path));
    if (!text.ok) throw new Error(text.why);
    return contextsIn(text.value.trim() === '' ? {} : readJson(text.value));
  } catch (cause) {
    const { code, path: denied } = cause as NodeJS.ErrnoException;
    // Treat an inaccessible folder as no contexts: after `sudo -u`, HOME may belong to another user.
    if (code === 'ENOENT' || code === 'ENOTDIR' || (code === 'EACCES' && !isResolvable(denied ?? path)))
      return { current: '', contexts: new Map() };
    throw new Failure(visibleText(`cannot read the contexts in ${path}: ${errorText(cause)}`), exitCode.error);
  }
}

function isResolvable(path: string): boolean {
  try {
    return realpathSync(path) !== '';
  } catch {
    return false;
  }
}

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

function contextsIn(file: unknown): Contexts {
  const { current = '', contexts = {}, ...rest } = isObject(file) ? file : { file };
  if (typeof current !== 'string' || !isObject(contexts) || Object.keys(rest).length > 0)
    throw new Error('it must be an object with "current" and "contexts"');
  return { current, contexts: new Map(Object.entries(contexts).map(([name, each]) => [name, contextIn(name, each)])) };
}

function contextIn(name: string, value: unknown): Context {
  const entries = Object.entries(isObject(value) ? value : {}).map(([flag, setting]): [string, string] => {
    if (!contextFlags.includes(flag))
      throw new Error(`${name} has "${flag}", which is not one of ${contextFlags.join(', ')}`);
    if (typeof setting !== 'string' && typeof setting !== 'boolean')
      throw new Error(`"${flag}" of ${name} must be a string`);
    return [flag, String(setting)];
  });
  const context = Object.fromEntries(entries);
  // Require a target, or the context's credentials would be sent to the default endpoint.
  if (targetOf(context) === '') throw new Error(`${name} has no "endpoints"`);
  return context;
}

export function requireContext({ contexts }: Contexts, name: string): Context {
  const context = contexts.get(name);
  if (context !== undefined) return context;
  const suggestion = closestName(name, contexts.keys());
  const advice = suggestion === undefined ? 'See quoratectl context list.' : `Did you mean ${suggestion}?`;
  throw badArguments(visibleText(`there is no context named "${name}". ${advice}`));
}

/** Runs `change`, which reads and writes the contexts, while no other command changes them. */
export async function withContextsLocked(change: () => Promise<void>): Promise<void> {
  mkdirSync(dirname(contextsPath()), { recursive: true, mode: 0o700 });
  const lock = openSync(`${contextsPath()}.lock`, 'a', 0o600);
  try {
    while (isLockedByOther(lock)) await sleep(lockRetryMs);
    await change();
  } finally {
    closeSync(lock);
  }
}

function isLockedByOther(descriptor: number): boolean {
  try {
    return !tryLock(descriptor, 'exclusive');
  } catch {
    // The file system has no locks.
    return false;
  }
}

export async function writeContexts({ current, contexts }: Contexts): Promise<void> {
  const path = contextsPath();
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  const text = `${JSON.stringify({ current, contexts: Object.fromEntries(contexts) }, null, 2)}\n`;
  await writeOutput(path, (file) => file.write(Buffer.from(text)), { followLinks: true });
}
