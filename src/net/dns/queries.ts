/**
 * Queries name servers, in the order and with the timeouts of Go's resolver.
 *
 * Each query uses its own `node:dns` `Resolver`, which needs a socket but no thread, so any number of queries can wait
 * for an unresponsive server at the same time, and each can be cancelled.
 */
import type { SrvRecord } from 'node:dns';
import { Resolver } from 'node:dns/promises';
import { type DnsConfig, namesToTry } from './config.js';

export const noSuchHost = 'no such host';
export const timedOut = 'i/o timeout';

/** A DNS error in Go's format, such as `lookup a.example on 10.0.0.10:53: no such host`. */
export class LookupError extends Error {
  override readonly name = 'LookupError';
  /** As in the errors of `dns.lookup`. */
  readonly code: 'ENOTFOUND' | 'EAI_AGAIN';

  constructor(
    host: string,
    readonly reason: string,
    readonly server = '',
  ) {
    super(`lookup ${host}${server === '' ? '' : ` on ${server}`}: ${reason}`);
    this.code = reason === noSuchHost ? 'ENOTFOUND' : 'EAI_AGAIN';
  }
}

const reasons: Readonly<Record<string, string>> = {
  EBADNAME: noSuchHost,
  ENODATA: noSuchHost,
  ENOTFOUND: noSuchHost,
  EBADRESP: 'cannot unmarshal DNS message',
  ECANCELLED: timedOut,
  ECONNREFUSED: 'connection refused',
  ETIMEOUT: timedOut,
};

/** Formats an error of a `Resolver` as Go does. */
export function reasonOf(cause: unknown): string {
  if (cause instanceof LookupError) return cause.reason;
  return reasons[cause instanceof Error && 'code' in cause ? String(cause.code) : ''] ?? 'server misbehaving';
}

/** A query for one type of record. */
export type Query<DnsRecord> = (resolver: Resolver, name: string) => Promise<DnsRecord[]>;

export const addressQueries: readonly Query<string>[] = [
  (resolver, name) => resolver.resolve4(name),
  (resolver, name) => resolver.resolve6(name),
];
export const nameQuery: Query<string> = (resolver, name) => resolver.resolvePtr(name);
export const srvQuery: Query<SrvRecord> = (resolver, name) => resolver.resolveSrv(name);

/** Returns the records of the first name in the search list that has any. Rejects with a `LookupError`. */
export async function search<DnsRecord>(
  name: string,
  queries: readonly Query<DnsRecord>[],
  config: DnsConfig,
  signal: AbortSignal,
): Promise<DnsRecord[]> {
  let failure: LookupError | undefined;
  for (const fullName of namesToTry(name, config)) {
    const pending: Promise<DnsRecord[] | LookupError>[] = [];
    for (const query of queries) {
      if (config.isSingleRequest) await pending.at(-1);
      pending.push(queryServers(fullName, query, config, signal));
    }
    const results = await Promise.all(pending);
    const records = results.flatMap((result) => (result instanceof LookupError ? [] : result));
    if (records.length > 0) return records;
    // Prefer the error for the original name, which is the most informative.
    for (const result of results)
      if (result instanceof LookupError && (failure === undefined || fullName === `${name}.`)) failure = result;
  }
  throw new LookupError(name, failure?.reason ?? noSuchHost, failure?.server);
}

let rotation = 0;

/** Queries the servers in turn, until one has the records or says that there are none. */
async function queryServers<DnsRecord>(
  name: string,
  query: Query<DnsRecord>,
  { servers, attempts, timeoutMs, rotates }: DnsConfig,
  signal: AbortSignal,
): Promise<DnsRecord[] | LookupError> {
  const first = rotates ? rotation++ : 0;
  let failure = new LookupError(name, timedOut);
  for (let i = 0; i < attempts * servers.length && !signal.aborted; i++) {
    const server = servers[(first + i) % servers.length] ?? '';
    try {
      const records = await queryServer(server, (resolver) => query(resolver, name), timeoutMs, signal);
      return records.length > 0 ? records : new LookupError(name, noSuchHost, server);
    } catch (cause) {
      failure = new LookupError(name, reasonOf(cause), server);
      if (failure.reason === noSuchHost) break;
    }
  }
  return failure;
}

/** Node's resolver caps each try at this timeout. It still accepts a late response during the next try. */
const tryMsMax = 5000;

async function queryServer<DnsRecord>(
  server: string,
  send: (resolver: Resolver) => Promise<DnsRecord[]>,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<DnsRecord[]> {
  const resolver = new Resolver({ timeout: timeoutMs, tries: Math.ceil(timeoutMs / tryMsMax) });
  // `setServers` drops IPv6 zones, so let the resolver read such a server from `resolv.conf` itself.
  if (!server.includes('%')) resolver.setServers([server]);
  const cancel = () => resolver.cancel();
  // The resolver checks its own timeout only once a second.
  const timer = setTimeout(cancel, timeoutMs);
  signal.addEventListener('abort', cancel);
  try {
    return await send(resolver);
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', cancel);
  }
}
