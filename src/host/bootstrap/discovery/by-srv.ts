/**
 * Finds the members of a cluster in DNS, through the services `etcd-server-ssl` and `etcd-server` of a domain.
 *
 * The records name hosts, not members. This member recognizes itself by the addresses of its peer URLs. The others get
 * numbers as names until they have published their own. The errors are etcd's.
 *
 * etcd skips hosts that do not resolve, so founders whose machines boot one by one each found a smaller cluster. Here
 * only a member that joins skips them, because the record of a dead host may remain.
 */

import { parseIp } from '../../../base/addresses/ip.js';
import { errorText } from '../../../base/error-text.js';
import type { Logger } from '../../../base/logger.js';
import { type Parsed, parsed, parseFailure, quote } from '../../../base/text/go-text.js';
import { addressOfUrl } from '../../../net/address.js';
import { LookupError, noSuchHost } from '../../../net/dns/queries.js';
import { addressOf, resolver } from '../../../net/dns/resolver.js';
import { type SrvResolver, type SrvScheme, srvRecords, srvSchemes, srvService } from '../../../net/srv-records.js';

export interface SrvDiscovery {
  /** The domain to query for SRV records. */
  readonly srv: string;
  /** A suffix for the SRV service names, for a domain with several clusters. */
  readonly srvName?: string | undefined;
}

export interface LocalPeer {
  readonly name: string;
  readonly advertisePeerUrls: readonly string[];
}

export interface Lookups {
  /** Default: the name servers of the system. */
  readonly dns?: SrvResolver;
  readonly addressOf: (host: string) => Promise<string>;
}

const systemLookups: Lookups = {
  addressOf: (host) => addressOf(resolver(), host),
};

export interface SrvMembers {
  /** `name=url,name=url` */
  readonly initialCluster: string;
  /** The further members that a founder must wait for. */
  readonly unresolved: readonly { readonly member: string; readonly error: string }[];
}

/** Rejects if there are no members, or if this one is not among them. */
export async function membersBySrv(
  { srv, srvName = '' }: SrvDiscovery,
  own: LocalPeer & { readonly isFounder: boolean },
  log: Logger,
  lookups = systemLookups,
): Promise<SrvMembers> {
  const search = new SrvSearch(own.name, await ownAddresses(own, lookups), lookups);
  const errors: string[] = [];
  for (const scheme of srvSchemes) {
    const service = srvService('etcd-server', scheme, srvName);
    const error = await search.add(service, scheme, srv);
    if (error !== undefined) errors.push(error);
    log.info(`get cluster for ${srvService('etcd-server', scheme, '')} SRV`, {
      'service-scheme': scheme,
      'service-name': service,
      'server-name': own.name,
      'discovery-srv': srv,
      'advertise-peer-urls': own.advertisePeerUrls,
      'found-cluster': [...search.members],
      error,
    });
  }
  const error = errors.join('\n');
  if (error !== '') log.warn('failed to resolve during SRV discovery', { error });
  if (search.members.length === 0) return fail(error);
  // After any error but "no such host", the listed host may still exist.
  const transient = search.unresolved.find(({ error }) => !error.endsWith(noSuchHost));
  if (transient !== undefined && !own.isFounder) return fail(transient.error);
  for (const node of search.members) log.info('got bootstrap from DNS for etcd-server', { node });
  if (!search.members.some((member) => member.startsWith(`${own.name}=`)))
    return fail(transient?.error ?? `cannot find local etcd member ${quote(own.name)} in SRV records`);
  const unresolved = search.unresolved.map(({ url, error }) => ({ member: `${search.generateName()}=${url}`, error }));
  return { initialCluster: search.members.join(), unresolved: own.isFounder ? unresolved : [] };
}

function fail(reason: string): never {
  throw new Error(`error setting up initial cluster: ${reason}`);
}

/** Returns this member's peer URLs, keyed by resolved address and port. */
async function ownAddresses({ advertisePeerUrls }: LocalPeer, lookups: Lookups): Promise<ReadonlyMap<string, string>> {
  const addresses = new Map<string, string>();
  for (const url of advertisePeerUrls) {
    const { host, port } = addressOfUrl(url);
    const address = await resolvedAddress(host, port, lookups);
    if (!address.ok) return fail(address.why);
    addresses.set(address.value, url);
  }
  return addresses;
}

async function resolvedAddress(host: string, port: number, { addressOf }: Lookups): Promise<Parsed<string>> {
  try {
    return parsed(`${parseIp(host) === undefined ? await addressOf(host) : host} ${port}`);
  } catch (cause) {
    return parseFailure(cause instanceof LookupError ? cause.message : `lookup ${host}: no such host`);
  }
}

class SrvSearch {
  /** `name=url` */
  readonly members: string[] = [];
  readonly unresolved: { readonly url: string; readonly error: string }[] = [];
  #nextNumber = 0;

  constructor(
    readonly ownName: string,
    readonly ownUrls: ReadonlyMap<string, string>,
    readonly lookups: Lookups,
  ) {}

  /** Adds the members listed for an SRV service. Resolves to an error message if there are none. */
  async add(service: string, scheme: SrvScheme, domain: string): Promise<string | undefined> {
    const before = this.members.length;
    let reason = '';
    try {
      const records = await srvRecords(service, domain, this.lookups.dns);
      // Resolve in parallel, so that timeouts do not add up.
      const found = records.map(async ({ name, port }) => ({
        url: `${scheme}://${name}:${port}`,
        address: await resolvedAddress(name, port, this.lookups),
      }));
      for (const { url, address } of await Promise.all(found)) {
        const ownUrl = address.ok ? this.ownUrls.get(address.value) : undefined;
        if (!address.ok) this.unresolved.push({ url, error: address.why });
        if (!address.ok) reason = address.why;
        else if (ownUrl === undefined) this.members.push(`${this.generateName()}=${url}`);
        else if (ownUrl.startsWith(`${scheme}:`)) this.members.push(`${this.ownName}=${url}`);
        else reason = `bootstrap at ${url} from DNS for ${service} has scheme mismatch with expected peer ${ownUrl}`;
      }
    } catch (cause) {
      reason = errorText(cause);
    }
    return this.members.length > before ? undefined : `error querying DNS SRV records for _${service} ${reason}`;
  }

  generateName(): string {
    const number = String(this.#nextNumber++);
    return number === this.ownName ? this.generateName() : number;
  }
}
