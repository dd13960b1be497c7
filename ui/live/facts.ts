/** The current health verdict, shared by all pages. */
import { computed } from '@preact/signals';
import { cluster, leader } from '../api/cluster';
import { lacksQuorum } from './findings/quorum';
import { lastOf, newestSecond } from './time-series';
import { type Assessment, verdictOf } from './verdict';

let ledAtMs = Date.now();

export const verdict = computed<Assessment | undefined>(() => {
  if (cluster.value === undefined || newestSecond.value === 0) return undefined;
  if (leader.value !== undefined) ledAtMs = Date.now();
  return verdictOf({
    cluster: cluster.value,
    leader: leader.value,
    latency: latencyNow(),
    leaderlessSeconds: (Date.now() - ledAtMs) / 1000,
  });
});

export const hasQuorum = computed(
  () => cluster.value === undefined || !lacksQuorum({ cluster: cluster.value, leader: leader.value }),
);

function latencyNow() {
  const id = leader.value?.id;
  if (id === undefined) return undefined;
  const [p50, p99] = [lastOf(id, 'commitP50'), lastOf(id, 'commitP99')];
  return p50 && p99 && { p50: p50.value, p99: p99.value, ageSeconds: p50.ageSeconds };
}
