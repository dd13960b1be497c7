/** Which program the one executable of a release is asked to be. Its name says so, as with BusyBox. */
import { basename, dirname, resolve } from 'node:path';

export type Program = 'quorate' | 'quoratectl' | 'quorateutl';

export const programs: ReadonlyMap<string, Program> = new Map([
  ['quorate', 'quorate'],
  ['quoratectl', 'quoratectl'],
  ['quorateutl', 'quorateutl'],
  ['etcd', 'quorate'],
  ['etcdctl', 'quoratectl'],
  ['etcdutl', 'quorateutl'],
]);

/** Only the image has these two names. */
export const entryPointName = 'quorate-entrypoint';
export const healthCheckName = 'quorate-healthcheck';

/** As in Linux. */
const linksMax = 40;

/**
 * Returns the first known name on the way from `path` along its symbolic links, so that a user may call a link to a
 * program anything. `readLink` returns undefined for what is not a link.
 */
export function nameOf(path: string, readLink: (path: string) => string | undefined): string {
  let current = path;
  for (let i = 0; i < linksMax; i++) {
    const name = basename(current);
    if (programs.has(name) || name === entryPointName || name === healthCheckName) return name;
    const target = readLink(current);
    if (target === undefined) break;
    current = resolve(dirname(current), target);
  }
  return 'quorate';
}

export interface Invocation {
  readonly name: string;
  readonly args: readonly string[];
  readonly hasImageDefaults: boolean;
}

/**
 * etcd's image has no entry point, so its users name the program: `docker run IMAGE /usr/local/bin/etcd --name a`.
 * They get etcd's defaults. Anything else is for the server.
 */
export function invocationOf(name: string, args: readonly string[]): Invocation {
  if (name !== entryPointName) return { name, args, hasImageDefaults: false };
  const [first = '', ...rest] = args;
  const named = first.startsWith('-') ? '' : basename(first);
  if (programs.has(named)) return { name: named, args: rest, hasImageDefaults: false };
  return { name: 'quorate', args, hasImageDefaults: true };
}
