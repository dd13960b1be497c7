/**
 * SHA-1 and SHA-256. This module is the core's only import of Node, and the one exception in `layers.test.ts`: a digest
 * depends only on its input, so the simulator stays deterministic. The dashboard's page must not import it.
 */
import { createHash } from 'node:crypto';
import { type Bytes, plainBytes } from '../bytes.js';

export interface Digest {
  update(bytes: Bytes): void;
  /** Must be the last call. */
  digest(): Bytes;
}

/** For member ids, cluster ids and the WebSocket handshake. It is not suitable for secrets. */
export const sha1 = (message: Bytes): Bytes => plainBytes(createHash('sha1').update(message).digest());

/** For data that arrives in pieces. */
export function sha256(): Digest {
  const hash = createHash('sha256');
  return { update: (bytes) => void hash.update(bytes), digest: () => plainBytes(hash.digest()) };
}
