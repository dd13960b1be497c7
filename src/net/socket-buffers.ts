/**
 * Keeps the kernel's buffers for client sockets within the memory limit, to which cgroup v2 charges them.
 *
 * 1. The sockets share 1/32 of the limit for unsent bytes. Bytes in flight are not limited, because a distant client
 *    needs many. While each share exceeds what the kernel would take anyway, nothing is set or measured.
 * 2. They share a quarter of the limit for input that nothing else bounds: see `ReceiveQueue`. A quarter of that
 *    is for the sockets that have connected or uploaded last, which are the most likely to send a large request.
 * 3. That alone is no bound, because the kernel takes up to 64 KiB more in each direction. So the queues are
 *    measured. Above a quarter of the limit, the connections that have moved no byte for longest are reset.
 */
import { socketShares } from '../base/memory-plan.js';
import { initialQueueBytes, ReceiveQueue } from './receive-queue.js';
import { type SocketOptions, socketOptions } from './socket-options.js';
import { alignedDelayMs } from './wake-ups.js';

const { unsent: unsentShare, received: receivedShare, total: totalShare } = socketShares;
const unsentBytesMin = 4096;
/** The part of `receivedShare` that is for the recently used sockets. */
const recentFraction = 1 / 4;
const receivedBytesMin = 8192;
/** Linux's default maximum for a send buffer. */
const kernelBytesMax = 4 << 20;
/** While the queues exceed `share` of the limit, a connection may stall for `stallMs`. Slow readers pause too. */
const thresholds = [
  { share: 1.5 * totalShare, stallMs: 100 },
  { share: totalShare, stallMs: 3000 },
] as const;
/** All sockets are measured only if a sample suggests that their queues exceed this share of the limit. */
const watchedShare = totalShare / 2;
/** Resetting a connection that holds so little frees nothing, and it may only wait for one lost packet of a renewal. */
const sparedBytesMax = 8192;
const sampleSize = 32;
const checkMs = 200;

export interface BufferedSocket {
  readonly bytesRead: number;
  destroy(): unknown;
  once(event: 'close', closed: () => void): unknown;
}

export interface SocketBuffersDeps {
  limitBytes(): number;
  nowMs(): number;
  onReset(): void;
  readonly loadOptions?: () => SocketOptions | undefined;
}

interface Usage {
  readonly socket: BufferedSocket;
  /** The limit that was set. 0 is the kernel's default. */
  unsentBytesMax: number;
  queuedBytes: number;
  /** The bytes that were read or acknowledged, and when that number was seen to change. */
  movedBytes: number;
  movedMs: number;
}

