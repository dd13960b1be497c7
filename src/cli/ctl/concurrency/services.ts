/** `quoratectl services`: which instances each service has. */
import { text } from '../../../base/bytes.js';
import { parseInstance } from '../../../diagnosis/holders.js';
import type { Command } from '../../command-tree.js';
import { hex16 } from '../fields.js';
import { groups } from '../groups.js';
import { printListing } from '../listing.js';
import { inSession } from '../session.js';
import { candidatePairs, prefixOf } from './leased-pairs.js';

/** Larger leases usually hold data such as Kubernetes events, so only their keys that end in a port are read. */
const keysMax = 500;
const mayBeInstance = (key: Uint8Array, _lease: bigint, keysOfLease: number): boolean =>
  keysOfLease > keysMax ? /\/.*:\d+$/s.test(text(key)) : key.includes(0x2f);

export const servicesCommand: Command = {
  use: 'services [prefix]',
  short: 'Lists registered services and their instances',
  long: `Lists the instances that quorate/recipes or etcd's Go client have registered. An instance without a lease is found only with a prefix.`,
  group: groups.concurrency,
  isExtension: true,
  flags: [],
  run: inSession(async (session) => {
    const instances = [];
    for await (const pair of candidatePairs(session, prefixOf(session, 'services'), mayBeInstance)) {
      const instance = parseInstance(text(pair.key), text(pair.value));
      if (instance !== undefined)
        instances.push({ ...instance, lease: pair.lease === 0n ? undefined : hex16(pair.lease) });
    }
    instances.sort((a, b) => byText(a.service, b.service) || byText(a.address, b.address));
    printListing(session, {
      headers: ['SERVICE', 'ADDRESS', 'LEASE', 'METADATA'],
      rows: instances.map(({ service, address, lease = '-', metadata }) => [
        service,
        address,
        lease,
        metadata === null ? '-' : JSON.stringify(metadata),
      ]),
      json: { instances },
    });
    if (instances.length === 0) session.output.err('No service is registered.\n');
  }),
};

const byText = (a: string, b: string): number => Number(a > b) - Number(a < b);
