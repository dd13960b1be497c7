/** Selects the program to run from the name by which the release executable was invoked, as BusyBox does. */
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

/** These two names exist only in the container image. */
export const entryPointName = 'quorate-entrypoint';
export const healthCheckName = 'quorate-healthcheck';

/** The maximum number of symbolic links to follow, as in Linux. */
const linksMax = 40;

/**
 * Follows symbolic links from `path` until it reaches a known program name, so that users can name their own links
 * freely. `readLink` returns undefined if a path is not a link.
 */
export function programNameOf(path: string, readLink: (path: string) => string | undefined): string {
  let current = path;
  for (let i = 0; i < linksMax; i++) {
    const name = basename(current);
    if (programs.has(name) || name === entryPointName || name === healthCheckName) return name;
    const target = readLink(current);
    if (target === undefined) break;
    current = resolve(dirname(current), target);
  }
  // A copy such as `etcdctl-3.7` has no link to follow.
  return /^(etcd|quorate)[cu]tl/.exec(basename(current))?.[0] ?? 'quorate';
}

export interface Invocation {
  readonly name: string;
  readonly args: readonly string[];
  readonly hasImageDefaults: boolean;
}

/**
 * Resolves the program and its arguments. etcd's image has no entry point, so its users write `docker run IMAGE
 * /usr/local/bin/etcd --name a`; they get etcd's defaults. Other arguments start the server with our image's defaults.
 */
export function invocationOf(name: string, args: readonly string[]): Invocation {
  if (name !== entryPointName) return { name, args, hasImageDefaults: false };
  const [first = '', ...rest] = args;
  const named = first.startsWith('-') ? '' : basename(first);
  if (programs.has(named)) return { name: named, args: rest, hasImageDefaults: false };
  return { name: 'quorate', args, hasImageDefaults: true };
}