export class SocketBuffers {
  readonly #deps: SocketBuffersDeps;
  readonly #sockets = new Set<Usage>();
  /** The queues that keep their first size, the most recently used last. */
  readonly #recent = new Set<ReceiveQueue>();
  /** The limit that the last check gave to all sockets. */
  #unsentBytesMax = 0;
  #receivedBytesMax = Number.POSITIVE_INFINITY;
  #sampleOffset = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(deps: SocketBuffersDeps) {
    this.#deps = deps;
  }

  add(socket: BufferedSocket): void {
    const usage = { socket, unsentBytesMax: 0, queuedBytes: 0, movedBytes: -1, movedMs: 0 };
    this.#sockets.add(usage);
    const queue = ReceiveQueue.of(socket);
    queue.onUpload = () => this.#markRecent(queue);
    socket.once('close', () => {
      this.#sockets.delete(usage);
      this.#recent.delete(queue);
      queue.onUpload = undefined;
    });
    this.#limitUnsent(usage, this.#shareBytes());
    this.#markRecent(queue);
    // A crowd arrives faster than the checks come.
    this.#limitReceived(Math.min(this.#receivedBytesMax, this.#receivedShareBytes()));
    this.#scheduleCheck();
  }

  /** Follows the number of sockets and the memory limit, and resets stalled connections if the queues are too large. */
  check(): void {
    const shareBytes = this.#shareBytes();
    if (shareBytes !== this.#unsentBytesMax) for (const usage of this.#sockets) this.#limitUnsent(usage, shareBytes);
    this.#unsentBytesMax = shareBytes;
    this.#limitReceived(this.#receivedShareBytes());
    const options = shareBytes > 0 ? this.#options() : undefined;
    if (options !== undefined && this.#estimateBytes(options) > watchedShare * this.#deps.limitBytes())
      this.#resetStalled(options);
  }

  #scheduleCheck(): void {
    if (this.#timer !== undefined || this.#sockets.size === 0 || !Number.isFinite(this.#deps.limitBytes())) return;
    const onTimeout = () => {
      this.#timer = undefined;
      this.check();
      this.#scheduleCheck();
    };
    this.#timer = setTimeout(onTimeout, alignedDelayMs(checkMs)).unref();
  }

  /** Returns a power of two, so that it seldom changes, or 0 if no limit is needed. */
  #shareBytes(): number {
    const bytes = (unsentShare * this.#deps.limitBytes()) / this.#sockets.size;
    return bytes >= kernelBytesMax ? 0 : Math.max(unsentBytesMin, 2 ** Math.floor(Math.log2(bytes)));
  }

  #receivedShareBytes(): number {
    const bytes = (receivedShare * this.#deps.limitBytes()) / this.#sockets.size;
    if (bytes >= initialQueueBytes) return Number.POSITIVE_INFINITY;
    return Math.max(receivedBytesMin, 2 ** Math.floor(Math.log2((1 - recentFraction) * bytes)));
  }

  #limitReceived(bytes: number): void {
    if (bytes === this.#receivedBytesMax) return;
    this.#receivedBytesMax = bytes;
    for (const { socket } of this.#sockets) this.#share(ReceiveQueue.of(socket));
  }

  #markRecent(queue: ReceiveQueue): void {
    this.#recent.delete(queue);
    this.#recent.add(queue);
    this.#share(queue);
    const countMax = (recentFraction * receivedShare * this.#deps.limitBytes()) / initialQueueBytes;
    for (const oldest of this.#recent) {
      if (this.#recent.size <= countMax) return;
      this.#recent.delete(oldest);
      this.#share(oldest);
    }
  }

  #share(queue: ReceiveQueue): void {
    queue.shareBytes = Math.max(this.#receivedBytesMax, this.#recent.has(queue) ? initialQueueBytes : 0);
  }

  #limitUnsent(usage: Usage, bytes: number): void {
    if (usage.unsentBytesMax !== bytes) this.#options()?.limitUnsent(usage.socket, bytes);
    usage.unsentBytesMax = bytes;
  }

  #options(): SocketOptions | undefined {
    return (this.#deps.loadOptions ?? socketOptions)();
  }

  /** Measures every nth socket, because clients that connected together tend to stall together. */
  #estimateBytes(options: SocketOptions): number {
    const stride = Math.ceil(this.#sockets.size / sampleSize);
    let [index, bytes] = [this.#sampleOffset++, 0];
    for (const { socket } of this.#sockets) if (index++ % stride === 0) bytes += options.queuedBytes(socket);
    return bytes * stride;
  }

  #resetStalled(options: SocketOptions): void {
    const [nowMs, limitBytes] = [this.#deps.nowMs(), this.#deps.limitBytes()];
    let totalBytes = 0;
    for (const usage of this.#sockets) totalBytes += measure(usage, options, nowMs);
    const holders = [...this.#sockets].filter(({ queuedBytes }) => queuedBytes > sparedBytesMax);
    for (const { socket, queuedBytes, movedMs } of holders.sort((a, b) => a.movedMs - b.movedMs)) {
      const threshold = thresholds.find(({ share }) => totalBytes > share * limitBytes);
      if (threshold === undefined || nowMs - movedMs < threshold.stallMs) return;
      options.discardOnClose(socket);
      socket.destroy();
      totalBytes -= queuedBytes;
      this.#deps.onReset();
    }
  }
}

/** Updates `usage`, and returns its queued bytes. A connection stalls only while it has some, and is being read. */
function measure(usage: Usage, options: SocketOptions, nowMs: number): number {
  usage.queuedBytes = options.queuedBytes(usage.socket);
  const { isWaiting, reader } = ReceiveQueue.of(usage.socket);
  // `bytesRead` misses what is read when waiting input is served.
  const readBytes = usage.socket.bytesRead + (reader?.servedCount ?? 0);
  const movedBytes = usage.queuedBytes === 0 ? -1 : options.acknowledgedBytes(usage.socket) + readBytes;
  if (movedBytes !== usage.movedBytes || isWaiting) usage.movedMs = nowMs;
  usage.movedBytes = movedBytes;
  return usage.queuedBytes;
}
