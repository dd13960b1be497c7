/** Looks up SRV records, which name the hosts and ports of a service in a domain. The errors are Go's. */
import type { SrvRecord } from 'node:dns';
import systemDns, { Resolver } from 'node:dns/promises';
import { namesToTry } from './dns/config.js';
import { LookupError, noSuchHost, reasonOf } from './dns/queries.js';
import { resolver } from './dns/resolver.js';
import { localNameSystem, withDnsPort } from './dns/system.js';

/** The part of `node:dns/promises`, and of its `Resolver`, that is needed here. */
export type SrvResolver = Pick<Resolver, 'getServers' | 'resolveSrv'>;

export const srvSchemes = ['https', 'http'] as const;
export type SrvScheme = (typeof srvSchemes)[number];

/** Returns etcd's name for a service: `etcd-client`, `etcd-client-ssl` or `etcd-client-ssl-SUFFIX`. */
export function srvService(kind: 'etcd-client' | 'etcd-server', scheme: SrvScheme, suffix: string): string {
  return `${kind}${scheme === 'https' ? '-ssl' : ''}${suffix === '' ? '' : `-${suffix}`}`;
}

/** Returns the records of `_service._tcp.domain`, by priority. Rejects if there are none. */
export async function srvRecords(
  service: string,
  domain: string,
  dns = customResolver(),
): Promise<readonly SrvRecord[]> {
  const name = `_${service}._tcp.${domain}`;
  const records = await (dns === undefined ? resolver().srvRecordsOf(name) : recordsFrom(dns, name));
  return records.toSorted((a, b) => a.priority - b.priority);
}

async function recordsFrom(dns: SrvResolver, name: string): Promise<readonly SrvRecord[]> {
  let reason = noSuchHost;
  // The caller's name servers may not know our search domains, so try the unmodified name first.
  for (const fullName of namesToTry(name, { ...localNameSystem().dns(), ndots: 0 })) {
    try {
      return await dns.resolveSrv(name.endsWith('.') ? fullName : fullName.slice(0, -1));
    } catch (cause) {
      reason = reasonOf(cause);
      if (reason !== noSuchHost) break;
    }
  }
  throw new LookupError(name, reason, withDnsPort(dns.getServers()[0] ?? ''));
}

/** The system's resolver as an `SrvResolver`, for callers that wrap it. Like Node's, it ignores search domains. */
export const systemSrv: SrvResolver = {
  getServers: () => (customResolver() ?? new Resolver()).getServers(),
  resolveSrv: async (name) =>
    customResolver()?.resolveSrv(name) ?? [...(await resolver().srvRecordsOf(name.replace(/\.?$/, '.')))],
};

/** Node's default name servers, recorded on first use. */
let nodeServers: string | undefined;

/** Returns Node's default resolver if the program has given it other name servers with `dns.setServers`. */
function customResolver(): SrvResolver | undefined {
  nodeServers ??= new Resolver().getServers().join();
  return systemDns.getServers().join() === nodeServers ? undefined : systemDns;
}
