/** Metrics without labels, as tables: each row says which field of a group of counters holds the value. */
import { Histogram } from '../../base/histogram.js';
import type { Family } from './metrics-text.js';

/** Name, type, field and help text. */
export type Rows<Area> = readonly (readonly [string, 'counter' | 'gauge' | 'histogram', keyof Area, string])[];

export function areaFamilies<Area>(area: Area, rows: Rows<Area>): readonly Family[] {
  return rows.map(([name, type, field, help]): Family => {
    const value = area[field];
    if (type !== 'histogram') return { name, help, type, samples: () => [[{}, Number(area[field])]] };
    return { name, help, type, samples: () => (value instanceof Histogram ? [[{}, value]] : []) };
  });
}
