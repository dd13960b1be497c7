/**
 * Limits how many connections a server accepts, so that file descriptors remain for its files, and memory for its work. A
 * member that cannot open the next segment of its log stops.
 *
 *     reserved    100 for files, plus one for each file whose number grows with the data;
 *                 34 for peers and metrics; 16 for visitors
 *     the rest    as many as fit into memory: 7/8 for clients, 1/8 for peers and metrics
 *
 * When a port exceeds its share, it closes the oldest connection that has never sent anything. If there is none, it
 * closes the newest connection of the host that has the most. Client ports accept a few short-lived connections
 * ("visitors") beyond their share, so that health probes are always answered. gRPC clients cannot use these slots.
 *
 * Source: etcd reserves 150 descriptors (`reservedInternalFDNum`) and leaves all further connections, including probes,
 * in the kernel's queue.
 */
import type { ClientCounters } from '../base/counters.js';
import type { Logger } from '../base/logger.js';
import type { ProcessMemory } from './tls/buffer-policy.js';
import { KeptBuffers, secureConnectionBytes } from './tls/kept-buffers.js';

const filesReserved = 100;
const othersReserved = 34;
const visitorsMax = 16;
const reserved = filesReserved + othersReserved + visitorsMax;
/** The part of the unreserved descriptors that is for peers and metrics. */
const othersPart = 1 / 8;
/** The memory that an idle connection takes after messages of a few kilobytes, as measured on Linux. */
const connectionBytes = { plain: 16 * 1024, secure: secureConnectionBytes };
/** The buffers of large messages may always take the memory that clients leave, and at least this part of it. */
const buffersPartMin = 1 / 4;
/** Minimum interval between two log lines about closed connections. */
const logEveryMs = 60_000;

/** The part of a socket that this module uses. */
interface Peer {
  readonly bytesRead: number;
  readonly remoteAddress?: string | undefined;
  destroy(): unknown;
  once(event: 'close', closed: () => void): unknown;
}

/** The open connections of one kind of port. */
export class Connections {
  readonly #max: () => number;
  readonly #visitorsMax: number;
  readonly #closed: () => void;
  /** Maps each open connection to its remote host. */
  readonly #open = new Map<Peer, string>();
  readonly #countByHost = new Map<string, number>();
  /** Connections that had not sent anything when last checked, oldest first. */
  readonly #silent = new Set<Peer>();

  constructor(
    max: () => number,
    visitors: number,
    closed: () => void,
    readonly buffers?: KeptBuffers,
  ) {
    this.#max = max;
    this.#visitorsMax = visitors;
    this.#closed = closed;
  }

  get count(): number {
    return this.#open.size;
  }

  /** Whether another connection can be admitted without closing one. */
  get hasRoom(): boolean {
    return this.#open.size < this.#max();
  }

  /** Registers a new connection. Destroys it if there is no room. */
  admit(socket: Peer): void {
    const host = socket.remoteAddress ?? '';
    this.#open.set(socket, host);
    this.#countByHost.set(host, (this.#countByHost.get(host) ?? 0) + 1);
    this.#silent.add(socket);
    socket.once('close', () => this.#forget(socket));
    this.#keepTo(this.#max() + this.#visitorsMax, socket);
  }

  /** Admits a long-lived gRPC connection. Returns false if the limit is reached. */
  admitPermanently(socket: Peer): boolean {
    return this.#keepTo(this.#max(), socket);
  }

  /** Closes up to `count` connections that exceed the limit: the newest of the hosts that have the most. */
  shed(count: number): void {
    let left = Math.min(count, this.#open.size - this.#max());
    if (left <= 0) return;
    const heldBy = (socket: Peer) => this.#countByHost.get(this.#open.get(socket) ?? '') ?? 0;
    for (const socket of [...this.#open.keys()].reverse().sort((a, b) => heldBy(b) - heldBy(a))) {
      if (left-- === 0) return;
      this.#close(socket);
    }
  }

  #close(socket: Peer): void {
    this.#forget(socket);
    socket.destroy();
    this.#closed();
  }

  #keepTo(max: number, latest: Peer): boolean {
    while (this.#open.size > max) {
      const leaving = this.#longestSilent(latest) ?? this.#ofGreediestHost(latest);
      this.#close(leaving);
      if (leaving === latest) return false;
    }
    return true;
  }

  #longestSilent(latest: Peer): Peer | undefined {
    for (const socket of this.#silent) {
      if (socket === latest) continue;
      this.#silent.delete(socket);
      if (socket.bytesRead === 0) return socket;
    }
    return undefined;
  }

