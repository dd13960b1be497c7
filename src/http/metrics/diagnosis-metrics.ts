/** Metrics that say how a member is set up, so that a problem can be seen before it has an effect. */
import {
  certificateMetric,
  type Expirations,
  type Sample,
  type SamplesOf,
  vitalMetrics,
} from '../../diagnosis/vitals.js';
import type { Family } from './metrics-text.js';

export function diagnosisFamilies(certificates: Expirations, hasAutoCompaction: boolean): readonly Family[] {
  return [
    {
      name: certificateMetric,
      help: 'Time at which a certificate in use expires, in seconds since 1970.',
      type: 'gauge',
      samples: () => Object.entries(certificates).map(([use, expiresAt]): Sample => [{ use }, expiresAt]),
    },
    {
      name: vitalMetrics.autoCompaction,
      help: '1 if the member was started with --auto-compaction-retention, otherwise 0.',
      type: 'gauge',
      samples: () => [[{}, Number(hasAutoCompaction)]],
    },
  ];
}

/** Reads counters and gauges without printing them first. */
export function samplesAmong(families: readonly Family[]): SamplesOf {
  return (metric) => {
    const family = families.find(({ name }) => name === metric);
    return family === undefined || family.type === 'histogram' ? [] : [...family.samples()];
  };
}
