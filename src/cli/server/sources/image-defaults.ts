/**
 * The container image's defaults: store data in its volume, and accept clients from outside the container.
 *
 * They apply only to unset options. They cannot be in the image's `CMD`, which user arguments replace, or its `ENV`,
 * which would conflict with user flags.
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
  // Never open a plaintext port if the user has configured TLS.
  const { certFile, autoTls, advertiseClientUrls } = given.config;
  const wantsTls = certFile !== '' || autoTls || advertiseClientUrls.some((url) => url.startsWith('https:'));
  const scheme = wantsTls ? 'https' : 'http';
  given.set('listenClientUrls', [`${scheme}://0.0.0.0:2379`], origin);
  if (!given.has('advertiseClientUrls')) given.set('advertiseClientUrls', [`${scheme}://localhost:2379`], origin);
}
