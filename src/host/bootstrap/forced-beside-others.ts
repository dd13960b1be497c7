/**
 * Refuses `--force-new-cluster` while other members of the cluster run. The forced member tells them that they have been
 * removed, so they would stop, and with them a cluster that may have worked. A Go etcd does not look.
 */
import { Unservable } from '../../base/unservable.js';
import type { Storage } from '../../disk/storage.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';
import { clusterSeenBy, neighboursOf } from './start-checks.js';

export async function refuseBesideOthers(storage: Storage, dialing: SecureDialing): Promise<void> {
  const others = neighboursOf(storage);
  const seen = await Promise.all(others.map((member) => clusterSeenBy(member, dialing)));
  const running = others.filter((_, i) => seen[i]?.id === storage.identity.clusterId);
  const names = running.map(({ name, peerUrls }) => `${name} (${peerUrls.join(', ')})`);
  if (names.length === 0) return;
  throw new Unservable(
    `--force-new-cluster would remove members that still run: ${names.join(', ')}`,
    'start without the flag if more than half of the members run; otherwise, stop those first, and never start them on their old data again',
  );
}
