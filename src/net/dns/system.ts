/** The system's name resolution: its configuration files, which are reloaded when they change, and its C library. */
import { lookup, Resolver } from 'node:dns/promises';
import { readFileSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import { canonicalHost, joinHostPort, parseIp } from '../../base/addresses/ip.js';
import { type DnsConfig, Hosts, type NssSources, needsLibc, parseNsswitch, parseResolvConf } from './config.js';

export interface NameSystem {
  hosts(): Hosts;
  dns(): DnsConfig;
  order(): NssSources['order'];
  /**
   * Returns the C library's place in the lookup order. On macOS and Windows it is first, because only it knows a VPN's
   * name servers. Elsewhere it is last, and is used only for sources such as mDNS.
   */
  libcOrder(name: string): 'first' | 'last' | 'never';
  /** Calls `getaddrinfo`, which occupies one of Node's few threads and cannot be cancelled. */
  getAddrInfo(name: string): Promise<readonly string[]>;
}

const recheckMs = 1000;

/** Returns a getter for the current parsed content of a file. A missing file counts as empty. */
export function reloadingFile<Content>(
  path: string,
  parse: (text: string) => Content,
  nowMs = () => performance.now(),
): () => Content {
  let cached: { readonly content: Content; readonly version: string } | undefined;
  let checkedMs = 0;
  return () => {
    if (cached !== undefined && nowMs() - checkedMs < recheckMs) return cached.content;
    checkedMs = nowMs();
    try {
      const { ino, size, mtimeMs, ctimeMs } = statSync(path);
      const version = [ino, size, mtimeMs, ctimeMs].join();
      if (cached?.version !== version) cached = { content: parse(readFileSync(path, 'utf8')), version };
      return cached.content;
    } catch (cause) {
      // Keep the previous content unless the file is missing, because errors such as EMFILE are temporary.
      const isMissing = cause instanceof Error && 'code' in cause && ['ENOENT', 'EACCES'].includes(String(cause.code));
      if (cached === undefined || isMissing) cached = { content: parse(''), version: '' };
      return cached.content;
    }
  };
}

/** Appends port 53, which Node omits from name server addresses. */
export const withDnsPort = (server: string): string =>
  parseIp(server) === undefined ? server : joinHostPort(server, 53);

export function localNameSystem(): NameSystem {
  const isWindows = process.platform === 'win32';
  const hasResolvConf = !isWindows && process.platform !== 'android';
  const prefersLibc = !hasResolvConf || process.platform === 'darwin';
  const hostsPath = isWindows ? `${process.env.SystemRoot}\\System32\\drivers\\etc\\hosts` : '/etc/hosts';
  const sources = reloadingFile('/etc/nsswitch.conf', parseNsswitch);
  return {
    hosts: reloadingFile(hostsPath, (text) => new Hosts(text)),
    dns: hasResolvConf
      ? reloadingFile('/etc/resolv.conf', (text) => parseResolvConf(text, hostname()))
      : () => ({ ...parseResolvConf('', hostname()), servers: new Resolver().getServers().map(withDnsPort) }),
    order: () => sources().order,
    libcOrder: (name) => (prefersLibc ? 'first' : needsLibc(sources(), name, hostname()) ? 'last' : 'never'),
    getAddrInfo: async (name) => (await lookup(name, { all: true })).map(({ address }) => canonicalHost(address)),
  };
}
