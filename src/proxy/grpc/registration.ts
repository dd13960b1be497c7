/**
 * Registers this proxy under a leased key, and tracks the other proxies.
 *
 * Keys and values match etcd's, so both kinds of proxy can run side by side.
 */
import { once } from 'node:events';
import { hostname } from 'node:os';
import { errorText } from '../../base/error-text.js';
import type { Logger } from '../../base/logger.js';
import { anySignal } from '../../base/timers/any-signal.js';
import type { Pair } from '../../client/kv/pair.js';
import type { Mirror } from '../../client/mirror.js';
import type { Namespace } from '../../client/namespace.js';
import { Backoff } from '../../client/retry.js';

export interface RegistrationOptions {
  /** Proxies with the same prefix list each other. */
  readonly prefix: string;
  /** This proxy's advertised address. */
  readonly address: string;
  /** The TTL of the registration's lease. */
  readonly ttlSeconds: number;
  readonly log: Logger;
}

/** A proxy's entry in the member list. */
export interface ProxyMember {
  readonly name: string;
  readonly clientURLs: readonly string[];
}

export class Registration {
  readonly #cluster: Namespace;
  readonly #options: RegistrationOptions;
  readonly #proxies: Mirror;
  readonly #closing = new AbortController();
  readonly #done: Promise<void>;

  constructor(cluster: Namespace, options: RegistrationOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#proxies = cluster.mirror({ prefix: `${options.prefix}/` });
    this.#proxies.on('error', (cause) =>
      options.log.warn('endpoints watch failed', { prefix: options.prefix, error: errorText(cause) }),
    );
    this.#done = this.#stayRegistered();
  }

  /** All registered proxies. */
  members(): readonly ProxyMember[] {
    return [...this.#proxies.values()].flatMap(memberOf);
  }

  async #stayRegistered(): Promise<void> {
    const { signal } = this.#closing;
    const backoff = new Backoff();
    while (!signal.aborted) {
      try {
        await this.#register(signal, () => backoff.succeeded());
      } catch (cause) {
        if (signal.aborted) return;
        this.#options.log.warn('failed to create a session', { error: errorText(cause) });
        await backoff.pause(signal).catch(() => {});
      }
    }
  }

  /** Puts the leased key, then blocks until the lease is lost or the proxy closes. */
  async #register(signal: AbortSignal, registered: () => void): Promise<void> {
    const { prefix, address, ttlSeconds, log } = this.#options;
    await using lease = await this.#cluster.lease(ttlSeconds, { signal });
    const value = { Op: 0, Addr: address, Metadata: JSON.stringify({ name: hostname() }) };
    await this.#cluster.put(`${prefix}/${address}`, JSON.stringify(value), { lease, signal });
    registered();
    log.info('registered session with lease', { addr: address, 'lease-ttl': ttlSeconds });
    await once(anySignal(signal, lease.signal), 'abort');
    if (!signal.aborted) log.warn('session expired; possible network partition or server restart');
  }

  /** Deletes the registration immediately, so that no more clients are directed here. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#proxies.close();
    await this.#done;
  }
}

function memberOf(pair: Pair): readonly ProxyMember[] {
  try {
    const { Addr, Metadata } = JSON.parse(pair.text()) as { readonly Addr: string; readonly Metadata: string };
    const { name } = JSON.parse(Metadata) as { readonly name: string };
    return [{ name, clientURLs: [Addr] }];
  } catch {
    return [];
  }
}
