/** Dials the cluster's endpoints, and rejects any that loop back to the gateway. Like etcd, it uses no HTTP proxy. */
import type { Socket } from 'node:net';
import { joinHostPort, parseIp } from '../../base/addresses/ip.js';
import { type DialOptions, dial } from '../../net/dial.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';
import { dialErrorText } from '../../net/tls/tls-errors.js';
import type { OwnAddress } from './own-address.js';
import { addressOf, type Endpoint } from './remotes.js';

export interface DialerOptions {
  readonly ownAddress: OwnAddress;
  /** Verifies the certificates of endpoints that require verification. */
  readonly dialing: SecureDialing;
  /** The connect timeout. etcd uses the system's, which can be minutes. */
  readonly timeoutMs: number;
}

export class Dialer {
  readonly #options: DialerOptions;

  constructor(options: DialerOptions) {
    this.#options = options;
  }

  /** Rejects with Go's error message if the dial fails. Also rejects if `client` disconnects. */
  dial(endpoint: Endpoint, client?: Socket): Promise<Socket> {
    return this.#connect(endpoint, { allowHalfOpen: true }, client);
  }

  /**
   * Checks that an endpoint responds and, if required, that its certificate is valid. This keeps clients that skip
   * verification from sending their passwords to the target of a forged DNS record.
   */
  async probe(endpoint: Endpoint): Promise<void> {
    const tls = endpoint.mustVerify ? this.#options.dialing.to(endpoint.host) : undefined;
    (await this.#connect(endpoint, { tls })).destroy();
  }

  async #connect(endpoint: Endpoint, options: Partial<DialOptions>, client?: Socket): Promise<Socket> {
    const { host, port } = endpoint;
    const { timeoutMs } = this.#options;
    const filter = (addresses: readonly string[]) => this.#withoutOwn(addresses, endpoint);
    if (host === '' || parseIp(host) !== undefined) filter([host]);
    const aborter = new AbortController();
    const cancel = () => aborter.abort(new Error('the client disconnected'));
    const timer = setTimeout(() => aborter.abort(new Error(`connection timed out after ${timeoutMs} ms`)), timeoutMs);
    client?.once('close', cancel);
    try {
      return await dial({ ...options, host, port, filter, signal: aborter.signal });
    } catch (cause) {
      throw new Error(cause instanceof Error ? dialErrorText(cause) : String(cause), { cause });
    } finally {
      clearTimeout(timer);
      client?.off('close', cancel);
    }
  }

  /** Filters out the gateway's own addresses. Throws if none remain. */
  #withoutOwn(addresses: readonly string[], endpoint: Endpoint): readonly string[] {
    const others = addresses.filter((address) => !this.#options.ownAddress.matches(address, endpoint.port));
    if (others.length === 0) throw this.#loopError(endpoint, addresses[0] ?? endpoint.host);
    return others;
  }

  #loopError(endpoint: Endpoint, address: string): Error {
    return new Error(loopText(endpoint, address, addressOf(this.#options.ownAddress)));
  }
}

/** etcd's error message for an endpoint that points to the gateway itself. */
export function loopText({ host, port }: Endpoint, address: string, listenAddr: string): string {
  const route = `${joinHostPort(host, port)}->${joinHostPort(address, port)}`;
  return `SRV or endpoint (${route}) should not resolve to the gateway listen addr (${listenAddr})`;
}
