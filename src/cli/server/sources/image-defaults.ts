/**
 * The defaults of the container image: data in its volume, and clients from outside of the container.
 *
 * They apply only where no flag, variable or file sets the option. As arguments or variables of the image, they would
 * be dropped by the user's arguments, or conflict with them.
 */
import type { GivenOptions } from './given-options.js';

export interface ImageDefaults {
  /** Undefined keeps etcd's default. */
  readonly dataDir: string | undefined;
}

const origin = 'the image';

export function addImageDefaults(given: GivenOptions, { dataDir }: ImageDefaults): void {
  if (dataDir !== undefined && given.config.dataDir === '') given.set('dataDir', dataDir, origin);
  if (given.has('listenClientUrls')) return;
  // Whoever sets up TLS must not get an open port without it.
  const { certFile, autoTls, advertiseClientUrls } = given.config;
  const wantsTls = certFile !== '' || autoTls || advertiseClientUrls.some((url) => url.startsWith('https:'));
  const scheme = wantsTls ? 'https' : 'http';
  given.set('listenClientUrls', [`${scheme}://0.0.0.0:2379`], origin);
  if (!given.has('advertiseClientUrls')) given.set('advertiseClientUrls', [`${scheme}://localhost:2379`], origin);
}
