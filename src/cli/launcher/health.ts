/**
 * The container image's health check. It uses a dedicated socket, so it needs no address or client certificate.
 *
 * As with `/livez`, a member is healthy if it has started serving clients and still responds, even without a quorum.
 */
import { readlinkSync } from 'node:fs';
import { connect, createServer } from 'node:net';

const response = 'ok\n';
/** Shorter than the image's health check timeout, so that the failure reason is recorded. */
const timeoutMs = 4000;

/** Names an abstract socket, which needs no writable directory. The name is unique to the mount namespace. */
function socketName(): string {
  try {
    return `\0quorate-health-${readlinkSync('/proc/self/ns/mnt')}`;
  } catch {
    return '\0quorate-health';
  }
}

export function serveHealthChecks(): void {
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.end(response, () => socket.destroy());
  });
  // Ignore errors: another process in this container may already be listening.
  server.on('error', () => {});
  server.listen(socketName()).unref();
}

/** Exits with 0 if the container is healthy, and with 1 otherwise. */
export function checkHealth(): void {
  const fail = (reason: string) => {
    console.error(`unhealthy: ${reason}`);
    process.exit(1);
  };
  setTimeout(fail, timeoutMs, `the member has not responded for ${timeoutMs / 1000} s`);
  connect(socketName())
    .on('data', () => process.exit(0))
    .on('error', () => fail('the member is not serving clients yet; it may be starting, or waiting for a quorum'));
}
