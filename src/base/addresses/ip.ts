/**
 * IP addresses, parsed, compared and printed as in Go.
 *
 * One address has many spellings: `::1` is also `0:0:0:0:0:0:0:1`, and `10.0.0.1` is also `::ffff:a00:1`, which is how
 * a socket that accepts both families sees it. Unlike in browsers and in C, `127.1` and `010.0.0.1` are not addresses.
 */

export interface Ip {
  /** All 128 bits. An IPv4 address is held in its mapped form. */
  readonly bits: bigint;
  /** The interface in `fe80::1%eth0`, or empty. */
  readonly zone: string;
}

const ipv4MappedPrefix = 0xffffn << 32n;

export function parseIp(text: string): Ip | undefined {
  const ipv4 = ipv4Bits(text);
  if (ipv4 !== undefined) return { bits: ipv4MappedPrefix | ipv4, zone: '' };
  const [, address = '', zone = ''] = /^([^%]*)(?:%(.+))?$/s.exec(text) ?? [];
  const bits = ipv6Bits(address);
  return bits === undefined ? undefined : { bits, zone };
}

function ipv4Bits(text: string): bigint | undefined {
  if (!/^(?:(?:0|[1-9]\d{0,2})\.){3}(?:0|[1-9]\d{0,2})$/.test(text)) return undefined;
  const parts = text.split('.').map(BigInt);
  return parts.some((part) => part > 255n) ? undefined : parts.reduce((bits, part) => (bits << 8n) | part);
}

function ipv6Bits(text: string): bigint | undefined {
  const lastAt = text.lastIndexOf(':') + 1;
  const ipv4 = ipv4Bits(text.slice(lastAt));
  const halves = (ipv4 === undefined ? text : `${text.slice(0, lastAt)}0:0`).split('::');
  const [head = [], tail = []] = halves.map((half) => (half === '' ? [] : half.split(':')));
  const omitted = 8 - head.length - tail.length;
  if (halves.length === 1 ? omitted !== 0 : halves.length > 2 || omitted < 1) return undefined;
  const groups = [...head, ...Array<string>(omitted).fill('0'), ...tail];
  if (!groups.every((group) => /^[0-9a-f]{1,4}$/i.test(group))) return undefined;
  return BigInt(`0x${groups.map((group) => group.padStart(4, '0')).join('')}`) | (ipv4 ?? 0n);
}

export const isIpv4 = ({ bits }: Ip): boolean => bits >> 32n === 0xffffn;

/** The 4 or 16 bytes of an address. */
export function ipBytes(ip: Ip): number[] {
  const length = isIpv4(ip) ? 4 : 16;
  return Array.from({ length }, (_, i) => Number((ip.bits >> BigInt(8 * (length - 1 - i))) & 0xffn));
}

/** The shortest form, in lower case (RFC 5952). A mapped address is printed as IPv4. */
export function printIp(ip: Ip): string {
  if (isIpv4(ip)) return ipBytes(ip).join('.');
  const groups = Array.from({ length: 8 }, (_, i) => ((ip.bits >> BigInt(112 - 16 * i)) & 0xffffn).toString(16));
  const long = `:${groups.join(':')}:`;
  const zeros = (long.match(/:(?:0:){2,}/g) ?? []).reduce((most, run) => (run.length > most.length ? run : most), '');
  const short = (zeros === '' ? long : long.replace(zeros, '::')).replace(/^:(?!:)|(?<!:):$/g, '');
  return ip.zone === '' ? short : `${short}%${ip.zone}`;
}

/** Returns an address in the form that Go prints, so that equal addresses compare equal. Host names are unchanged. */
export function canonicalHost(host: string): string {
  const ip = host.includes(':') ? parseIp(host) : undefined;
  return ip === undefined ? host : printIp(ip);
}

export const isLoopback = ({ bits }: Ip): boolean => bits === 1n || bits >> 24n === 0xffff7fn;
export const isUnspecified = ({ bits }: Ip): boolean => bits === 0n || bits === ipv4MappedPrefix;

/** Whether a listener on this host takes connections to all addresses: `0.0.0.0`, `::`, or no host at all. */
export function isWildcard(host: string): boolean {
  const ip = parseIp(host);
  return ip === undefined ? host === '' : isUnspecified(ip);
}

export interface Subnet {
  readonly base: Ip;
  /** How many of the last bits may differ from those of `base`. */
  readonly hostBits: bigint;
}

/** Reads `10.0.0.0/8` or `fd00::/8`. */
export function parseSubnet(text: string): Subnet | undefined {
  const [, address = '', prefix = ''] = /^([^/%]+)\/(\d+)$/.exec(text) ?? [];
  const base = parseIp(address);
  const hostBits = (address.includes(':') ? 128n : 32n) - BigInt(prefix);
  return base === undefined || hostBits < 0n ? undefined : { base, hostBits };
}

/** Whether `ip` is in the subnet. The families must match: even `::/0` contains no IPv4 address. */
export function subnetContains({ base, hostBits }: Subnet, ip: Ip): boolean {
  return (isIpv4(base) && hostBits <= 32n) === isIpv4(ip) && base.bits >> hostBits === ip.bits >> hostBits;
}

/** `10.0.0.1:2379` or `[::1]:2379` */
export const joinHostPort = (host: string, port: number | string): string =>
  host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
