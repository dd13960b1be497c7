/**
 * Looks up names as Go's own resolver does: in the hosts file and in DNS. All of Quorate's programs use this resolver.
 *
 * Node's `dns.lookup` calls `getaddrinfo` on the threads that also serve the disk. Only two such calls run at a time,
 * and none can be cancelled, so two lookups of a name that gets no response would hold up all other names.
 *
 * Invariant: a name that is in the hosts file or in DNS never waits for a thread, or for another lookup.
 */
import type { SrvRecord } from 'node:dns';
import { setTimeout as sleep } from 'node:timers/promises';
import { domainToASCII } from 'node:url';
import { canonicalHost, parseIp, printIp } from '../../base/addresses/ip.js';
import { addressQueries, LookupError, noSuchHost, search, srvQuery, timedOut } from './queries.js';
import { SharedLookups } from './shared-lookups.js';
import { localNameSystem, type NameSystem } from './system.js';

/** On systems that prefer the C library, how long to wait for it before also trying the hosts file and DNS. */
const libcHeadStartMs = 300;

export type Strings = readonly string[];

/** All methods resolve to at least one result, or reject with a `LookupError` or the reason of the signal. */
export class NameResolver {
  protected readonly system: NameSystem;
  readonly #addresses = new SharedLookups((name, signal) => this.#findAddresses(name, signal));
  readonly #services = new SharedLookups((name, signal) => search(name, [srvQuery], this.system.dns(), signal));
  /** Pending `getaddrinfo` calls. They cannot be canceled, so there is at most one per name. */
  readonly #libcLookups = new Map<string, Promise<Strings>>();

  constructor(system: NameSystem) {
    this.system = system;
  }

  /** The addresses of a host, as Go prints them. An IP address resolves to itself. */
  async addressesOf(host: string, signal?: AbortSignal): Promise<Strings> {
    const ip = parseIp(host);
    return ip === undefined ? this.#addresses.get(asciiName(host), signal) : [printIp(ip)];
  }

  srvRecordsOf(name: string, signal?: AbortSignal): Promise<readonly SrvRecord[]> {
    return this.#services.get(asciiName(name), signal);
  }

  async #findAddresses(name: string, signal: AbortSignal): Promise<Strings> {
    const system = this.system;
    if (/^localhost\.?$/i.test(name)) {
      // RFC 6761: `localhost` is loopback, even in a container without a hosts file.
      const listed = system.hosts().addressesOf(name);
      return listed.length > 0 ? [...new Set(listed)] : ['127.0.0.1', '::1'];
    }
    const builtIn = () =>
      this.trySources(name, {
        files: async () => system.hosts().addressesOf(name),
        dns: async () => (await search(name, addressQueries, system.dns(), signal)).map(canonicalHost),
      });
    switch (system.libcOrder(name)) {
      case 'never':
        return builtIn();
      case 'last':
        return builtIn().catch((error: unknown) => {
          // Skip the C library, which would wait for the same unresponsive servers.
          if (error instanceof LookupError && error.reason === timedOut) throw error;
          return this.#lookupInLibc(name).catch(() => Promise.reject(error));
        });
      case 'first': {
        const libcResult = this.#lookupInLibc(name);
        // An error from the C library is final. A DNS error is not, because the library has more sources.
        const fallback = sleep(libcHeadStartMs, undefined, { signal }).then(builtIn);
        return Promise.race([libcResult, fallback.catch(() => libcResult)]);
      }
    }
  }

  protected async trySources(name: string, sources: Record<'files' | 'dns', () => Promise<Strings>>): Promise<Strings> {
    let failure: unknown;
    for (const source of this.system.order()) {
      try {
        const found = await sources[source]();
        if (found.length > 0) return [...new Set(found)];
      } catch (cause) {
        failure = cause;
      }
    }
    throw failure ?? new LookupError(name, noSuchHost);
  }

  #lookupInLibc(name: string): Promise<Strings> {
    const pending =
      this.#libcLookups.get(name) ??
      this.system
        .getAddrInfo(name)
        .catch(({ code }: NodeJS.ErrnoException) => {
          throw new LookupError(name, code === 'EAI_AGAIN' ? 'temporary failure in name resolution' : noSuchHost);
        })
        .finally(() => this.#libcLookups.delete(name));
    this.#libcLookups.set(name, pending);
    return pending;
  }
}

/** Converts a name to Punycode: `bücher.example` becomes `xn--bcher-kva.example`. */
export const asciiName = (name: string): string => (/^[ -~]*$/.test(name) ? name : domainToASCII(name) || name);

let sharedResolver: NameResolver | undefined;

/** The resolver that the entire process shares. */
export function resolver(): NameResolver {
  sharedResolver ??= new NameResolver(localNameSystem());
  return sharedResolver;
}

/** One address of a host. Like Go's `ResolveTCPAddr`, it prefers IPv4, so that `localhost` means 127.0.0.1. */
export async function addressOf(dns: NameResolver, host: string, signal?: AbortSignal): Promise<string> {
  const addresses = await dns.addressesOf(host, signal);
  return addresses.find((address) => !address.includes(':')) ?? addresses[0] ?? host;
}
