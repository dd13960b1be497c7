/** Finds the IPv4 address of the default route's interface. Undefined on systems other than Linux. */
import { readFileSync } from 'node:fs';
import { localAddresses } from './local-addresses.js';

const upAndGateway = 0x3;

export function defaultHost(): string | undefined {
  const device = defaultRouteDevice();
  return device === undefined ? undefined : localAddresses(device).find((address) => !address.includes(':'));
}

function defaultRouteDevice(): string | undefined {
  let table: string;
  try {
    table = readFileSync('/proc/net/route', 'utf8');
  } catch {
    return undefined;
  }
  for (const line of table.split('\n').slice(1)) {
    const [device, destination, , flags] = line.split('\t');
    const isUp = (Number.parseInt(flags ?? '0', 16) & upAndGateway) === upAndGateway;
    if (destination === '00000000' && isUp) return device;
  }
  return undefined;
}
