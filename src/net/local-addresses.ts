/** The addresses of this machine's network interfaces. */
import { networkInterfaces } from 'node:os';

/**
 * Lists the addresses of `device`, or of all interfaces. The list is empty where a sandbox forbids netlink sockets, as
 * systemd's `RestrictAddressFamilies` can.
 */
export function localAddresses(device?: string): readonly string[] {
  try {
    return Object.entries(networkInterfaces())
      .filter(([name]) => device === undefined || name === device)
      .flatMap(([, addresses = []]) => addresses.map(({ address }) => address));
  } catch {
    return [];
  }
}
