/** Finds the endpoints of a cluster in DNS, through the services `etcd-client-ssl` and `etcd-client` of a domain. */
import { errorText } from '../base/error-text.js';
import { type SrvResolver, type SrvScheme, srvRecords, srvSchemes, srvService } from '../net/srv-records.js';

export interface SrvEndpoint {
  readonly url: string;
  /** Endpoints with a lower number are used first. */
  readonly priority: number;
  /** The share of connections among endpoints of the same priority. */
  readonly weight: number;
}

/**
 * Looks up both services, with `suffix` appended to their names. Rejects if neither exists. DNS records can be forged,
 * so the certificates of the servers must be valid for the domain.
 */
export async function srvEndpoints(domain: string, suffix = '', dns?: SrvResolver): Promise<readonly SrvEndpoint[]> {
  const { endpoints, failures } = await lookUpBothSchemes('etcd-client', domain, suffix, dns);
  if (endpoints.length === 0) throw new Error(`dns lookup errors: ${failures}`);
  return endpoints;
}

/** Looks up the TLS and plaintext variants of a service. `failures` describes any failed lookups. */
export async function lookUpBothSchemes(
  kind: Parameters<typeof srvService>[0],
  domain: string,
  suffix: string,
  dns?: SrvResolver,
): Promise<{ readonly endpoints: readonly SrvEndpoint[]; readonly failures: string }> {
  const lookUp = async (scheme: SrvScheme) => {
    const records = await srvRecords(srvService(kind, scheme, suffix), domain, dns);
    return records.map(({ name, port, priority, weight }) => ({
      url: `${scheme}://${name}:${port}`,
      priority,
      weight,
    }));
  };
  const results = await Promise.allSettled(srvSchemes.map(lookUp));
  const endpoints = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
  const failures = results.flatMap((result) => (result.status === 'rejected' ? errorText(result.reason) : []));
  return { endpoints, failures: failures.join(' and ') };
}
