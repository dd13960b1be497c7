/** SHA-256 by Node's crypto library, as a `Digest`. */

import { createHash } from 'node:crypto';
import { plainBytes } from '../base/bytes.js';
import type { Digest } from '../base/digest.js';

export function sha256(): Digest {
  const hash = createHash('sha256');
  return { update: (bytes) => void hash.update(bytes), digest: () => plainBytes(hash.digest()) };
}
