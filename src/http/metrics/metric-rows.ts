/** Metrics without labels, as tables: each row says which field of a group of counters holds the value. */
import { Histogram } from '../../base/metrics/histogram.js';
import type { Family } from './metrics-text.js';

/** Name, type, field and help text. */
export type Rows<Group> = readonly (readonly [string, 'counter' | 'gauge' | 'histogram', keyof Group, string])[];

export function rowFamilies<Group>(group: Group, rows: Rows<Group>): readonly Family[] {
  return rows.map(([name, type, field, help]): Family => {
    const value = group[field];
    if (type !== 'histogram') return { name, help, type, samples: () => [[{}, Number(group[field])]] };
    return { name, help, type, samples: () => (value instanceof Histogram ? [[{}, value]] : []) };
  });
}
