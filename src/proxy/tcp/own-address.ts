/**
 * Recognizes addresses that lead back to the gateway itself. If it connected to one of them, each connection would open
 * the next, until no descriptor is left (CVE-2020-15114).
 *
 * etcd compares names when it starts. Here, addresses are compared whenever a connection is opened, because names can
 * get other addresses at any time, and because a gateway that listens on all addresses has many.
 */
import { type Ip, isIpv4, isLoopback, isUnspecified, isWildcard, parseIp } from '../../base/addresses/ip.js';
import { localAddresses } from '../../net/local-addresses.js';

export class OwnAddress {
  /** `host` is an IP address, or empty for all interfaces. */
  constructor(
    readonly host: string,
    readonly port: number,
  ) {}

  /** Whether a connection to this address would arrive at the gateway. */
  matches(address: string, port: number): boolean {
    // Compare the port first, which usually avoids listing the network interfaces.
    if (port !== this.port) return false;
    const target = parseIp(address === '' ? '0.0.0.0' : address);
    if (target === undefined) return false;
    if (isWildcard(this.host)) return isUnspecified(target) || isLoopback(target) || isLocalAddress(target);
    // A connection to the unspecified address goes to loopback.
    const reached = isUnspecified(target) ? parseIp(isIpv4(target) ? '127.0.0.1' : '::1') : target;
    return reached?.bits === parseIp(this.host)?.bits;
  }
}

function isLocalAddress({ bits }: Ip): boolean {
  return localAddresses().some((address) => parseIp(address)?.bits === bits);
}
