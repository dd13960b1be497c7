/** etcd's TCP keepalive, with which an idle connection outlasts a network outage of over two minutes. */
import type { Socket } from 'node:net';

const probes = { delayMs: 30_000, intervalMs: 15_000, count: 9 } as const;

/** Older versions of Node take only the delay, and then send ten probes, one a second. */
export function setEtcdKeepalive(socket: Socket): void {
  Reflect.apply(socket.setKeepAlive, socket, [true, probes.delayMs, probes.intervalMs, probes.count]);
}
