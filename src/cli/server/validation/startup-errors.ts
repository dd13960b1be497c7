/**
 * Configuration errors that etcd detects only during startup, and logs as "discovery failed". They need no I/O to find,
 * so `--check-config` reports them too.
 */

import { addressOfUrl, printAddress } from '../../../net/address.js';
import { checkCipherSuites } from '../../../net/tls/cipher-suites.js';
import type { Config } from '../options.js';
import { autoCompactionOf } from '../settings/auto-compaction.js';

export function startupErrors(config: Config): readonly string[] {
  const compaction = autoCompactionOf(config);
  const errors = [
    checkCipherSuites(config.cipherSuites),
    checkAddressClash(config),
    compaction.ok ? undefined : compaction.why,
  ];
  return errors.filter((error) => error !== undefined);
}

function checkAddressClash({ listenClientUrls, listenClientHttpUrls }: Config): string | undefined {
  const addresses = listenClientUrls.map(addressOf);
  const shared = listenClientHttpUrls.find((url) => addresses.includes(addressOf(url)));
  if (shared === undefined) return undefined;
  return `cannot bind both --listen-client-urls and --listen-client-http-urls on the same url ${shared}`;
}

const addressOf = (url: string): string => printAddress(addressOfUrl(url));
