/** Whether a certificate is valid for a host, as Go decides it. The common name never counts as a host. */
import { canonicalHost, parseIp } from '../../../base/addresses/ip.js';
import type { Certificate } from './parse.js';

/** Prints an address of 4 or 16 bytes in its shortest form. */
export function addressText(bytes: Buffer): string {
  if (bytes.length === 4) return bytes.join('.');
  return canonicalHost(bytes.toString('hex').replace(/.{4}(?!$)/g, '$&:'));
}

/** Returns Go's error, or undefined if the certificate is valid for the name or address. */
export function checkHostname({ alternativeNames, subject }: Certificate, host: string): string | undefined {
  const address = host.replace(/^\[(.+)\]$/, '$1').replace(/%.*/, '');
  if (parseIp(address) !== undefined) {
    const valid = alternativeNames?.addresses.map(addressText) ?? [];
    if (valid.includes(canonicalHost(address))) return undefined;
    if (valid.length > 0) return mismatchText(valid, 'IP SANs', address);
    return `x509: cannot validate certificate for ${address} because it doesn't contain any IP SANs`;
  }
  const valid = alternativeNames?.domains ?? [];
  if (valid.some((pattern) => matches(pattern, host))) return undefined;
  if (valid.length > 0) return mismatchText(valid, 'names', host);
  return alternativeNames === undefined && matches(subject.commonName, host)
    ? 'x509: certificate relies on legacy Common Name field, use SANs instead'
    : `x509: certificate is not valid for any names, but wanted to match ${host}`;
}

function mismatchText(valid: readonly string[], kind: string, host: string): string {
  if (valid.length >= 100) return `x509: certificate is valid for ${valid.length} ${kind}, but none matched ${host}`;
  // Sanitize the names, because they are untrusted and may be printed to a terminal.
  return `x509: certificate is valid for ${valid.join(', ').replace(/[^ -~]/g, '?')}, not ${host}`;
}

const lowerCase = (text: string): string => text.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
const isHostName = (name: string): boolean => name.split('.').every((label) => /^\w[\w-]*$/.test(label));

/** Matches a host against a pattern. A wildcard covers only the first label. Invalid host names must match exactly. */
function matches(rawPattern: string, host: string): boolean {
  const [pattern, target] = [lowerCase(rawPattern), lowerCase(host)];
  const name = target.replace(/\.$/, '');
  if (!isHostName(name) || !isHostName(pattern.replace(/^\*\./, '')))
    return pattern === target && pattern !== '' && pattern !== '.';
  return pattern === name || pattern === name.replace(/^[^.]+/, '*');
}
