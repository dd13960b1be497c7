/**
 * Limits how many connections a server accepts, so that file descriptors remain for its files, and memory for its work. A
 * member that cannot open the next segment of its log stops.
 *
 *     reserved    100 for files, plus one for each file whose number grows with the data;
 *                 34 for peers and metrics; 16 for health probes
 *     the rest    as many as fit into memory: 7/8 for clients, 1/8 for peers and metrics
 *
 * When a port exceeds its share, it closes the oldest connection that has never sent anything. If there is none, it
 * closes the newest connection of the host that has the most. Client ports accept a few short-lived connections beyond
 * their share, so that health probes are always served. gRPC clients cannot use these slots.
 *
 * Source: etcd reserves 150 descriptors (`reservedInternalFDNum`) and leaves all further connections, including probes,
 * in the kernel's queue.
 */

import type { Logger } from '../base/logger.js';
import type { ClientCounters } from '../base/metrics/counters.js';
import { SocketBuffers } from './socket-buffers.js';

const filesReserved = 100;
const othersReserved = 34;
const probeSlots = 16;
const reserved = filesReserved + othersReserved + probeSlots;
/** The part of the unreserved descriptors that is for peers and metrics. */
const othersFraction = 1 / 8;
/** The memory that an idle connection takes after messages of a few kilobytes, as measured on Linux. */
const connectionBytes = { plain: 16 * 1024, secure: 96 * 1024 };
/**
 * What HTTP/1 over TLS takes in addition. It has no window, so all clients may send at once, and each fills its socket
 * and a read before it can be stopped.
 */
const secureHttp1Bytes = 48 * 1024;
/** Minimum interval between two log lines about closed connections. */
const logEveryMs = 60_000;

/** The part of a socket that this module uses. */
interface TrackedSocket {
  readonly bytesRead: number;
  readonly remoteAddress?: string | undefined;
  destroy(): unknown;
  once(event: 'close', closed: () => void): unknown;
}

/** The open connections of one kind of port. */
export class ConnectionLimiter {
  /** Gets each connection that is admitted. */
  socketBuffers: SocketBuffers | undefined;
  readonly #max: () => number;
  readonly #probeSlots: number;
  readonly #onEvict: () => void;
  /** Maps each open connection to its remote host. */
  readonly #open = new Map<TrackedSocket, string>();
  readonly #countByHost = new Map<string, number>();
  /** Connections that had not sent anything when last checked, oldest first. */
  readonly #unused = new Set<TrackedSocket>();
  readonly #secureHttp1 = new Set<TrackedSocket>();

  constructor(max: () => number, probeSlots: number, onEvict: () => void) {
    this.#max = max;
    this.#probeSlots = probeSlots;
    this.#onEvict = onEvict;
  }

  get count(): number {
    return this.#open.size;
  }

  get secureHttp1Count(): number {
    return this.#secureHttp1.size;
  }

  /** Whether another connection can be admitted without closing one. */
  get hasCapacity(): boolean {
    return this.#open.size < this.#max();
  }