  /** Another host loses a connection only if it has far more, so that equal hosts do not displace each other. */
  #ofGreediestHost(latest: Peer): Peer {
    const own = this.#countByHost.get(this.#open.get(latest) ?? '') ?? 0;
    const [host, most] = [...this.#countByHost].reduce((a, b) => (b[1] > a[1] ? b : a));
    if (most <= Math.max(2 * own, this.#open.size / 16)) return latest;
    return [...this.#open.keys()].findLast((socket) => this.#open.get(socket) === host) ?? latest;
  }

  #forget(socket: Peer): void {
    const host = this.#open.get(socket);
    if (host === undefined) return;
    const left = (this.#countByHost.get(host) ?? 0) - 1;
    if (left > 0) this.#countByHost.set(host, left);
    else this.#countByHost.delete(host);
    this.#open.delete(socket);
    this.#silent.delete(socket);
  }
}

export interface DescriptorShares {
  /** Number of descriptors that the process may open. 0 if unknown. */
  readonly limit: number;
  /** The number of open data files, which grows with the database. */
  files(): number;
  /** The memory that connections may take now. By default, it sets no limit. */
  readonly memoryBytes?: (() => number) | undefined;
  /** Lets TLS connections keep their buffers until memory is really short. Only for a process that runs nothing else. */
  readonly processMemory?: ProcessMemory | undefined;
  /** Whether clients may use TLS. */
  readonly isSecure?: boolean;
  readonly counters: ClientCounters;
  readonly log: Logger;
  nowMs(): number;
}

export function shareDescriptors(shares: DescriptorShares) {
  const { limit, files, memoryBytes, processMemory, isSecure, counters, log, nowMs } = shares;
  if (limit > 0 && limit <= reserved) {
    log.error('file descriptor limit of etcd process is too low; please set higher', {
      limit,
      'recommended-limit': reserved,
    });
    throw new Error(`file descriptor limit ${limit} is too low: ${reserved} are reserved`);
  }
  const descriptors = () => (limit === 0 ? Number.POSITIVE_INFINITY : Math.max(0, limit - reserved - files()));
  const budgetBytes = memoryBytes ?? (() => Number.POSITIVE_INFINITY);
  const eachBytes = connectionBytes[isSecure ? 'secure' : 'plain'];
  const fitting = () => Math.floor(budgetBytes() / eachBytes);
  const left = () => Math.min(descriptors(), fitting());
  const clientsMax = () => Math.ceil(left() * (1 - othersPart));
  let loggedMs = Number.NEGATIVE_INFINITY;
  let unlogged = 0;
  const closed = (isForMemory = fitting() < descriptors()) => {
    counters.connectionsRefused++;
    unlogged++;
    if (nowMs() - loggedMs < logEveryMs) return;
    if (isForMemory)
      log.warn('closed connections because the memory limit leaves no room for more', {
        closed: unlogged,
        'client-connections-max': clientsMax(),
      });
    else
      log.warn('closed connections because the remaining file descriptors are reserved', {
        closed: unlogged,
        limit,
        reserved: reserved + files(),
      });
    loggedMs = nowMs();
    unlogged = 0;
  };
  const roomBytes = (): number => Math.max(budgetBytes() - clients.count * eachBytes, budgetBytes() * buffersPartMin);
  const buffers = new KeptBuffers(roomBytes, () => closed(true), processMemory, nowMs);
  const clients = new Connections(clientsMax, visitorsMax, closed, buffers);
  const others = new Connections(() => othersReserved + Math.floor(left() * othersPart), 0, closed);
  let fitted = fitting();
  /** Closes the connections whose memory is needed for something else by now. Call it regularly if `memoryBytes` changes. */
  const followMemory = () => {
    const before = fitted;
    fitted = fitting();
    if (fitted < before) for (const port of [clients, others]) port.shed(before - fitted);
    buffers.shed();
  };
  return { clients, others, followMemory };
}
