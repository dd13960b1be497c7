/**
 * The metrics of `--quotas-file`. They name a rule by its number and never name a tenant, because anyone may read the
 * metrics, and because the number of tenants has no limit.
 */
import { type Sample, tenantShareMetric, vitalMetrics } from '../../diagnosis/vitals.js';
import type { Quotas } from '../../quotas/quotas.js';
import type { Family } from './metrics-text.js';

export function quotaFamilies(
  quotas: Pick<
    Quotas,
    | 'rules'
    | 'checksum'
    | 'source'
    | 'isCounting'
    | 'peakUsages'
    | 'violations'
    | 'lacksUsers'
    | 'bytesPerSecondMax'
    | 'unratedRule'
    | 'historySeconds'
  >,
): readonly Family[] {
  return [
    {
      name: vitalMetrics.quotasChecksum,
      help: 'Checksum of the rules of --quotas-file that are in force. It is missing while there are none.',
      type: 'gauge',
      samples: () => (quotas.rules.length === 0 ? [] : [[{}, quotas.checksum]]),
    },
    {
      name: vitalMetrics.quotasUnusable,
      help: '1 if --quotas-file cannot be read or is invalid, otherwise 0.',
      type: 'gauge',
      samples: () => [[{}, Number(quotas.source.fault !== undefined)]],
    },
    {
      name: 'quorate_tenant_counting',
      help: '1 while the keys of some tenant are being counted, otherwise 0. Its limits on size apply afterwards.',
      type: 'gauge',
      samples: () => [[{}, Number(quotas.isCounting)]],
    },
    {
      name: vitalMetrics.quotasLackUsers,
      help: '1 if there are rules for users, but clients have no user.',
      type: 'gauge',
      samples: () => [[{}, Number(quotas.lacksUsers)]],
    },
    {
      name: vitalMetrics.tenantBytesPerSecond,
      help: 'How fast history can grow under the highest bytesPerSecond in force; 0 for none.',
      type: 'gauge',
      samples: () => [[{}, quotas.bytesPerSecondMax]],
    },
    {
      name: vitalMetrics.unratedRule,
      help: 'The number of a rule that leaves a prefix without bytesPerSecond; 0 for none.',
      type: 'gauge',
      samples: () => [[{}, quotas.unratedRule]],
    },
    {
      name: vitalMetrics.historySeconds,
      help: 'How long history stays until it is compacted. It is infinite in the revision mode.',
      type: 'gauge',
      samples: () => [[{}, quotas.historySeconds]],
    },
    {
      name: tenantShareMetric,
      help: 'The share of a limit that the fullest tenant of a rule uses. Rules are numbered from 1.',
      type: 'gauge',
      samples: () =>
        [...quotas.peakUsages()].map(([{ number }, limit, share]): Sample => [{ limit, rule: `${number}` }, share]),
    },
    {
      name: 'quorate_tenant_exceeded_total',
      help: 'Requests that a rule has refused, or has warned of, since the rules last changed.',
      type: 'counter',
      samples: () =>
        quotas.rules.map((rule): Sample => [{ rule: `${rule.number}` }, quotas.violations.get(rule)?.count ?? 0]),
    },
  ];
}
