/** Parses listen URLs, and formats listen errors as Go does. */
import { existsSync, statSync, unlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { canonicalHost, isWildcard, joinHostPort } from '../base/addresses/ip.js';
import { urlAddress } from '../base/addresses/urls.js';
import { LookupError } from './dns/queries.js';
import { addressOf, asciiName, resolver } from './dns/resolver.js';

export interface NetAddress {
  /** A name, or an address as Go prints it. For a listener, `0.0.0.0`, `::` and none all mean every address. */
  readonly host: string;
  readonly port: number;
  /** Path of a unix socket. Empty for TCP. */
  readonly path: string;
  /** Whether the address uses TLS. */
  readonly secure: boolean;
}

export const isSecure = (url: string): boolean => /^(?:https|unixs):/i.test(url);

/** Throws if the URL is invalid. */
export function addressOfUrl(url: string): NetAddress {
  const secure = isSecure(url);
  const unix = /^unixs?:\/\/(.+)$/.exec(url);
  if (unix !== null) return { host: '', port: 0, path: unix[1] as string, secure };
  const parsed = urlAddress(url);
  if (!parsed.ok) throw new Error(parsed.why);
  if (!/^[^/]*:\/\/[^/]/.test(url)) throw new Error(`URL address does not have the form "host:port": ${url}`);
  const { host, port = secure ? 443 : 80 } = parsed.value;
  return { host: canonicalHost(asciiName(host)), port, path: '', secure };
}

/** `127.0.0.1:2379`, `[::]:2379` or the path of a unix socket. */
export function printAddress({ host, port, path }: NetAddress): string {
  return path === '' ? joinHostPort(host || '::', port) : path;
}

/** Returns a key that is equal for all addresses that refer to the same socket. */
export const addressKey = (address: NetAddress): string =>
  printAddress(isWildcard(address.host) ? { ...address, host: '' } : address);

/** Resolves a host name to its first IPv4 address, as Go does, so that `localhost` means 127.0.0.1. */
export async function resolveAddress(address: NetAddress): Promise<NetAddress> {
  if (address.path !== '' || address.host === '') return address;
  try {
    return { ...address, host: await addressOf(resolver(), address.host) };
  } catch (error) {
    throw new ListenError(address, error instanceof Error ? error : new Error(String(error)));
  }
}

/** Removes a Unix socket file left by a killed process, as etcd does, because it would make `listen` fail. */
export function removeStaleSocket({ path }: NetAddress): void {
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

/** A listen error in Go's format, such as `listen tcp 127.0.0.1:2379: bind: address already in use`. */
export class ListenError extends Error {
  override readonly name = 'ListenError';

  constructor(address: NetAddress, cause: NodeJS.ErrnoException) {
    super(listenText(address, cause), { cause });
  }
}

function listenText(address: NetAddress, cause: NodeJS.ErrnoException): string {
  if (cause instanceof LookupError) return `listen tcp: ${cause.message}`;
  if (address.path !== '' && process.platform === 'win32' && !address.path.startsWith('\\\\'))
    return `listen unix ${address.path}: Node does not support unix sockets on Windows; use an http or https URL`;
  // libuv reports EACCES if the directory of a unix socket is missing.
  const missing = address.path !== '' && cause.code === 'EACCES' && !existsSync(dirname(address.path));
  const reason = reasons[missing ? 'ENOENT' : (cause.code ?? '')] ?? cause.message;
  if (address.path !== '') return `listen unix ${address.path}: ${reason}`;
  return `listen tcp ${joinHostPort(address.host, address.port)}: ${reason}`;
}
