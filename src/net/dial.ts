/**
 * Opens connections. All programs dial here, so that names, proxies and TLS work alike in each.
 *
 *     const socket = await dial({ host, port, proxy: proxyFor({ host, port }, 'grpc'), signal });
 */
import { connect, type LookupFunction, type OnReadOpts, type Socket } from 'node:net';
import { canonicalHost, parseIp } from '../base/addresses/ip.js';
import type { HostPort } from '../base/addresses/urls.js';
import { errorText } from '../base/error-text.js';
import { inDialOrder } from './dns/dial-order.js';
import { LookupError } from './dns/queries.js';
import { asciiName, resolver } from './dns/resolver.js';
import type { ProxyServer } from './proxy-rules.js';
import { connectSecurely, type SecureOptions } from './tls/secure-socket.js';
import { dialErrorText } from './tls/tls-errors.js';
import { openTunnel } from './tunnel.js';

export interface DialOptions extends HostPort {
  /** A unix socket, instead of host and port. Empty for TCP. */
  readonly path?: string | undefined;
  readonly tls?: SecureOptions | undefined;
  readonly proxy?: ProxyServer | undefined;
  /** TLS settings for an `https` proxy. By default, it is verified against Node's trusted CAs. */
  readonly proxyTls?: SecureOptions | undefined;
  /** If true, connects to the HTTP proxy itself, which forwards requests. Otherwise a tunnel is opened through it. */
  readonly isForwarded?: boolean;
  readonly localAddress?: string | undefined;
  /** Chooses among the addresses of a name. It may throw. */
  readonly filter?: (addresses: readonly string[]) => readonly string[];
  readonly allowHalfOpen?: boolean;
  /** Node's `onread` option. It applies only to direct connections without TLS. The others emit 'data'. */
  readonly onread?: OnReadOpts | undefined;
  /** Receives the TCP socket of a direct connection. Node can send a RST only on it, not on the TLS socket. */
  readonly onTcp?: ((socket: Socket) => void) | undefined;
  /** The connection does not keep the process running. */
  readonly isBackground?: boolean;
  /** Aborts the dial, which rejects with the signal's reason. It does not affect an established connection. */
  readonly signal?: AbortSignal | undefined;
}

/** Go's TCP keepalive delay. The probes also keep firewalls from dropping an idle connection. */
const keepaliveDelayMs = 15_000;

/** Resolves once the connection is established, with its tunnel and its TLS handshake. */
export async function dial(options: DialOptions): Promise<Socket> {
  try {
    return await dialThrough(options);
  } catch (cause) {
    // Convert default abort reasons, whose `code` is a number. Callers expect a string, as in other errors.
    if (!(cause instanceof DOMException)) throw cause;
    throw new Error(cause.name === 'TimeoutError' ? 'context deadline exceeded' : 'context canceled', { cause });
  }
}

async function dialThrough(options: DialOptions): Promise<Socket> {
  const { host, port, path = '', tls, proxy, onTcp } = options;
  if (proxy === undefined && path === '' && onTcp !== undefined) {
    const socket = await dialDirectly({
      ...options,
      tls: undefined,
      onread: tls === undefined ? options.onread : undefined,
    });
    onTcp(socket);
    return upgradeToTls(socket, { ...options, host: canonicalHost(host) || '127.0.0.1' });
  }
  if (proxy === undefined || path !== '') return dialDirectly(options);
  const socket = await dialProxy(proxy, options);
  if (options.isForwarded === true) return socket;
  await awaitStep(socket, options, openTunnel(socket, proxy, { host, port }));
  return upgradeToTls(socket, options);
}

/** Adds TLS to an open connection, if the options ask for it. */
async function upgradeToTls(socket: Socket, options: DialOptions): Promise<Socket> {
  const { host, tls } = options;
  if (tls === undefined) return socket;
  try {
    return waitForConnect(connectSecurely({ ...tlsOptionsFor(host, tls), socket }), options);
  } catch (cause) {
    // Node has rejected the TLS settings, so no TLS socket owns this one.
    socket.destroy();
    throw cause;
  }
}

