/** Checks that all ports are free before starting any member, so that conflicts are reported early and together. */
import { createServer } from 'node:net';
import { errorText } from '../../base/error-text.js';

export const loopback = '127.0.0.1';

/** Returns why the port cannot be used, or undefined if it can. */
export function portError(port: number): Promise<string | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', (error: NodeJS.ErrnoException) => {
      resolve(error.code === 'EADDRINUSE' ? 'is in use' : `is not available: ${errorText(error)}`);
    });
    server.listen({ host: loopback, port, exclusive: true }, () => server.close(() => resolve(undefined)));
  });
}
