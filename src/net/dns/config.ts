/** Parses the system's resolver configuration files as Go does. */
import { canonicalHost, joinHostPort, parseIp } from '../../base/addresses/ip.js';

/** The settings from `resolv.conf`. */
export interface DnsConfig {
  /** Name server addresses, such as `10.0.0.10:53`. */
  readonly servers: readonly string[];
  /** Domains that are appended to names. Each ends with a dot. */
  readonly search: readonly string[];
  /** A name with fewer dots is tried in the search domains first. */
  readonly ndots: number;
  /** The timeout for one query to one server. */
  readonly timeoutMs: number;
  /** How many times the list of servers is tried. */
  readonly attempts: number;
  /** Whether to rotate the server that is queried first. */
  readonly rotates: boolean;
  /** If true, the A and AAAA queries are sent sequentially, not in parallel. */
  readonly isSingleRequest: boolean;
}

const serversMax = 3;
const ndotsMax = 15;
/** The longest delay that Node's timers support. */
const timeoutMsMax = 2 ** 31 - 1;
const localServers = ['127.0.0.1:53', '[::1]:53'];

const withFinalDot = (name: string): string => (name.endsWith('.') ? name : `${name}.`);

/** Splits each line into words, without comments. `trim` also removes a byte order mark. */
const linesOf = (text: string, comment: RegExp): string[][] =>
  text.split('\n').map((line) => line.replace(comment, '').trim().split(/\s+/));

/** Parses `resolv.conf`. If it lists no search domain, the domain of `hostname` is used. */
export function parseResolvConf(text: string, hostname: string): DnsConfig {
  const servers: string[] = [];
  const options: string[] = [];
  let search: string[] = [];
  for (const [keyword, ...values] of linesOf(text, /\s[#;].*/s)) {
    const [first = ''] = values;
    if (keyword === 'nameserver' && parseIp(first) !== undefined) servers.push(joinHostPort(canonicalHost(first), 53));
    else if (keyword === 'domain' && first !== '') search = [first];
    else if (keyword === 'search') search = values;
    else if (keyword === 'options') options.push(...values);
  }
  const numberOption = (name: string, fallback: number) => {
    const option = options.findLast((each) => each.startsWith(`${name}:`));
    return option === undefined ? fallback : Number(/:(\d*)/.exec(option)?.[1]);
  };
  const domains = search.map(withFinalDot).filter((domain) => domain !== '.');
  const ownDomain = /\.(.+)/.exec(hostname)?.[1];
  return {
    servers: servers.length === 0 ? localServers : servers.slice(0, serversMax),
    search: domains.length === 0 && ownDomain !== undefined ? [withFinalDot(ownDomain)] : domains,
    ndots: Math.min(numberOption('ndots', 1), ndotsMax),
    timeoutMs: Math.min(Math.max(numberOption('timeout', 5), 1) * 1000, timeoutMsMax),
    attempts: Math.max(numberOption('attempts', 2), 1),
    rotates: options.includes('rotate'),
    isSingleRequest: options.includes('single-request') || options.includes('single-request-reopen'),
  };
}

const nameBytesMax = 254;

/** Returns the fully qualified names to query, in order. Returns none for an invalid domain name. */
export function namesToTry(name: string, { search, ndots }: DnsConfig): readonly string[] {
  if (!isDomainName(name)) return [];
  const searched = name.endsWith('.') ? [] : search.map((domain) => `${name}.${domain}`);
  const names = name.split('.').length > ndots ? [withFinalDot(name), ...searched] : [...searched, withFinalDot(name)];
  // RFC 7686 forbids DNS queries for `.onion` names.
  return names.filter((each) => each.length <= nameBytesMax && !/\.onion\.$/i.test(each));
}

function isDomainName(name: string): boolean {
  const labels = name.replace(/\.$/, '').split('.');
  return /[^\d.]/.test(name) && labels.every((label) => /^(?!-)[\w-]{1,63}(?<!-)$/.test(label));
}

/** The hosts file. Name lookups ignore case and a trailing dot. */
export class Hosts {
  readonly #addresses = new Map<string, string[]>();
  readonly #names = new Map<string, string[]>();

  constructor(text: string) {
    for (const [first = '', ...names] of linesOf(text, /#.*/s)) {
      if (parseIp(first) === undefined) continue;
      const address = canonicalHost(first);
      for (const name of names) {
        append(this.#addresses, withFinalDot(name).toLowerCase(), address);
        append(this.#names, address, name.replace(/\.$/, ''));
      }
    }
  }

  addressesOf(name: string): readonly string[] {
    return this.#addresses.get(withFinalDot(name).toLowerCase()) ?? [];
  }

  namesOf(address: string): readonly string[] {
    return this.#names.get(canonicalHost(address)) ?? [];
  }
}

function append(lists: Map<string, string[]>, key: string, value: string): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}

/** The lookup sources from the `hosts:` line of `nsswitch.conf`. */
export interface NssSources {
  readonly order: readonly ('files' | 'dns')[];
  /** Sources that only the C library supports, such as `mdns4_minimal`. */
  readonly others: readonly string[];
}

export function parseNsswitch(text: string): NssSources {
  const line = /^[ \t\ufeff]*hosts[ \t]*:([^#\n]*)/m.exec(text)?.[1] ?? '';
  const sources: readonly string[] = line.replace(/\[[^[\]]*\]/g, ' ').match(/\S+/g) ?? ['files', 'dns'];
  // As in Go, an unknown source such as `resolve` stands for DNS, unless DNS is listed itself.
  const listsDns = sources.includes('dns');
  const known = sources
    .filter((source) => source === 'files' || source === 'dns' || !listsDns)
    .map((source) => (source === 'files' ? 'files' : 'dns'));
  return { order: [...new Set(known)], others: sources.filter((source) => source !== 'files' && source !== 'dns') };
}

/** Whether a source that only the C library supports may resolve this name. The rules match Go's with cgo. */
export function needsLibc({ others }: NssSources, name: string, hostname: string): boolean {
  const host = name.toLowerCase().replace(/\.$/, '');
  return others.some((source) => {
    if (source.startsWith('mdns')) return host.endsWith('.local');
    if (source !== 'myhostname') return true;
    return host === hostname.toLowerCase() || /(?:^|\.)localhost(?:\.localdomain)?$|^_gateway$|^_outbound$/.test(host);
  });
}
