/** In which order the addresses of a host are dialled: the part of RFC 6724 that needs no routing table. */
import { networkInterfaces } from 'node:os';

const isIpv6 = (address: string) => address.includes(':');
const isLoopback = (address: string) => address === '::1' || address.startsWith('127.');
const isLinkLocal = (address: string) => /^fe[89ab].:/.test(address);
const isGlobalIpv6 = (address: string) => /^[23]...:/.test(address);

/**
 * `own` returns the addresses of this machine. A family that it lacks is left out, if the host has the other one. Node
 * gives up on each address but the last after 250 ms, so one that cannot work must not follow one that is far away.
 */
export function inDialOrder(addresses: readonly string[], own = ownAddresses): readonly string[] {
  if (addresses.every(isIpv6) || !addresses.some(isIpv6)) return addresses;
  const sources = own();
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

function ownAddresses(): readonly string[] {
  try {
    return Object.values(networkInterfaces()).flatMap((each = []) => each.map(({ address }) => address));
  } catch {
    // Some sandboxes forbid the question.
    return [];
  }
}
