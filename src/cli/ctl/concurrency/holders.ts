/** `quoratectl locks` and `quoratectl services`: who holds each lock, and which instances each service has. */
import { type Bytes, text } from '../../../base/bytes.js';
import { visibleText } from '../../../base/visible-text.js';
import { type Holder, holdersIn, instanceOf, lockNameOf } from '../../../diagnosis/holders.js';
import { type KeyValue, leaseService } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { argumentBytes } from '../argument-bytes.js';
import { briefValue } from '../data/kubernetes.js';
import { jsonField } from '../data/pair-line.js';
import { badArguments, errorText } from '../failure.js';
import { hex16 } from '../fields.js';
import { groups } from '../groups.js';
import { printListing } from '../listing.js';
import { inSession, type Session } from '../session.js';
import { ViewApi } from '../view-api.js';
import { candidatePairs, inBatches } from './leased-pairs.js';

export const locksCommand: Command = {
  use: 'locks [prefix]',
  short: 'Lists the holders and waiters of locks and elections',
  long: `Lists the holders and waiters of all locks and elections, or of those whose name begins with the prefix.

The user and the address are those of the client that last renewed the lease. Only Quorate members know them, and tell only root.`,
  group: groups.concurrency,
  isOwn: true,
  flags: [],
  run: inSession(async (session) => {
    const found: { readonly name: string; readonly pair: KeyValue }[] = [];
    const isLock = (key: Bytes, lease: bigint) => lockNameOf(text(key), lease) !== undefined;
    for await (const pair of candidatePairs(session, prefixOf(session, 'locks'), isLock)) {
      const name = lockNameOf(visibleText(pair.key), pair.lease);
      if (name !== undefined) found.push({ name, pair });
    }
    found.sort((a, b) => byText(a.name, b.name) || a.pair.createRevision - b.pair.createRevision);
    const holders = await holdersOf(
      session,
      found.map(({ pair }) => hex16(pair.lease)),
    );
    const listed = await inBatches([...found.entries()], async ([i, { name, pair }]) => {
      const state = found[i - 1]?.name === name ? 'waits' : 'holds';
      const { TTL: ttl } = await session.call(leaseService.leaseTimeToLive, { ID: pair.lease });
      const lease = hex16(pair.lease);
      const holder = holders.get(lease);
      return {
        row: [
          name,
          state,
          briefValue(pair) || '-',
          holder?.user || '-',
          holder?.address || '-',
          lease,
          `${Math.max(0, ttl)}s`,
        ],
        json: {
          name,
          state,
          ...jsonField('value', pair.value),
          ...holder,
          lease,
          ttl,
          createRevision: pair.createRevision,
        },
      };
    });
    printListing(session, {
      heads: ['LOCK', 'STATE', 'VALUE', 'USER', 'ADDRESS', 'LEASE', 'TTL'],
      rows: listed.map(({ row }) => row),
      firstNumber: 6,
      json: { locks: listed.map(({ json }) => json) },
    });
    if (found.length === 0) session.output.err('No lock is held.\n');
  }),
};

export const servicesCommand: Command = {
  use: 'services [prefix]',
  short: 'Lists registered services and their instances',
  long: `Lists the instances that quorate/recipes or etcd's Go client have registered. An instance without a lease is found only with a prefix.`,
  group: groups.concurrency,
  isOwn: true,
  flags: [],
  run: inSession(async (session) => {
    const instances = [];
    for await (const pair of candidatePairs(session, prefixOf(session, 'services'), (key) => key.includes(0x2f))) {
      const instance = instanceOf(text(pair.key), text(pair.value));
      if (instance !== undefined)
        instances.push({ ...instance, lease: pair.lease === 0n ? undefined : hex16(pair.lease) });
    }
    instances.sort((a, b) => byText(a.service, b.service) || byText(a.address, b.address));
    printListing(session, {
      heads: ['SERVICE', 'ADDRESS', 'LEASE', 'METADATA'],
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

function prefixOf({ args }: Session, command: string): Bytes {
  if (args.length > 1) throw badArguments(`${command} takes at most one prefix`);
  return argumentBytes(args[0] ?? '');
}

/** Keeps a request below the limit on URLs. */
const idsPerRequest = 200;

async function holdersOf(session: Session, leases: readonly string[]): Promise<ReadonlyMap<string, Holder>> {
  const api = new ViewApi(session, 'users and addresses');
  const members = [];
  try {
    for (let at = 0; at < leases.length; at += idsPerRequest) {
      const answer = await api.ask('GET', `/quorate/lease-clients?ids=${leases.slice(at, at + idsPerRequest).join()}`);
      members.push(...Object(answer).members);
    }
  } catch (cause) {
    const why = errorText(cause);
    session.output.err(
      `Warning: ${why.includes('permission denied') ? 'only root can see users and addresses' : why}\n`,
    );
  }
  return holdersIn(members);
}
