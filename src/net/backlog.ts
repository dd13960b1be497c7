/**
 * Accepts the connections that wait on a busy port.
 *
 * Node accepts one connection per port in each iteration of its event loop. When iterations are slow, as on a
 * CPU-starved or just resumed member, the backlog would grow. On Linux we accept the rest ourselves.
 */
import { type Server, Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { loadKoffi } from '../disk/os/native-packages.js';

const linux = { sockNonblock: 0o4000, sockCloexec: 0o2000000 };

/** Returns the descriptor of a connection, or -1. */
type Accept = (listenFd: number) => number;
let accept: Accept | undefined;

export interface BacklogOptions {
  readonly acceptsAtOnce: number;
  readonly allowHalfOpen: boolean;
  /** The connection limiter. Draining stops when it is full, because each accept would evict an unread connection. */
  readonly connections: { readonly hasCapacity: boolean } | undefined;
}

/**
 * Drains the accept queue into `onAccept` whenever Node accepts twice without the event loop idling in between. It
 * accepts at most `acceptsAtOnce`, including Node's own.
 */
export function drainBacklog(
  server: Server,
  { acceptsAtOnce, allowHalfOpen, connections }: BacklogOptions,
  onAccept: (socket: Socket) => void,
): void {
  if (process.platform !== 'linux' || 'bun' in process.versions || 'deno' in process.versions) return;
  let idleMs = Number.NaN;
  server.on('connection', () => {
    const idleBeforeMs = idleMs;
    idleMs = performance.nodeTiming.idleTime;
    if (idleMs !== idleBeforeMs) return;
    for (let i = 1; i < acceptsAtOnce && connections?.hasCapacity !== false; i++) {
      const fd = acceptOn(server);
      if (fd < 0) break;
      onAccept(new Socket({ fd, allowHalfOpen, readable: true, writable: true }));
    }
  });
}

function acceptOn(server: Server): number {
  // Node has no public API for this. A server that was closed has no handle.
  const listenFd: unknown = Reflect.get(Object(Reflect.get(server, '_handle')), 'fd');
  accept ??= loadAccept();
  return typeof listenFd === 'number' ? accept(listenFd) : -1;
}

function loadAccept(): Accept {
  try {
    const accept4 = loadKoffi().load(null).func('int accept4(int, void *, void *, int)');
    return (listenFd) => accept4(listenFd, null, null, linux.sockNonblock | linux.sockCloexec);
  } catch {
    return () => -1;
  }
}