  /** Registers a new connection. Destroys it if the limit is reached. */
  admit(socket: TrackedSocket): void {
    const host = socket.remoteAddress ?? '';
    this.#open.set(socket, host);
    this.#countByHost.set(host, (this.#countByHost.get(host) ?? 0) + 1);
    this.#unused.add(socket);
    socket.once('close', () => this.#remove(socket));
    if (this.#evictDownTo(this.#max() + this.#probeSlots, socket)) this.socketBuffers?.add(socket);
  }

  /** Admits a long-lived gRPC connection. Returns false if the limit is reached. */
  admitPermanently(socket: TrackedSocket): boolean {
    return this.#evictDownTo(this.#max(), socket);
  }

  /** Admits a TLS connection that has turned out to speak HTTP/1. Returns false if the limit is reached. */
  admitSecureHttp1(socket: TrackedSocket): boolean {
    if (this.#open.has(socket)) this.#secureHttp1.add(socket);
    return this.#evictDownTo(this.#max() + this.#probeSlots, socket);
  }

  /** Closes up to `count` connections over the limit, newest first, starting with the hosts that have the most. */
  shed(count: number): void {
    let left = Math.min(count, this.#open.size - this.#max());
    if (left <= 0) return;
    const heldBy = (socket: TrackedSocket) => this.#countByHost.get(this.#open.get(socket) ?? '') ?? 0;
    for (const socket of [...this.#open.keys()].reverse().sort((a, b) => heldBy(b) - heldBy(a))) {
      if (left-- === 0) return;
      this.#close(socket);
    }
  }

  #close(socket: TrackedSocket): void {
    this.#remove(socket);
    socket.destroy();
    this.#onEvict();
  }

  #evictDownTo(max: number, latest: TrackedSocket): boolean {
    while (this.#open.size > max) {
      const victim = this.#oldestUnused(latest) ?? this.#newestOfBusiestHost(latest);
      this.#close(victim);
      if (victim === latest) return false;
    }
    return true;
  }

  #oldestUnused(latest: TrackedSocket): TrackedSocket | undefined {
    for (const socket of this.#unused) {
      if (socket === latest) continue;
      this.#unused.delete(socket);
      if (socket.bytesRead === 0) return socket;
    }
    return undefined;
  }

  /** Picks the busiest host's newest connection if that host has far more, else `latest`. This prevents thrashing. */
  #newestOfBusiestHost(latest: TrackedSocket): TrackedSocket {
    const own = this.#countByHost.get(this.#open.get(latest) ?? '') ?? 0;
    const [host, most] = [...this.#countByHost].reduce((a, b) => (b[1] > a[1] ? b : a));
    if (most <= Math.max(2 * own, this.#open.size / 16)) return latest;
    return [...this.#open.keys()].findLast((socket) => this.#open.get(socket) === host) ?? latest;
  }

  #remove(socket: TrackedSocket): void {
    const host = this.#open.get(socket);
    if (host === undefined) return;
    const left = (this.#countByHost.get(host) ?? 0) - 1;
    if (left > 0) this.#countByHost.set(host, left);
    else this.#countByHost.delete(host);
    this.#open.delete(socket);
    this.#unused.delete(socket);
    this.#secureHttp1.delete(socket);
  }
}

export interface ConnectionBudget {
  /** Number of descriptors that the process may open. 0 if unknown. */
  readonly limit: number;
  /** The number of open data files, which grows with the database. */
  files(): number;
  /** Returns the current memory limit of the process, which bounds the kernel's buffers for clients. Default: none. */
  readonly memoryLimitBytes?: (() => number) | undefined;
  /** Returns the current memory budget for connections. Default: unlimited. */
  readonly memoryBytes?: (() => number) | undefined;
  /** Raises what a connection counts as. */
  readonly connectionBytesMin?: number;
  /** Whether clients may use TLS. */
  readonly isSecure?: boolean;
  readonly counters: ClientCounters;
  readonly log: Logger;
  nowMs(): number;
}

function socketBuffersOf({ memoryLimitBytes, counters, log, nowMs }: ConnectionBudget): SocketBuffers | undefined {
  let loggedMs = Number.NEGATIVE_INFINITY;
  const onReset = () => {
    counters.connectionsRejected++;
    if (nowMs() - loggedMs < logEveryMs) return;
    loggedMs = nowMs();
    log.warn('resetting stalled connections because their socket buffers take too much of the memory limit');
  };
  return memoryLimitBytes && new SocketBuffers({ limitBytes: memoryLimitBytes, nowMs, onReset });
}

export function createLimiters(budget: ConnectionBudget) {
  const { limit, files, memoryBytes, isSecure, counters, log, nowMs } = budget;
  if (limit > 0 && limit <= reserved) {
    log.error('file descriptor limit of etcd process is too low; please set higher', {
      limit,
      'recommended-limit': reserved,
    });
    throw new Error(`file descriptor limit ${limit} is too low: ${reserved} are reserved`);
  }
  const descriptors = () => (limit === 0 ? Number.POSITIVE_INFINITY : Math.max(0, limit - reserved - files()));
  const budgetBytes = memoryBytes ?? (() => Number.POSITIVE_INFINITY);
  const bytesPerConnection = Math.max(connectionBytes[isSecure ? 'secure' : 'plain'], budget.connectionBytesMin ?? 0);
  const maxByMemory = () => Math.floor(budgetBytes() / bytesPerConnection);
  const slots = () => Math.min(descriptors(), maxByMemory());
  const surplusBytes = (): number => clients.secureHttp1Count * secureHttp1Bytes;
  const clientsMax = (): number => {
    const surplus = surplusBytes() / bytesPerConnection;
    const share = 1 - othersFraction;
    return Math.ceil(Math.min(descriptors() * share, Math.max(0, maxByMemory() * share - surplus)));
  };
  let loggedMs = Number.NEGATIVE_INFINITY;
  let unloggedCount = 0;
  const onEvict = () => {
    counters.connectionsRejected++;
    unloggedCount++;
    if (nowMs() - loggedMs < logEveryMs) return;
    if (maxByMemory() < descriptors())
      log.warn('closed connections because the memory limit leaves no room for more', {
        closed: unloggedCount,
        'client-connections-max': clientsMax(),
      });
    else
      log.warn('closed connections because the remaining file descriptors are reserved', {
        closed: unloggedCount,
        limit,
        reserved: reserved + files(),
      });
    loggedMs = nowMs();
    unloggedCount = 0;
  };
  const clients = new ConnectionLimiter(clientsMax, probeSlots, onEvict);
  const others = new ConnectionLimiter(() => othersReserved + Math.floor(slots() * othersFraction), 0, onEvict);
  clients.socketBuffers = socketBuffersOf(budget);
  let lastMaxByMemory = maxByMemory();
  /** Closes the connections that no longer fit the memory budget. Returns whether there were any. Call it regularly. */
  const enforceMemoryLimit = () => {
    const [before, openBefore] = [lastMaxByMemory, clients.count];
    lastMaxByMemory = maxByMemory();
    if (lastMaxByMemory < before) for (const port of [clients, others]) port.shed(before - lastMaxByMemory);
    return clients.count < openBefore;
  };
  const clientBytes = () => clients.count * bytesPerConnection + surplusBytes();
  return { clients, others, enforceMemoryLimit, clientBytes };
}
