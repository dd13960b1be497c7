/**
 * Refuses to start a member on a backup from which the others began, too, if it has run with them since. It would have
 * forgotten what it acknowledged, and could elect a leader that lacks it: acknowledged writes would be lost.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { idToHex } from '../../base/ids.js';
import { Unservable } from '../../base/unservable.js';
import type { Member } from '../../cluster/member.js';
import type { Storage } from '../../disk/storage.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';
import { clusterSeenBy, neighboursOf } from './start-checks.js';

/** The others may be starting, too. If all were restored, they wait for each other, so this must be short. */
const waitMs = 3000;
const pauseMs = 200;

export async function refuseSecondRestore(storage: Storage, dialing: SecureDialing): Promise<void> {
  const { clusterId, memberId } = storage.identity;
  const until = performance.now() + waitMs;
  const hasRunWith = async (other: Member): Promise<boolean> => {
    for (;;) {
      const cluster = await clusterSeenBy(other, dialing);
      if (cluster !== undefined) {
        const own = cluster.members.find(({ id }) => id === memberId);
        // A member tells the others its client URLs as soon as it runs.
        return cluster.id === clusterId && own !== undefined && own.clientUrls.length > 0;
      }
      if (performance.now() > until) return false;
      await sleep(pauseMs);
    }
  };
  const answers = await Promise.all(neighboursOf(storage).map(hasRunWith));
  if (!answers.includes(true)) return;
  const id = idToHex(memberId);
  throw new Unservable(
    `member ${id} has run in this cluster since the backup was restored, and would have forgotten what it acknowledged`,
    `on another member: quoratectl member remove ${id}, then quoratectl member add; start this one on an empty directory with --initial-cluster-state=existing`,
  );
}
