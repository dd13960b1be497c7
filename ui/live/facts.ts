/** The current health verdict, shared by all pages. */
import { computed } from '@preact/signals';
import { startup } from '../api/api';
import { cluster, connectionLoss, isPaused, isRemoved, leader } from '../api/cluster';
import { t } from '../app/texts';
import { lacksQuorum } from './findings/quorum';
import { lastOf, newestSecond } from './time-series';
import { type Assessment, verdictOf } from './verdict';

let ledAtMs = Date.now();

/** Undefined unless the metrics are current. */
export const verdict = computed<Assessment | undefined>(() => {
  if (cluster.value === undefined || newestSecond.value === 0 || connectionLoss.value !== undefined) return undefined;
  if (isPaused.value) return undefined;
  if (leader.value !== undefined) ledAtMs = Date.now();
  return verdictOf({
    cluster: cluster.value,
    leader: leader.value,
    latency: latencyNow(),
    leaderlessSeconds: (Date.now() - ledAtMs) / 1000,
  });
});

/** The state in a word or two, for the sidebar and the title of the tab. */
export const status = computed(() => {
  if (connectionLoss.value === undefined) return verdict.value;
  if (isRemoved.value) return { short: t('member removed'), severity: 'warn' };
  return startup.value === undefined
    ? { short: t('not responding'), severity: 'bad' }
    : { short: t('starting'), severity: 'warn' };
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
