/** Notices TLS flags that an `http://` endpoint overrides. etcd's tools connect without TLS then, and say nothing. */
import { withoutCredentials } from '../base/text/redact.js';

/** Returns a warning if any of `endpoints` ignores `flags`, the TLS flags that are set. */
export function unusedTlsWarning(endpoints: readonly string[], flags: readonly string[]): string | undefined {
  const plaintext = endpoints.find((url) => /^\s*"?http:/i.test(url));
  if (plaintext === undefined || flags.length === 0) return undefined;
  const names = flags.map((flag) => `--${flag}`).join(', ');
  return `${withoutCredentials(plaintext.trim())} is not encrypted, despite ${names}: use https:// for TLS`;
}
