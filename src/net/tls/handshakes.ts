/**
 * TLS handshakes of one listen URL. Connections that succeed are handed to the listener.
 *
 * Each handshake has its own timeout, so one that stalls or fails does not delay other clients. Only its start
 * waits for the pacer, because Node's timeout runs from then on.
 *
 * Node gets a connection only once its first bytes are here. It then reads through buffers of at most 16 KiB. Otherwise
 * it would allocate 64 KiB or twice that, and keep them until the connection closes. A longer ClientHello is refused,
 * because Node and OpenSSL would each keep that much.
 */
import { X509Certificate } from 'node:crypto';
import { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { createServer, type Server, TLSSocket } from 'node:tls';
import type { InputKind, InputPacer } from '../../wire/transit/input-pacer.js';
import type { FileBacked } from '../file-backed.js';
import { pacerOf } from '../paced-socket.js';
import { connectionInfoOf, setCommonName } from '../socket-info.js';
import { Turn } from '../turn.js';
import { checkRemoteAddress } from './certificate-hosts.js';
import { allowListOf, type CertificateRules, checkChain, Revocations, type VerifyResult } from './certificate-rules.js';
import { helloBytesMax, helloLengthOf } from './client-hello.js';
import { presentedChains } from './presented-chain.js';
import { reloadingContext, type TlsContext } from './secure-context.js';
import { forgetSecret, rawSocketOf, recordSecret, sendAlert } from './tls-alert.js';
import { type TlsError, tlsErrorText } from './tls-errors.js';
import { requiresCertificates, type TlsSettings } from './tls-settings.js';
import type { UnreadableFiles } from './tls-warnings.js';

export interface FailedHandshake {
  /** The client's address, such as `127.0.0.1:51312`. */
  readonly peer: string;
  /** The host name that the client asked for (SNI). Empty if it named none. */
  readonly serverName: string;
  /** The client's certificate, if it was rejected despite having valid signatures. */
  readonly certificate?: X509Certificate;
  readonly error: string;
}

export interface HandshakeEvents {
  /** The protocols that clients may choose from (ALPN), in order of preference. */
  protocols(): readonly string[];
  secured(socket: TLSSocket): void;
  failed(handshake: FailedHandshake): void;
  /** Called when changed files cannot be loaded. The previous content stays in use. */
  unreadable(files: UnreadableFiles): void;
}

export interface HandshakeOptions {
  readonly timeoutMs: number;
  /** Whether the hosts in a client's certificate must match its address. */
  readonly checksAddresses: boolean;
  readonly pacer?: InputPacer;
  /** The queue in which handshakes wait for their turn. */
  readonly kind?: InputKind;
}

const startMsMin = 0.5;
const tooLongText = `tls: ClientHello is longer than ${helloBytesMax} bytes`;

export class Handshakes {
  readonly #server: Server;
  readonly #events: HandshakeEvents;
  readonly #context: FileBacked<TlsContext>;
  readonly #isAllowed: CertificateRules['isAllowed'];
  readonly #requiresCertificates: boolean;
  readonly #revocations: Revocations;
  readonly #checksAddresses: boolean;
  readonly #timeoutMs: number;
  /** Whether the common name in a client's certificate counts as its user's name. */
  readonly #usesCommonName: boolean;
  /** All connections whose handshake has not ended, including those that wait for its start. */
  readonly #inProgress = new Set<Socket>();
  readonly #pacer: InputPacer;
  readonly #kind: InputKind;
  /** What the last start took. The pacer cannot measure one, because Node handles the ClientHello in the next tick. */
  #startMs = startMsMin;

  /** Throws if the settings contradict each other, if a file cannot be read, or if this Node cannot serve TLS. */
  constructor(tls: TlsSettings, options: HandshakeOptions, events: HandshakeEvents) {
    const { timeoutMs, checksAddresses, pacer = pacerOf(new Turn()), kind = 'handshake' } = options;
    this.#pacer = pacer;
    this.#kind = kind;
    this.#events = events;
    this.#timeoutMs = timeoutMs;
    const { cert, key, clientCert, clientKey, crl, ca } = tls;
    const requestCert = requiresCertificates(tls);
    this.#requiresCertificates = requestCert;
    this.#context = reloadingContext(tls, { cert, key, ca, verifies: requestCert }, (cause) =>
      events.unreadable({ use: 'peer', cert, key, cause }),
    );
    // The outgoing client certificate is not used here, but loading it reveals errors at startup.
    if (clientCert !== undefined)
      reloadingContext(tls, { cert: clientCert, key: clientKey, verifies: false }, () => {});
    this.#isAllowed = allowListOf(tls);
    this.#revocations = new Revocations(tls, (cause) => events.unreadable({ use: 'revocation', crl, cause }));
    this.#checksAddresses = checksAddresses && tls.skipAddressCheck !== true;
    this.#usesCommonName = tls.requestCert === true;
    // This server never listens. `begin` passes it the connections.
    this.#server = createServer({
      requestCert,
      // `#onSecureConnection` verifies certificates, by Go's rules instead of OpenSSL's.
      rejectUnauthorized: false,
      handshakeTimeout: timeoutMs,
      ALPNCallback: ({ protocols }) => events.protocols().find((protocol) => protocols.includes(protocol)),
    });
    requirePrivateInterfaces(this.#server);
    this.#server.on('secureConnection', (socket) => void this.#onSecureConnection(socket));
    if (requestCert) this.#server.on('keylog', (line, socket) => recordSecret(socket, 'server', line));
    this.#server.on('tlsClientError', (error, socket) => this.#onClientError(error, socket));
  }

  get size(): number {
    return this.#inProgress.size;
  }

  begin(socket: Socket): void {
    connectionInfoOf(socket); // Read the addresses now, because a failure may be reported after the socket has closed.
    this.#inProgress.add(socket);
    socket.on('error', () => socket.destroy());
    const timer = setTimeout(() => socket.destroy(new Error('TLS handshake timeout')), this.#timeoutMs).unref();
    const onClose = () => {
      clearTimeout(timer);
      if (this.#inProgress.delete(socket))
        this.#reject(socket, { error: socket.errored === null ? 'EOF' : tlsErrorText(socket.errored) });
    };
    let first: Buffer = Buffer.alloc(0);
    const onReadable = () => {
      const chunk: Buffer | null = socket.read();
      if (chunk === null) return void socket.destroy();
      first = Buffer.concat([first, chunk]);
      const length = helloLengthOf(first);
      if (length === undefined) return;
      if (length > helloBytesMax) return void socket.destroy(new Error(tooLongText));
      clearTimeout(timer);
      socket.off('close', onClose).off('readable', onReadable).unshift(first);
      this.#pacer.enqueue(this.#kind, { serve: () => this.#start(socket) });
    };
    socket.once('close', onClose).on('readable', onReadable);
  }

  /** Returns the time that the start counts as. */
  #start(socket: Socket): number | undefined {
    if (socket.destroyed) return void this.#inProgress.delete(socket);
    if (socket.readableLength > helloBytesMax) {
      this.#inProgress.delete(socket);
      return void this.#reject(socket, { error: tooLongText });
    }
    // Set the context directly, because Node's `setSecureContext` accepts only options.
    Reflect.set(this.#server, '_sharedCreds', this.#context.value.secureContext);
    let beganMs = 0;
    process.nextTick(() => (beganMs = performance.now()));
    this.#server.emit('connection', socket);
    process.nextTick(() => (this.#startMs = Math.max(startMsMin, performance.now() - beganMs)));
    return this.#startMs;
  }

  /**
   * Verifies the client after the handshake, which proved only that it holds its certificate's key. Nothing reads from
   * the socket until it is passed to `secured`.
   */
  async #onSecureConnection(socket: TLSSocket): Promise<void> {
    const raw = rawSocketOf(socket);
    const onDisconnect = () => {
      this.#inProgress.delete(raw);
      socket.destroy();
    };
    socket.on('error', onDisconnect).on('close', onDisconnect);
    const result = this.#requiresCertificates ? this.#verifyPeer(socket) : undefined;
    const { leaf } = result ?? {};
    // Reject before any `await`, because the TLS alert must be sent synchronously. As in etcd, an address mismatch gets
    // no alert.
    const error = result?.ok === false ? result.error : leaf && (await this.#checkAddress(leaf.raw, raw));
    if (!this.#inProgress.delete(raw)) return void socket.destroy();
    if (error !== undefined)
      return this.#reject(socket, { error, ...(leaf && { certificate: new X509Certificate(leaf.raw) }) });
    socket.off('error', onDisconnect).off('close', onDisconnect);
    if (leaf !== undefined && this.#usesCommonName) setCommonName(socket, leaf.subject.commonName);
    this.#events.secured(socket);
  }

  #verifyPeer(socket: TLSSocket): VerifyResult {
    const rules = { trusted: this.#context.value.trusted, isAllowed: this.#isAllowed, revocations: this.#revocations };
    const result = presentedChains.verify(socket, (chain) => checkChain(chain, rules));
    if (!result.ok) sendAlert(socket, 'server', result.alert);
    forgetSecret(socket);
    return result;
  }

  async #checkAddress(certificate: Buffer, { remoteAddress }: Socket): Promise<string | undefined> {
    if (!this.#checksAddresses || remoteAddress === undefined) return undefined;
    return checkRemoteAddress(new X509Certificate(certificate), remoteAddress.replace(/^::ffff:/, ''));
  }

  #onClientError(error: TlsError, socket: TLSSocket): void {
    if (!this.#inProgress.delete(rawSocketOf(socket))) return;
    this.#reject(socket, { error: tlsErrorText(error) });
  }

  #reject(socket: Socket, details: Pick<FailedHandshake, 'error' | 'certificate'>): void {
    socket.destroy();
    const { peer } = connectionInfoOf(rawSocketOf(socket));
    const serverName = (socket instanceof TLSSocket && socket.servername) || '';
    this.#events.failed({ peer, serverName, ...details });
  }

  close(): void {
    const sockets = [...this.#inProgress];
    this.#inProgress.clear();
    for (const socket of sockets) socket.destroy();
  }
}

/** Throws if Node lacks two private properties that we use. Without them, every handshake would fail silently. */
function requirePrivateInterfaces(server: Server): void {
  // Skip Bun and Deno, which initialize these properties differently.
  if ('bun' in process.versions || 'deno' in process.versions) return;
  const probe = new TLSSocket(new Socket());
  const hasParent = rawSocketOf(probe) !== probe;
  probe.destroy();
  if (hasParent && Reflect.get(server, '_sharedCreds') !== undefined) return;
  const missing = hasParent ? 'tls.Server._sharedCreds' : 'TLSSocket._parent';
  throw new Error(
    `cannot serve TLS on Node ${process.versions.node}, which has no ${missing}; use a supported version`,
  );
}
