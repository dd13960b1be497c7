/** Looks up a port that is given by its service's name, as in `localhost:etcd-client`. Go's dialer does the same. */
import { readFileSync } from 'node:fs';

export function portNamed(name: string, services = readServices()): string | undefined {
  for (const line of `${services}\nhttp 80/tcp\nhttps 443/tcp`.toLowerCase().split('\n')) {
    const [service, port = '', ...aliases] = line.replace(/#.*/, '').trim().split(/\s+/);
    if (port.endsWith('/tcp') && [service, ...aliases].includes(name.toLowerCase())) return port.replace('/tcp', '');
  }
  return undefined;
}

function readServices(): string {
  try {
    return readFileSync('/etc/services', 'latin1');
  } catch {
    return '';
  }
}
