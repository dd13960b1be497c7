/** Parses listen URLs, and words the errors of listening as Go does. */
import { existsSync, statSync, unlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { canonicalHost, isWildcard, joinHostPort } from '../base/ip.js';
import { urlAddress } from '../base/urls.js';
import { LookupError } from './dns/queries.js';
import { asciiName, resolver } from './dns/resolver.js';

export interface ListenPlace {
  /** A name, or an address as Go prints it. For a listener, `0.0.0.0`, `::` and none all mean every address. */
  readonly host: string;
  readonly port: number;
  /** Path of a unix socket. Empty for TCP. */
  readonly path: string;
  /** Over TLS. */
  readonly secure: boolean;
}

export const isSecure = (url: string): boolean => /^(?:https|unixs):/i.test(url);

/** Throws if the URL is invalid. */
export function listenPlace(url: string): ListenPlace {
  const secure = isSecure(url);
  const unix = /^unixs?:\/\/(.+)$/.exec(url);
  if (unix !== null) return { host: '', port: 0, path: unix[1] as string, secure };
  const address = urlAddress(url);
  if (!address.ok) throw new Error(address.why);
  if (!/^[^/]*:\/\/[^/]/.test(url)) throw new Error(`URL address does not have the form "host:port": ${url}`);
  const { host, port = secure ? 443 : 80 } = address.value;
  return { host: canonicalHost(asciiName(host)), port, path: '', secure };
}

/** `127.0.0.1:2379`, `[::]:2379` or the path of a unix socket. */
export function placeText({ host, port, path }: ListenPlace): string {
  return path === '' ? joinHostPort(host || '::', port) : path;
}

/** The same text for all places that are one socket. */
export const placeKey = (place: ListenPlace): string =>
  placeText(isWildcard(place.host) ? { ...place, host: '' } : place);

/** Resolves a host name to its first IPv4 address, as Go does, so that `localhost` means 127.0.0.1. */
export async function resolvePlace(place: ListenPlace): Promise<ListenPlace> {
  if (place.path !== '' || place.host === '') return place;
  try {
    return { ...place, host: await resolver().addressOf(place.host) };
  } catch (error) {
    throw new ListenError(place, error instanceof Error ? error : new Error(String(error)));
  }
}

/**
 * Removes the socket file of a process that was killed, because it would keep the next process from listening. etcd
 * does the same.
 */
export function removeStaleSocket({ path }: ListenPlace): void {
  if (path !== '' && statSync(path, { throwIfNoEntry: false })?.isSocket() === true) unlinkSync(path);
}

const reasons: Readonly<Record<string, string>> = {
  EADDRINUSE: 'bind: address already in use',
  EADDRNOTAVAIL: 'bind: cannot assign requested address',
  EACCES: 'bind: permission denied',
  EAFNOSUPPORT: 'socket: address family not supported by protocol',
  EINVAL: 'bind: invalid argument',
  ENODEV: 'bind: no such device',
  ENOENT: 'bind: no such file or directory',
};

/** `listen tcp 127.0.0.1:2379: bind: address already in use` */
export class ListenError extends Error {
  override readonly name = 'ListenError';

  constructor(place: ListenPlace, cause: NodeJS.ErrnoException) {
    super(listenText(place, cause), { cause });
  }
}

function listenText(place: ListenPlace, cause: NodeJS.ErrnoException): string {
  if (cause instanceof LookupError) return `listen tcp: ${cause.message}`;
  if (place.path !== '' && process.platform === 'win32' && !place.path.startsWith('\\\\'))
    return `listen unix ${place.path}: Node has no unix sockets on Windows; use an http or https URL`;
  // libuv reports EACCES if the directory of a unix socket is missing.
  const missing = place.path !== '' && cause.code === 'EACCES' && !existsSync(dirname(place.path));
  const reason = reasons[missing ? 'ENOENT' : (cause.code ?? '')] ?? cause.message;
  if (place.path !== '') return `listen unix ${place.path}: ${reason}`;
  return `listen tcp ${joinHostPort(place.host, place.port)}: ${reason}`;
}
