/**
 * Name constraints: a CA limits the alternative names of all certificates below it. As in Go, subjects are not
 * constrained. Source: RFC 5280, section 4.2.1.10.
 */
import { isIP } from 'node:net';
import { quote } from '../../../base/text/go-text.js';
import { constructedTag, type DerReader } from './der.js';
import { addressText } from './hosts.js';
import { type GeneralNames, generalNames, hostOfUri, isDomain } from './names.js';

export interface NameConstraints {
  readonly permitted: GeneralNames;
  readonly excluded: GeneralNames;
  /** False if a constraint applies to an unsupported type of name. */
  readonly isSupported: boolean;
}

export function readNameConstraints(reader: DerReader): NameConstraints {
  const fields = reader.enter();
  const subtrees = (number: number) =>
    fields.has(constructedTag(number))
      ? fields.enter(constructedTag(number)).readAll((each) => each.enter().next())
      : [];
  const [first, second] = [subtrees(0), subtrees(1)];
  const [permitted, excluded, count] = [generalNames(first), generalNames(second), first.length + second.length];
  if (!reader.isEmpty || !fields.isEmpty || count === 0) throw reader.malformed();
  if (!areValidConstraints(permitted) || !areValidConstraints(excluded)) throw reader.malformed();
  return { permitted, excluded, isSupported: permitted.knownCount + excluded.knownCount === count };
}

function areValidConstraints({ domains, emails, uris, addresses }: GeneralNames): boolean {
  const isSuffix = (name: string) => name !== '.' && isDomain(name.replace(/^\./, ''));
  return (
    domains.every(isSuffix) &&
    emails.every((email) => (email.includes('@') ? mailboxOf(email) !== undefined : isSuffix(email))) &&
    uris.every((host) => isIP(host) === 0 && isSuffix(host)) &&
    addresses.every(isNetwork)
  );
}

/** Whether `network` is an IP address followed by a contiguous mask. */
function isNetwork(network: Buffer): boolean {
  if (network.length !== 8 && network.length !== 32) return false;
  const bits = [...network.subarray(network.length / 2)].map((byte) => byte.toString(2).padStart(8, '0'));
  return !bits.join('').includes('01');
}

/** Returns Go's text for the first name that breaks the constraints, or undefined. */
export function checkNameConstraints(
  names: GeneralNames,
  { permitted, excluded }: NameConstraints,
): string | undefined {
  if (permitted.knownCount + excluded.knownCount === 0) return undefined;
  const checkKind = <T>(kind: NameKind<T>) => {
    const [allowed, forbidden] = [kind.of(permitted), kind.of(excluded)];
    for (const name of kind.of(names)) {
      const label = `${kind.title} ${quote(kind.text(name))}`;
      if (!kind.isComparable(name)) return `${label} cannot be matched against constraints`;
      if (allowed.length > 0 && !allowed.some((each) => kind.matches(name, each, false)))
        return `${label} is not permitted by any constraint`;
      const found = forbidden.find((each) => kind.matches(name, each, true));
      if (found !== undefined) return `${label} is excluded by constraint ${quote(kind.text(found))}`;
    }
    return undefined;
  };
  return checkKind(address) ?? checkKind(domain) ?? checkKind(uri) ?? checkKind(email);
}

interface NameKind<T> {
  readonly title: string;
  of(names: GeneralNames): readonly T[];
  text(name: T): string;
  isComparable(name: T): boolean;
  matches(name: T, constraint: T, isExclusion: boolean): boolean;
}

const address: NameKind<Buffer> = {
  title: 'IP address',
  of: ({ addresses }) => addresses,
  text(bytes) {
    if (bytes.length === 4 || bytes.length === 16) return addressText(bytes);
    const mask = BigInt(`0x${bytes.toString('hex', bytes.length / 2)}`);
    return `${addressText(bytes.subarray(0, bytes.length / 2))}/${mask.toString(2).replaceAll('0', '').length}`;
  },
  isComparable: () => true,
  matches(name, network, isExclusion) {
    if (network.length !== name.length * 2) return false;
    const [base, mask] = [network.subarray(0, name.length), network.subarray(name.length)];
    if (!name.every((byte, at) => ((byte ^ base.readUInt8(at)) & mask.readUInt8(at)) === 0)) return false;
    // An IPv6 network does not permit an IPv4-mapped address.
    return isExclusion || isIP(addressText(name)) === isIP(addressText(base));
  },
};

const domain: NameKind<string> = {
  title: 'DNS name',
  of: ({ domains }) => domains,
  text: String,
  isComparable: isDomain,
  matches: isWithin,
};

const uri: NameKind<string> = {
  title: 'URI',
  of: ({ uris }) => uris,
  text: String,
  isComparable(name) {
    const host = bareHost(name);
    return host !== '' && isIP(host) === 0 && !host.startsWith('[') && isDomain(host);
  },
  matches: (name, constraint, isExclusion) => isWithin(bareHost(name), constraint, isExclusion),
};

const email: NameKind<string> = {
  title: 'email address',
  of: ({ emails }) => emails,
  text: String,
  isComparable: (name) => mailboxOf(name) !== undefined,
  matches(name, constraint, isExclusion) {
    const [actual, expected] = [mailboxOf(name), mailboxOf(constraint)];
    if (expected === undefined) return isWithin(actual?.domain ?? '', constraint, isExclusion);
    return actual?.local === expected.local && actual.domain === expected.domain;
  },
};

const bareHost = (name: string): string => (hostOfUri(name) ?? '').replace(/:\d*$/, '');

/** `example.com` covers itself and its subdomains, and `.example.com` only the subdomains. */
function isWithin(rawName: string, constraint: string, isExclusion: boolean): boolean {
  const [name, suffix] = [rawName.toLowerCase(), constraint.toLowerCase()];
  if (suffix === '' || name === suffix || name.endsWith(suffix.startsWith('.') ? suffix : `.${suffix}`)) return true;
  // A wildcard is excluded if it could match an excluded name.
  const parent = (each: string) => each.replace(/^[^.]*/, '');
  return isExclusion && name.startsWith('*') && parent(name) !== '' && parent(name) === parent(suffix);
}

const mailbox = /^(?:"((?:[ !#-[\]-~]|\\[ -~])*)"|((?:[\w!#$%&'*+/=?^`{|}~.-]|\\[ -~])+))@(.*)$/;

/** Parses an email address. Source: RFC 2821, section 4.1.2. */
function mailboxOf(text: string): { readonly local: string; readonly domain: string } | undefined {
  const [, quoted, unquoted, host] = mailbox.exec(text) ?? [];
  if (host === undefined || !isDomain(host)) return undefined;
  const local = (quoted ?? unquoted ?? '').replace(/\\(.)/g, '$1');
  if (unquoted !== undefined && local.split('.').includes('')) return undefined;
  return { local, domain: host.toLowerCase() };
}
