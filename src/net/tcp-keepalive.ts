/** etcd's TCP keepalive settings, which let an idle connection survive a network outage of over two minutes. */
import type { Socket } from 'node:net';

const probes = { delayMs: 30_000, intervalMs: 15_000, count: 9 } as const;

/** Enables keepalive. Older Node versions honor only the delay, and then send ten probes, one per second. */
export function setEtcdKeepalive(socket: Socket): void {
  Reflect.apply(socket.setKeepAlive, socket, [true, probes.delayMs, probes.intervalMs, probes.count]);
}
