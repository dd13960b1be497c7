/** Looks up the names of an address. Only servers do that, so it stays out of the client's bundle. */
import { canonicalHost, type Ip, ipBytes, isIpv4, parseIp } from '../../base/addresses/ip.js';
import { LookupError, nameQuery, search } from './queries.js';
import { NameResolver, type Strings } from './resolver.js';
import { SharedLookups } from './shared-lookups.js';
import { localNameSystem } from './system.js';

export class ReverseResolver extends NameResolver {
  readonly #names = new SharedLookups((address, signal) => this.#findNames(address, signal));

  /** The names of an address, without a final dot. */
  namesOf(address: string, signal?: AbortSignal): Promise<Strings> {
    return this.#names.get(canonicalHost(address), signal);
  }

  async #findNames(address: string, signal: AbortSignal): Promise<Strings> {
    const ip = parseIp(address);
    if (ip === undefined) throw new LookupError(address, 'unrecognized address');
    return this.trySources(address, {
      files: async () => this.system.hosts().namesOf(address),
      dns: () => search(reverseName(ip), [nameQuery], this.system.dns(), signal),
    });
  }
}

function reverseName(ip: Ip): string {
  if (isIpv4(ip)) return `${ipBytes(ip).reverse().join('.')}.in-addr.arpa.`;
  return `${[...ip.bits.toString(16).padStart(32, '0')].reverse().join('.')}.ip6.arpa.`;
}

let sharedResolver: ReverseResolver | undefined;

/** The resolver of addresses that the entire process shares. */
export function reverseResolver(): ReverseResolver {
  sharedResolver ??= new ReverseResolver(localNameSystem());
  return sharedResolver;
}
