/** The options of a Linux TCP socket for which Node has no API. */
import { loadKoffi } from '../disk/os/native-packages.js';

export interface SocketOptions {
  /** Makes the kernel reject writes while this much is unsent. Bytes in flight do not count. 0 restores the default. */
  limitUnsent(socket: object, bytes: number): void;
  /** Keeps the receive queue within this much memory. After `Infinity`, the kernel sizes it again. */
  limitReceived(socket: object, bytes: number): void;
  /** The memory of the socket's send and receive queues. */
  queuedBytes(socket: object): number;
  /** How many bytes the peer has acknowledged so far. */
  acknowledgedBytes(socket: object): number;
  /** Whether the peer has closed its side or reset the connection, even if we have not read up to there. */
  hasPeerClosed(socket: object): boolean;
  /** Makes a close reset the connection. After a normal close, the kernel would keep the send queue for minutes. */
  discardOnClose(socket: object): void;
}

type Option = readonly [level: number, name: number];
const tcpNotsentLowat: Option = [6, 25];
const tcpInfo: Option = [6, 11];
const soRcvbuf: Option = [1, 8];
const soBufLock: Option = [1, 72];
const soLinger: Option = [1, 13];
const soMeminfo: Option = [1, 55];
/** Offsets in the results of `SO_MEMINFO` and `TCP_INFO`. */
const offsets = { rmemAlloc: 0, wmemQueued: 20, state: 0, bytesAcked: 120 };
/** The first of TCP's states. */
const established = 1;

/** Node has no public API for this. A closed socket has no handle, so a reused descriptor is never touched. */
const descriptorOf = (socket: object): number => Reflect.get(Object(Reflect.get(socket, '_handle')), 'fd') ?? -1;

let loaded: { readonly options: SocketOptions | undefined } | undefined;

/** Returns undefined on other systems, and without Koffi's binary. A call that fails has no effect, and reads zeros. */
export function socketOptions(): SocketOptions | undefined {
  loaded ??= { options: load() };
  return loaded.options;
}

function load(): SocketOptions | undefined {
  if (process.platform !== 'linux' || 'bun' in process.versions || 'deno' in process.versions) return undefined;
  try {
    return socketOptionsOf(loadKoffi().load(null));
  } catch {
    return undefined;
  }
}

function socketOptionsOf(libc: ReturnType<ReturnType<typeof loadKoffi>['load']>): SocketOptions {
  const setsockopt = libc.func('int setsockopt(int, int, int, void *, uint32_t)');
  const getsockopt = libc.func('int getsockopt(int, int, int, void *, void *)');
  const result = Buffer.alloc(128);
  const length = new Uint32Array(new ArrayBuffer(4));
  const set = (socket: object, option: Option, ...values: number[]) =>
    void setsockopt(descriptorOf(socket), ...option, Int32Array.from(values), 4 * values.length);
  const get = (socket: object, option: Option) => {
    length[0] = result.fill(0).length;
    getsockopt(descriptorOf(socket), ...option, result, length);
    return result;
  };
  return {
    limitUnsent: (socket, bytes) => set(socket, tcpNotsentLowat, bytes),
    limitReceived(socket, bytes) {
      // The kernel doubles this value. Before Linux 5.14, it cannot be unlocked, and stays as it is set here.
      set(socket, soRcvbuf, Math.min(bytes / 2, 128 << 10));
      if (bytes === Number.POSITIVE_INFINITY) set(socket, soBufLock, 0);
    },
    queuedBytes(socket) {
      const info = get(socket, soMeminfo);
      return info.readUInt32LE(offsets.rmemAlloc) + info.readUInt32LE(offsets.wmemQueued);
    },
    acknowledgedBytes: (socket) => Number(get(socket, tcpInfo).readBigUInt64LE(offsets.bytesAcked)),
    hasPeerClosed: (socket) => get(socket, tcpInfo).readUInt8(offsets.state) > established,
    discardOnClose: (socket) => set(socket, soLinger, 1, 0),
  };
}
