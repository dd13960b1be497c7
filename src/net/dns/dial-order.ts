/** Orders a host's addresses for dialing, using the rules of RFC 6724 that need no routing table. */
import { localAddresses } from '../local-addresses.js';

const isIpv6 = (address: string) => address.includes(':');
const isLoopback = (address: string) => address === '::1' || address.startsWith('127.');
const isLinkLocal = (address: string) => /^fe[89ab].:/.test(address);
const isGlobalIpv6 = (address: string) => /^[23]...:/.test(address);

/**
 * Orders the addresses of a dual-stack host, omitting a family that this machine lacks. Node allows only 250 ms for
 * each address but the last, so an unusable address must not follow a slow one.
 */
export function inDialOrder(addresses: readonly string[], listLocal = localAddresses): readonly string[] {
  if (addresses.every(isIpv6) || !addresses.some(isIpv6)) return addresses;
  const sources = listLocal();
  const canReach = (address: string) =>
    sources.some(
      (source) =>
        isIpv6(source) === isIpv6(address) &&
        isLoopback(source) === isLoopback(address) &&
        isLinkLocal(source) === isLinkLocal(address),
    );
  const rank = (address: string) =>
    address === '::1' || (isGlobalIpv6(address) && sources.some(isGlobalIpv6)) ? 0 : isIpv6(address) ? 2 : 1;
  const reachable = addresses.filter(canReach);
  return (reachable.length > 0 ? reachable : addresses).toSorted((a, b) => rank(a) - rank(b));
}
