/** A certificate's subject alternative names. As in Go, the common name never counts as a host. */
import type { X509Certificate } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { canonicalHost } from '../../base/addresses/ip.js';
import { errorText } from '../../base/error-text.js';
import { quote } from '../../base/text/go-text.js';
import { resolver } from '../dns/resolver.js';
import { type ReverseResolver, reverseResolver } from '../dns/reverse-resolver.js';

export interface CertificateHosts {
  readonly addresses: readonly string[];
  readonly names: readonly string[];
}

type Lookups = Pick<ReverseResolver, 'addressesOf' | 'namesOf'>;

const sharedLookups: Lookups = {
  addressesOf: (host, signal) => resolver().addressesOf(host, signal),
  namesOf: (address, signal) => reverseResolver().namesOf(address, signal),
};

/** Matches the subject alternative names. Node quotes a value with a comma, so that it parses as one name. */
const alternativeNames = /(?:^|, )([^:,"]+):("(?:[^"\\]|\\.)*"|[^,]*)/g;

export function hostsOf({ subjectAltName = '' }: Pick<X509Certificate, 'subjectAltName'>): CertificateHosts {
  const [addresses, names]: [string[], string[]] = [[], []];
  for (const [, kind, value = ''] of subjectAltName.matchAll(alternativeNames)) {
    if (kind === 'DNS') names.push(value.startsWith('"') ? JSON.parse(value) : value);
    else if (kind === 'IP Address') addresses.push(canonicalHost(value));
  }
  return { addresses, names };
}

/**
 * Checks that `remoteAddress` belongs to the certificate's owner, and resolves to an error or undefined. The address
 * must match an IP SAN, or a DNS SAN by forward or reverse lookup. A certificate without either passes.
 */
export async function checkRemoteAddress(
  certificate: Pick<X509Certificate, 'subjectAltName'>,
  remoteAddress: string,
  dns: Lookups = sharedLookups,
): Promise<string | undefined> {
  const { addresses, names } = hostsOf(certificate);
  const address = canonicalHost(remoteAddress);
  if (addresses.includes(address)) return undefined;
  if (names.length === 0)
    return addresses.length === 0
      ? undefined
      : `x509: certificate is valid for ${addresses.join(', ')}, not ${address}`;
  // Run the lookups in parallel and take the first match, so that a slow one does not delay the others.
  const abort = new AbortController();
  setMaxListeners(0, abort.signal);
  const lookups = [
    dns.namesOf(address, abort.signal).then((all) => all.some((name) => names.some((valid) => matchName(valid, name)))),
    ...names
      .filter((name) => !name.startsWith('*.'))
      .map((name) => dns.addressesOf(name, abort.signal).then((all) => all.includes(address))),
  ];
  try {
    await Promise.any(lookups.map(async (matches) => (await matches) || Promise.reject(undefined)));
    return undefined;
  } catch (cause) {
    const last = cause instanceof AggregateError ? cause.errors.findLast((error) => error !== undefined) : cause;
    const detail = last === undefined ? '' : ` (${errorText(last)})`;
    return `tls: ${quote(address)} does not match any of DNSNames [${names.map(quote).join(' ')}]${detail}`;
  } finally {
    abort.abort();
  }
}

const matchName = (pattern: string, name: string): boolean =>
  pattern.startsWith('*.') ? name.endsWith(pattern.slice(1)) : name === pattern;
