/** Finds the processes that hold the other ends of loopback connections. Works on Linux only, because it reads /proc. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

/**
 * Returns the pid for each socket, or undefined. Ask for many at once: each call reads the list of all connections of this
 * machine, which takes long if others have opened thousands.
 */
export function ownersOf(sockets, pids) {
  const connections = readFileSync('/proc/net/tcp', 'latin1');
  const holders = new Map(pids.flatMap((pid) => linksOf(pid).map((link) => [link, pid])));
  return sockets.map((socket) => holders.get(`socket:[${inodeOf(connections, socket)}]`));
}

/**
 * Finds the inode of the other end. A line of /proc/net/tcp is `sl: local:port remote:port state queues timer retransmits
 * uid timeout inode ...`, with addresses in hex.
 */
function inodeOf(connections, { remotePort, localPort }) {
  // The client may have reset the connection already. Then the socket has no remote port.
  if (remotePort === undefined) return undefined;
  const at = connections.indexOf(`${endOf(remotePort)} ${endOf(localPort)} `);
  return at < 0 ? undefined : connections.slice(at, connections.indexOf('\n', at)).split(/\s+/)[8];
}

const endOf = (port) => `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`;

/** What the descriptors of a process lead to. */
function linksOf(pid) {
  try {
    return readdirSync(`/proc/${pid}/fd`).map((fd) => linkOf(pid, fd));
  } catch {
    return [];
  }
}

function linkOf(pid, fd) {
  try {
    return readlinkSync(`/proc/${pid}/fd/${fd}`);
  } catch {
    return '';
  }
}
