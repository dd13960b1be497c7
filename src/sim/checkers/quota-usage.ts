/** Gives simulated members quotas that only warn, and compares what they count with the model. */
import type { LeaseId } from '../../base/ids.js';
import type { Quotas } from '../../quotas/quotas.js';
import { noLimits, type Rule } from '../../quotas/rules.js';
import { keyText } from '../../server/fixtures/key-text.js';
import type { Fact } from '../../server/fixtures/naive-store.js';
import type { MemberServices, QuotaOptions } from '../../server/services.js';
import { assertEq } from './checker.js';
import { storedValueOf } from './stored-history.js';

export const hasQuotas = (seed: number): boolean => seed % 2 === 0;

const limits = {
  ...noLimits,
  liveBytes: 1000,
  keys: 3,
  bytesPerSecond: 1000,
  warnOnly: true,
  exemptUpdates: [],
};
const parents = ['/', '/registry/', '/registry/pods/', 'users/', 'blobs/', 'long/', '/städte/'];
const rules = ['', 'a', 'd', ...parents].map(
  (name, at): Rule => ({ ...limits, number: at + 1, subject: parents.includes(name) ? 'eachChildOf' : 'prefix', name }),
);
rules.push({ ...limits, ...noLimits, number: rules.length + 1, subject: 'eachUser', name: '', leases: 2, watches: 2 });

export const simulatedQuotas: QuotaOptions = {
  source: { rules, fault: undefined },
  sizes: { childrenMax: 20, stepsPerSlice: 1 },
};

/** `live` has the model's keys at the member's revision. */
export function checkQuotaUsage(quotas: Quotas, live: readonly Fact[]): void {
  const sizes = live.map((change) => ({ key: change.key, bytes: storedValueOf(change).length }));
  for (const tenant of quotas.prefixTenants) {
    const prefix = keyText(tenant.name);
    const own = sizes.filter(({ key }) => key.startsWith(prefix));
    const bytes = own.reduce((sum, each) => sum + each.bytes, 0);
    assertEq(`the usage of the prefix "${prefix}"`, `${tenant.keys} ${tenant.liveBytes}`, `${own.length} ${bytes}`);
  }
}

/** Checks the lease and watch counts of `app`, the user of all simulated clients. Ended leases must not count. */
export function checkUserCounts(
  { quotas, userLimits, meter, watch }: MemberServices,
  liveLeases: Iterable<bigint>,
): void {
  if (quotas === undefined) return;
  const user = quotas.user('app', false);
  const own = [...liveLeases].filter((id) => userLimits?.owners.ownerOf(id as LeaseId) === user);
  const usage = meter.clients.of('cert:app');
  const emptyStreams = watch.streams.filter(
    ({ sink, watchers }) => sink.usage === usage && [...watchers.values()].every(({ state }) => state === 'compacted'),
  );
  assertEq(
    'the leases and watches of the user',
    `${user.leases} ${user.watches}`,
    `${own.length} ${usage.watchers + emptyStreams.length}`,
  );
}