async function dialDirectly(options: DialOptions): Promise<Socket> {
  options.signal?.throwIfAborted();
  const { port, path = '', tls, localAddress, allowHalfOpen = false, onread } = options;
  // As in Go, no host means this machine.
  const host = canonicalHost(options.host) || '127.0.0.1';
  const lookup = lookupWith(options);
  const address = path === '' ? { host, port, lookup, ...(localAddress !== undefined && { localAddress }) } : { path };
  const common = { ...address, allowHalfOpen };
  const socket =
    tls === undefined
      ? connect({ ...common, ...(onread && { onread }) })
      : connectSecurely({ ...(path === '' ? tlsOptionsFor(host, tls) : tls), ...common });
  await waitForConnect(socket, options);
  return socket.setNoDelay(true).setKeepAlive(true, keepaliveDelayMs);
}

async function dialProxy({ host, port, protocol }: ProxyServer, options: DialOptions): Promise<Socket> {
  const { proxyTls = {}, localAddress, isBackground = false, signal } = options;
  const tls = protocol === 'https' ? proxyTls : undefined;
  try {
    return await dialDirectly({ host, port, tls, localAddress, isBackground, signal });
  } catch (cause) {
    signal?.throwIfAborted();
    const reason = cause instanceof Error ? dialErrorText(cause) : errorText(cause);
    throw Object.assign(new Error(`proxyconnect tcp: ${reason}`, { cause }), { code: 'EPROXY' });
  }
}

/** The server name (SNI) must be in ASCII, and have no final dot. */
function tlsOptionsFor(host: string, tls: SecureOptions): SecureOptions {
  const { servername = parseIp(host) === undefined ? host : '' } = tls;
  return { ...tls, host, servername: asciiName(servername).replace(/\.$/, '') };
}

function lookupWith({ localAddress, filter = (all) => all, signal }: DialOptions): LookupFunction {
  const find = async (name: string) => {
    const all = filter(await resolver().addressesOf(name, signal));
    // A socket that is bound to an address reaches only addresses of that family.
    const usable = all.filter((each) => localAddress === undefined || familyOf(each) === familyOf(localAddress));
    if (usable.length === 0) throw new LookupError(name, 'no suitable address found');
    return inDialOrder(usable).map((address) => ({ address, family: familyOf(address) }));
  };
  return (name, { all }, done) => {
    find(name).then(
      (found) => (all === true ? done(null, found) : done(null, found[0]?.address ?? '', found[0]?.family)),
      (cause: Error) => done(cause instanceof LookupError ? dialLookupError(cause) : cause, []),
    );
  };
}

const familyOf = (address: string) => (address.includes(':') ? 6 : 4);

const dialLookupError = (cause: LookupError): Error =>
  Object.assign(new Error(`dial tcp: ${cause.message}`, { cause }), { code: cause.code });

async function waitForConnect(socket: Socket, options: DialOptions): Promise<Socket> {
  if (options.isBackground === true) socket.unref();
  const done = new Promise<void>((resolve, reject) => {
    socket.once('encrypted' in socket ? 'secureConnect' : 'connect', resolve);
    // Leave this listener attached, because an error can occur before the caller adds its own.
    socket.on('error', reject);
    socket.once('close', () => reject(new Error('EOF')));
  });
  await awaitStep(socket, options, done);
  return socket;
}

/** Waits for one step of dialling. The socket is closed if that fails, or if the caller aborts. */
async function awaitStep(socket: Socket, { signal }: DialOptions, done: Promise<void>): Promise<void> {
  const abort = () => socket.destroy();
  if (signal?.aborted === true) abort();
  signal?.addEventListener('abort', abort);
  try {
    await done;
    signal?.throwIfAborted();
  } catch (cause) {
    socket.destroy();
    throw signal?.aborted === true ? signal.reason : cause;
  } finally {
    signal?.removeEventListener('abort', abort);
  }
}
