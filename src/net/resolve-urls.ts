/** Resolves the hosts in URLs, so that they can be compared. It retries names that do not resolve, up to a time limit. */
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { joinHostPort, parseIp, printIp } from '../base/addresses/ip.js';
import { urlAddress, urlOf } from '../base/addresses/urls.js';
import { errorText } from '../base/error-text.js';
import type { Logger } from '../base/logger.js';
import { type Parsed, parsed, parseFailure, printDuration, quote } from '../base/text/go-text.js';
import type { Resolve } from '../cluster/same-urls.js';
import { LookupError } from './dns/queries.js';
import { addressOf as findAddress, resolver } from './dns/resolver.js';

const retryMsDefault = 1000;
const waitMsMax = 30_000;

export interface ResolverOptions {
  readonly log: Logger;
  /** How long to retry names that do not resolve. Shared by all URLs of a call. */
  readonly waitMs?: number;
  readonly retryMs?: number;
  /** Looks up the address of a name, and rejects if it has none. The default is the system's resolver. */
  readonly find?: (host: string, signal: AbortSignal) => Promise<string>;
  /** Called after each lookup. If it returns true, the remaining lookups are abandoned. */
  readonly canStop?: (resolve: Resolve) => boolean;
}

/** Looks up all host names in `urls` in parallel. Returns a function that resolves URLs from those results. */
export async function resolverFor(urls: readonly string[], options: ResolverOptions): Promise<Resolve> {
  const abort = new AbortController();
  setMaxListeners(0, abort.signal);
  const limits = { untilMs: performance.now() + (options.waitMs ?? waitMsMax), signal: abort.signal };
  const urlsByName = new Map<string, string>();
  for (const url of urls) {
    const host = partsOf(url)?.host;
    if (host !== undefined && parseIp(host) === undefined && !urlsByName.has(host)) urlsByName.set(host, url);
  }
  const addresses = new Map<string, Parsed<string>>();
  const resolve = resolveFrom(addresses);
  if (options.canStop?.(resolve) === true) return resolve;
  const lookUp = async ([host, url]: [string, string]) => {
    addresses.set(host, await addressOf(url, host, limits, options));
    if (options.canStop?.(resolve) === true) abort.abort();
  };
  await Promise.allSettled([...urlsByName].map(lookUp));
  return resolve;
}

function resolveFrom(addresses: ReadonlyMap<string, Parsed<string>>): Resolve {
  return (urls) => {
    const resolved: string[] = [];
    for (const url of urls) {
      const result = withAddress(url, addresses);
      if (!result.ok) return result;
      resolved.push(result.value);
    }
    return parsed(resolved);
  };
}

/** Splits a URL. Returns undefined for unix sockets and `localhost`, which are not resolved. */
function partsOf(url: string): { readonly scheme: string; readonly host: string; readonly port: number } | undefined {
  const [scheme, address] = [/^https?(?=:)/.exec(url)?.[0], urlAddress(url)];
  if (scheme === undefined || !address.ok) return undefined;
  const { host, port = 0 } = address.value;
  return host === '' || host === 'localhost' ? undefined : { scheme, host, port };
}

/** Replaces a URL's host with its address. IP literals are normalized too, because they have many spellings. */
function withAddress(url: string, addresses: ReadonlyMap<string, Parsed<string>>): Parsed<string> {
  const parts = partsOf(url);
  if (parts === undefined) return parsed(url);
  const { scheme, host, port } = parts;
  const ip = parseIp(host);
  const address = ip === undefined ? (addresses.get(host) ?? parseFailure(noSuchHostText(host))) : parsed(printIp(ip));
  if (!address.ok) return parseFailure(`failed to resolve ${quote(url)} (${address.why})`);
  return parsed(urlOf(scheme, joinHostPort(address.value, port)));
}

const noSuchHostText = (host: string) => `lookup ${host}: no such host`;

/** Looks up `host`, and retries until `untilMs`. Rejects only if the signal is aborted. */
async function addressOf(
  url: string,
  host: string,
  { untilMs, signal }: { readonly untilMs: number; readonly signal: AbortSignal },
  { log, retryMs = retryMsDefault, find = (name) => findAddress(resolver(), name, signal) }: ResolverOptions,
): Promise<Parsed<string>> {
  for (;;) {
    try {
      const address = await find(host, signal);
      log.info('resolved URL Host', { url, host, 'resolved-addr': address });
      return parsed(address);
    } catch (cause) {
      signal.throwIfAborted();
      const error = errorText(cause);
      log.warn('failed to resolve URL Host', { url, host, 'retry-interval': printDuration(retryMs), error });
      if (performance.now() + retryMs > untilMs)
        return parseFailure(cause instanceof LookupError ? error : noSuchHostText(host));
      await sleep(retryMs, undefined, { signal });
    }
  }
}
