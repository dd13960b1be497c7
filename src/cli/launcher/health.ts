/**
 * The health check of the image. The program in the container answers it on a socket of its own, so the check needs no
 * address and no client certificate, whatever the member's settings are.
 *
 * As with `/livez`, a member is healthy if it has begun to serve clients and still responds, even without a quorum.
 */
import { readlinkSync } from 'node:fs';
import { connect, createServer } from 'node:net';

const answer = 'ok\n';
/** Shorter than the timeout of the image's check, so that the reason is recorded. */
const timeoutMs = 4000;

/** An abstract socket needs no writable folder. Containers can share a network, so its name has the mount namespace. */
function socketName(): string {
  try {
    return `\0quorate-health-${readlinkSync('/proc/self/ns/mnt')}`;
  } catch {
    return '\0quorate-health';
  }
}

export function answerHealthChecks(): void {
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.end(answer, () => socket.destroy());
  });
  // Another program in this container answers already.
  server.on('error', () => {});
  server.listen(socketName()).unref();
}

/** Ends the process with 0 if the container is healthy, and else with 1. */
export function checkHealth(): void {
  const fail = (why: string) => {
    console.error(`unhealthy: ${why}`);
    process.exit(1);
  };
  setTimeout(fail, timeoutMs, `the member has not responded for ${timeoutMs / 1000} s`);
  connect(socketName())
    .on('data', () => process.exit(0))
    .on('error', () => fail('no member serves clients yet; it may be starting, or waiting for a quorum'));
}
