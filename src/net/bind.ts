/** Opens a listening socket. */
import { once } from 'node:events';
import { createServer, type ListenOptions, type Server, type Socket } from 'node:net';
import { isWildcard } from '../base/ip.js';
import { ListenError, type NetAddress, removeStaleSocket } from './address.js';

/** Go's listeners also probe idle connections every 15 seconds. */
const socketOptions = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 15_000 } as const;

/**
 * Connections that may wait to be accepted. The system lowers it to its own maximum, which is what Go uses. With Node's
 * 511, some of a crowd that reconnects at once would be dropped.
 */
const backlog = 65_535;

export interface Bound {
  readonly server: Server;
  /** Includes the port that the system chose if it was left open. Every address is `::`, or `0.0.0.0` without IPv6. */
  readonly address: NetAddress;
}

export interface BindOptions {
  /** Other processes may listen on the same port if they allow it too. Node before 22.12 ignores it. */
  readonly reusePort?: boolean | undefined;
  /** A socket whose peer has ended its side stays open until it is ended here. */
  readonly allowHalfOpen?: boolean;
  /** Neither the listening socket nor its connections keep the process running. */
  readonly isBackground?: boolean;
}

/** Rejects with the error text that Go would give. */
export async function bind(
  address: NetAddress,
  accepted: (socket: Socket) => void,
  { reusePort = false, allowHalfOpen = false, isBackground = false }: BindOptions = {},
): Promise<Bound> {
  removeStaleSocket(address);
  const server = createServer({ ...socketOptions, allowHalfOpen }, accepted);
  const host = await listen(server, address, reusePort).catch((error: Error) => {
    throw new ListenError(address, error);
  });
  // First, because others may take the connection over.
  if (isBackground) server.unref().prependListener('connection', (socket) => socket.unref());
  server.on('error', () => {}); // A failed accept (out of descriptors, for example) affects that connection only.
  const local = server.address();
  const bound = local !== null && typeof local === 'object' ? { ...address, host, port: local.port } : address;
  return { server, address: bound };
}

/** Resolves to the host that was bound. As in Go, a wildcard of either family accepts connections of both. */
async function listen(server: Server, { host, port, path }: NetAddress, reusePort: boolean): Promise<string> {
  const listenOn = async (options: ListenOptions & { readonly reusePort?: boolean }) => {
    await once(server.listen({ ...options, backlog }), 'listening');
    return options.host ?? '';
  };
  if (path !== '') return listenOn({ path });
  if (!isWildcard(host)) return listenOn({ host, port, reusePort });
  return listenOn({ host: '::', port, reusePort }).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'EADDRINUSE') throw error;
    // Systems without IPv6 refuse it with various errors. Any other cause fails again.
    return listenOn({ host: '0.0.0.0', port, reusePort });
  });
}
