/** Writers that send large transactions back to back, and watchers of their keys. */
import { utf8 } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import { op } from '../clients/random-client.js';
import { WatchClient } from '../clients/watch-client.js';
import type { SimCluster } from '../runs/cluster.js';

const keysMax = 40;

export function startBulkLoad(cluster: SimCluster): void {
  const { clients, checker, schedule } = cluster;
  const random = cluster.random.fork();
  const keys = Array.from({ length: keysMax }, (_, at) => utf8(`w/${at}`));
  const write = () => {
    if (cluster.healing) return;
    // Write through the slowest member, so that it throttles the writers and can catch up.
    const [host] = cluster.serving.toSorted((a, b) => a.assembled.member.applied - b.assembled.member.applied);
    if (host === undefined) return schedule.after(100, write);
    const value = utf8(`v${clients.exchange.number + 1}`);
    const success = randomSubset(keys, random).map((key) => op('requestPut', { key, value }));
    clients.kv.txn({ success }, { host, ended: () => schedule.after(1, write) });
  };
  for (let writers = 2 + random.below(2); writers > 0; writers--) write();
  for (let watchers = 2 + random.below(3); watchers > 0; watchers--) {
    const watched = { key: `w/${random.below(2)}`, end: random.oneIn(4) ? undefined : '' };
    clients.watches.add(new WatchClient(checker, { ...watched, prevKv: !random.oneIn(3) }, 0));
  }
}

const randomSubset = <T>(all: T[], random: Random): T[] => random.shuffle(all).slice(random.below(all.length / 2));
