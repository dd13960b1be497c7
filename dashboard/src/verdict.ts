/**
 * What an operator must know first: one sentence, one number, what to do. Worked out from the cluster as it answers now.
 * The first trouble that applies is the verdict; the order is that of their cost to clients.
 */

import { duration, ms } from './figures';
import { nameOf, quorumOf, votersAmong } from './membership';
import { t } from './texts';
import { corrupt, parted } from './troubles/data';
import { cutOff, noLeader, noQuorum, silentMember } from './troubles/quorum';
import { filling, nearlyFull, noSpace } from './troubles/space';
import { lagging, slowDisk } from './troubles/speed';
import type { Facts, Trouble, Verdict } from './troubles/trouble';

const troubles: readonly Trouble[] = [
  corrupt,
  parted,
  cutOff,
  noQuorum,
  noLeader,
  noSpace,
  silentMember,
  slowDisk,
  lagging,
  nearlyFull,
  filling,
];

export function verdictOf(facts: Facts): Verdict {
  for (const trouble of troubles) {
    const found = trouble(facts);
    if (found !== undefined) return found;
  }
  return healthy(facts);
}

function healthy({ cluster, leader, latency }: Facts): Verdict {
  const count = votersAmong(cluster.members).length;
  const spare = count - quorumOf(count);
  return {
    mood: 'ok',
    short: t('healthy'),
    title: t('Healthy. {name} leads.', { name: leader === undefined ? '' : nameOf(leader) }),
    text: leader?.view === null ? t('All members answer.') : spareText(count, spare),
    one: [
      t('Leader latency'),
      ms(latency?.p50 ?? null),
      latency === undefined ? '' : 'ms',
      leader?.view === null
        ? t('{name} runs etcd, which does not tell', { name: nameOf(leader) })
        : latency === undefined
          ? t('nothing was written in the last 10 min')
          : latency.ageSeconds > 2
            ? t('the last write, {ago} ago', { ago: duration(latency.ageSeconds) })
            : t('99 of 100 writes within {ms} ms', { ms: ms(latency.p99) }),
    ],
  };
}

function spareText(count: number, spare: number): string {
  if (count === 1) return t('It is the only member. While it is down, nothing can be read or written.');
  if (spare === 0) return t('Both members have every write. If one fails, writes stop.');
  if (spare === 1)
    return t('All {n} members have every write. Any one of them may fail, and nothing stops.', { n: count });
  return t('All {n} members have every write. Any {spare} of them may fail, and nothing stops.', { n: count, spare });
}
