/**
 * The listening sockets of a server. HTTP/2 and HTTP/1.1 share a port, and the first bytes of a connection decide
 * between them.
 *
 *     const listener = new Listener();
 *     await listener.listen({ url: 'http://127.0.0.1:2379' });       // clients can connect from here on
 *     await listener.listen({ url: 'https://10.0.0.1:2379', tls });
 *     listener.serve({ grpc: createGrpcServer(services), http1: new Http1Server(serve, limits, turn) });
 *     ...
 *     await listener.close(5_000);
 *
 * Connections that arrive before `serve` are accepted and held, except those that `serveEarly` selects. Responses may be
 * written at any time. All output that a connection gets in one turn of the event loop leaves in one write.
 */
import type { Server, Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { isWildcard } from '../base/addresses/ip.js';
import { check } from '../base/check.js';
import type { GrpcServer } from '../wire/grpc/server.js';
import type { ServerCall } from '../wire/grpc/server-call.js';
import { ChunkPool } from '../wire/http2/output.js';
import type { InputKind } from '../wire/transit/input-pacer.js';
import { takeOver } from './accepted-socket.js';
import { addressKey, addressOfUrl, isSecure, type NetAddress, printAddress, resolveAddress } from './address.js';
import { bind } from './bind.js';
import type { ConnectionLimiter } from './connection-limiter.js';
import { HeldConnections, readPathOf } from './held-connections.js';
import type { Http1Server } from './http1/server.js';
import { Http2Socket } from './http2-socket.js';
import { IdleTicker } from './idle-ticker.js';
import { pacerOf, readPaced } from './paced-socket.js';
import { ProtocolSniffer, type SniffedProtocol } from './protocol-sniffer.js';
import { connectionInfoOf, isEncrypted } from './socket-info.js';
import { SocketLink } from './socket-link.js';
import { isBrowserHello } from './tls/client-hello.js';
import { Handshakes } from './tls/handshakes.js';
import { rawSocketOf } from './tls/tls-alert.js';
import { hasCertificate, type TlsSettings } from './tls/tls-settings.js';
import type { TlsWarnings } from './tls/tls-warnings.js';
import { Turn } from './turn.js';

export interface ListenerOptions {
  /** Timeout for the TLS handshake, and again for the first bytes that show the protocol. */
  readonly handshakeTimeoutMs?: number;
  /** Limits the number of connections. Listeners of the same kind share it. */
  readonly connections?: ConnectionLimiter;
  /** Shared between listeners whose members run in one process and should end their turns together. */
  readonly turn?: Turn;
  /** Receives warnings about failed handshakes, unreadable certificates, and certificates set for a plaintext URL. */
  readonly warnings?: TlsWarnings;
  /** If true, the hosts in a client's certificate must match its address, unless the TLS settings skip the check. */
  readonly checksAddresses?: boolean;
  /** Sets SO_REUSEPORT, so that other processes can listen on the same ports. */
  readonly reusePort?: boolean;
  /** If true, the listener does not keep the process alive. */
  readonly isBackground?: boolean;
  /** If true, the port is not for clients. Its handshakes wait apart from theirs, and its server has no budget. */
  readonly isPriority?: boolean;
  /** The most connections that one turn accepts on each port. */
  readonly acceptsAtOnce?: number;
}

export interface ListenOptions {
  /** `http://host:port`, `https://host:port`, `unix://path` or `unixs://path` */
  readonly url: string;
  /** Required for a secure URL. A plain URL ignores it, so all URLs of a server can get the same settings. */
  readonly tls?: TlsSettings | undefined;
}

/** `grpc` gets the HTTP/2 connections, and `http1` the others. If only one is given, it gets all connections. */
export type Servers =
  | { readonly grpc: GrpcServer; readonly http1?: Http1Server }
  /** `isForClients` is true on an HTTP-only client port, and false if gRPC is absent because the member is down. */
  | { readonly grpc?: undefined; readonly http1: Http1Server; readonly isForClients?: boolean };

/** Serves a few paths before `serve`. It must close each connection after one response. */
export interface EarlyServer {
  readonly http1: Http1Server;
  servesPath(path: string): boolean;
}

/** An HTTP-only client port accepts this ALPN protocol, which tells the TCP gateway that its member is serving. */
export const servingProtocol = 'quorate-serving';

/** A listening address. If a plaintext and a TLS URL share it, each connection's first byte selects between them. */
interface Binding {
  allowsPlaintext: boolean;
  handshakes: Handshakes | undefined;
}

const alpn = { http2: 'h2', http1: 'http/1.1' } as const;
const tickMs = 25;
/** The tick interval while no connection needs frequent ticks. All other timeouts are seconds long. */
const idleTickMs = 500;
/** Above this many connections, each tick checks only some of them. Each is still checked a few times a second. */
const socketsPerTick = 500;
const ticksPerSweepMax = 8;
/** A read that has to wait for its turn is held in memory. So beyond this many connections, new ones read in two steps. */
const largeReadersMax = 64;
/** How long a server that is being replaced has to send its last replies. */
const replaceGraceMs = 200;

export class Listener {
  /** The connections to TLS ports that have not completed a handshake, including those that are gone. */
  unfinishedHandshakes = 0;
  readonly #options: ListenerOptions;
  readonly #handshakeTimeoutMs: number;
  readonly #turn: Turn;
  readonly #pool = new ChunkPool();
  readonly #servers = new Set<Server>();
  /** The listening sockets, by address. */
  readonly #bindings = new Map<string, Binding>();
  /** Connections that wait for `serve`. */
  readonly #held = new HeldConnections();
  #isHolding = true;
  readonly #sniffer: ProtocolSniffer;
  /** The queue in which new connections wait for their turn. */
  readonly #setupKind: InputKind;
  readonly #sockets = new Set<Http2Socket<ServerCall>>();
  /** The position in the connection list at which the next tick continues. */
  #tickCursor: IterableIterator<Http2Socket<ServerCall>> = this.#sockets.values();
  readonly #http1Sockets = new Set<Socket>();
  #protocolServers: Servers | undefined;
  #early: EarlyServer | undefined;
  readonly #ticker = new IdleTicker({ busyMs: tickMs, idleMs: idleTickMs }, () => this.#tick());

  constructor(options: ListenerOptions = {}) {
    this.#options = options;
    this.#handshakeTimeoutMs = options.handshakeTimeoutMs ?? 10_000;
    this.#turn = options.turn ?? new Turn();
    this.#setupKind = options.isPriority === true ? 'peerHandshake' : 'handshake';
    this.#sniffer = new ProtocolSniffer(pacerOf(this.#turn), this.#setupKind);
  }

  /** Serves the held connections and all later ones. The connections of any previous server are closed. */
  serve(servers: Servers): void {
    if (this.#protocolServers !== undefined) this.#closeReplaced(this.#protocolServers);
    this.#protocolServers = servers;
    this.#endEarly();
    this.#held.release();
  }

  /** Until `serve`, passes connections that begin with a read of one of its paths to `early`. The others stay held. */
  serveEarly(early: EarlyServer): void {
    if (this.#protocolServers !== undefined || this.#servers.size === 0) return;
    this.#early = early;
    this.#ticker.wake();
  }

  #endEarly(): void {
    this.#early?.http1.close();
    this.#early = undefined;
  }

  /**
   * A browser's TLS connection is released twice: for its handshake, and when its request is known. Other clients wait
   * in the handshake. Past it they would send their write, which could be applied after they have given up.
   */
  #releaseEarly({ servesPath }: EarlyServer): void {
    this.#held.releaseIf((received) => isBrowserHello(received) || servesPath(readPathOf(received) ?? ''));
  }

  /** Sets whether connections are held until `serve`. If false, both held and new connections are closed. */
  hold(isHolding: boolean): void {
    this.#isHolding = isHolding;
    if (!isHolding) this.#held.close();
  }

  #drain(): void {
    for (const { machine } of this.#sockets) {
      // An idle connection's clock is stale, and its grace period must start now.
      machine?.http2.resumeClock(this.nowMs());
      machine?.drain();
    }
    this.#ticker.wake();
  }

  #closeReplaced({ http1 }: Servers): void {
    const sockets = [...this.#http1Sockets, ...[...this.#sockets].map(({ socket }) => socket)];
    this.#drain();
    http1?.close();
    setTimeout(() => {
      for (const socket of sockets) socket.destroy();
    }, replaceGraceMs).unref();
  }

  /** The clock that `Call.deadlineMs` refers to. */
  nowMs = (): number => performance.now();

  /** Number of open connections in any state. */
  get connections(): number {
    let pending = this.#held.size + this.#sniffer.size;
    for (const { handshakes } of this.#bindings.values()) pending += handshakes?.size ?? 0;
    return pending + this.#sockets.size + this.#http1Sockets.size;
  }

  /** Bytes of replies that are buffered because clients do not read them. */
  get queuedBytes(): number {
    let bytes = 0;
    for (const { machine, socket } of this.#sockets)
      bytes += (machine?.http2.sender.queuedBytes ?? 0) + socket.writableLength;
    return bytes;
  }

  /**
   * Listens on one URL. A plain and a secure URL may have the same address. Resolves to the address, with the port that
   * the system chose, and rejects with the error text that Go would give.
   */
  async listen({ url, tls }: ListenOptions): Promise<NetAddress> {
    const address = await resolveAddress(addressOfUrl(url));
    const handshakes = isSecure(url) ? this.#handshakesFor(address, tls) : undefined;
    if (handshakes === undefined && tls !== undefined) this.#options.warnings?.ignored(url, tls);
    const other = this.#bindings.get(addressKey(address));
    if (other !== undefined && (handshakes === undefined ? !other.allowsPlaintext : other.handshakes === undefined)) {
      other.allowsPlaintext = true;
      other.handshakes ??= handshakes;
      return isWildcard(address.host) ? { ...address, host: '' } : address;
    }
    const binding: Binding = { allowsPlaintext: handshakes === undefined, handshakes };
    // Only plain sockets use the shared read buffer, because Node's TLS layer does its own reading.
    const onAccept = (socket: Socket) => {
      if (binding.handshakes !== undefined) this.unfinishedHandshakes++;
      const readsSmall = this.#options.isPriority !== true && this.connections >= largeReadersMax;
      this.#onConnection(binding.handshakes === undefined ? takeOver(socket, readsSmall) : socket, binding);
    };
    const bound = await bind(address, onAccept, this.#options);
    this.#bindings.set(addressKey(bound.address), binding);
    this.#servers.add(bound.server);
    return bound.address;
  }

  #handshakesFor(address: NetAddress, tls: TlsSettings | undefined): Handshakes {
    if (tls === undefined || !hasCertificate(tls))
      throw new Error(`cannot listen on TLS for ${printAddress(address)}: KeyFile and CertFile are not presented`);
    const { warnings, checksAddresses = false } = this.#options;
    return new Handshakes(
      tls,
      { timeoutMs: this.#handshakeTimeoutMs, checksAddresses, pacer: pacerOf(this.#turn), kind: this.#setupKind },
      {
        protocols: () => protocolsOf(this.#protocolServers ?? this.#early),
        secured: (...secured) => {
          this.unfinishedHandshakes--;
          this.#accept(...secured);
        },
        failed: (handshake) => warnings?.rejected(handshake),
        unreadable: (files) => warnings?.unreadable(files),
      },
    );
  }

  #onConnection(socket: Socket, binding: Binding): void {
    this.#options.connections?.admit(socket);
    if (socket.destroyed) return;
    this.#ticker.wake();
    if (this.#protocolServers !== undefined) return this.#startConnection(socket, binding);
    this.#hold(socket, () => this.#startConnection(socket, binding));
  }

  #hold(socket: Socket, serve: () => void): void {
    if (this.#isHolding) this.#held.add(socket, serve);
    else socket.destroy();
  }

  #startConnection(socket: Socket, { allowsPlaintext, handshakes }: Binding): void {
    if (handshakes === undefined) return this.#accept(socket);
    if (!allowsPlaintext) return handshakes.begin(socket);
    const acceptedMs = this.nowMs();
    this.#sniffer.read(socket, acceptedMs, (protocol) => {
      if (protocol === 'tls') handshakes.begin(socket);
      else this.#serveAs(protocol, socket, acceptedMs);
    });
  }

  /** Called when the connection can be read: at once if it is plain, and after the handshake if it is secure. */
  readonly #accept = (socket: Socket): void => {
    if (this.#early !== undefined && isEncrypted(socket)) this.#hold(socket, () => this.#dispatch(socket));
    else this.#dispatch(socket);
  };

  #dispatch(socket: Socket): void {
    const acceptedMs = this.nowMs();
    const alpnId = isEncrypted(socket) && socket.alpnProtocol;
    const { grpc, http1 } = this.#protocolServers ?? {};
    if (typeof alpnId === 'string') this.#serveAs(alpnId === alpn.http2 ? 'http2' : 'http1', socket, acceptedMs);
    else if (grpc === undefined || http1 === undefined) this.#serveAs('http1', socket, acceptedMs);
    else this.#sniffer.read(socket, acceptedMs, (protocol) => this.#serveAs(protocol, socket, acceptedMs));
  }

  /** Hands the socket to the server for `protocol`, or to the only server if there is just one. */
  #serveAs(protocol: SniffedProtocol, socket: Socket, acceptedMs: number): void {
    const servers: Servers | undefined = this.#protocolServers ?? this.#early;
    check(servers !== undefined, 'connections are held until serve is called');
    const { grpc, http1 } = servers;
    if (grpc !== undefined && (protocol === 'http2' || http1 === undefined)) this.#serveHttp2(socket, acceptedMs, grpc);
    else if (http1 !== undefined) this.#serveHttp1(socket, http1);
  }

  #serveHttp1(socket: Socket, http1: Http1Server): void {
    if (isEncrypted(socket) && this.#options.connections?.admitSecureHttp1(rawSocketOf(socket)) === false) return;
    this.#http1Sockets.add(socket);
    socket.on('close', () => this.#http1Sockets.delete(socket));
    http1.connect(socket);
  }

  /** `acceptedMs` is when the connection was accepted. The timeout for the client's preface runs from then. */
  #serveHttp2(socket: Socket, acceptedMs: number, grpc: GrpcServer): void {
    if (this.#options.connections?.admitPermanently(rawSocketOf(socket)) === false) return;
    const http2Socket = new Http2Socket<ServerCall>(socket, this.#turn, this.nowMs, () =>
      this.#sockets.delete(http2Socket),
    );
    const link = new SocketLink(socket);
    link.receiveQueue.input = 'flowControlled';
    const machine = grpc.connect({
      facts: connectionInfoOf(socket),
      link,
      pool: this.#pool,
      nowMs: acceptedMs,
      wake: () => this.#turn.markDirty(http2Socket),
    });
    http2Socket.onUrgent = () => this.#ticker.wake();
    this.#sockets.add(http2Socket);
    http2Socket.attach(machine, (onChunk) => readPaced(socket, this.#turn, machine.account, onChunk));
  }

  /** Checks the timeouts of a batch of connections. Returns true if the next tick is needed soon. */
  #tick(): boolean {
    const nowMs = this.nowMs();
    let isBusy = this.#sockets.size >= socketsPerTick;
    const count = Math.max(socketsPerTick, Math.ceil(this.#sockets.size / ticksPerSweepMax));
    for (let i = 0; i < count; i++) {
      const { value: socket, done } = this.#tickCursor.next();
      if (done === true) {
        this.#tickCursor = this.#sockets.values();
        break;
      }
      socket.tick(nowMs);
      isBusy ||= socket.machine?.needsFrequentTicks === true;
    }
    this.#sniffer.expire(nowMs, this.#handshakeTimeoutMs);
    if (this.#early !== undefined) this.#releaseEarly(this.#early);
    return isBusy || (this.#early !== undefined && this.#held.size > 0);
  }

  /** Stops accepting connections, serves requests in flight for up to `graceMs`, then closes all sockets. */
  async close(graceMs: number): Promise<void> {
    for (const server of this.#servers) server.close();
    this.#servers.clear();
    this.#held.close();
    for (const { handshakes } of this.#bindings.values()) handshakes?.close();
    this.#sniffer.close();
    this.#drain();
    this.#protocolServers?.http1?.close();
    this.#endEarly();
    const untilMs = this.nowMs() + graceMs;
    while (this.connections > 0 && this.nowMs() < untilMs) await new Promise((resolve) => setTimeout(resolve, 5));
    for (const { socket } of this.#sockets) socket.destroy();
    for (const socket of this.#http1Sockets) socket.destroy();
    this.#ticker.stop();
  }
}

function protocolsOf(servers: Servers | undefined): readonly string[] {
  const protocols: string[] = [];
  if (servers?.grpc !== undefined) protocols.push(alpn.http2);
  if (servers?.http1 !== undefined) protocols.push(alpn.http1);
  if (servers?.grpc === undefined && servers?.isForClients === true) protocols.push(servingProtocol);
  return protocols;
}
