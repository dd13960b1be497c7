/**
 * Prometheus' text format 0.0.4, and OpenMetrics 1.0. Numbers are printed as Go prints them.
 *
 * The package prom-client is not used, because it counts in maps of label objects. That takes about 300 ns per count,
 * and a plain number takes 1 ns. All that remains is printing, which is this file.
 */
import type { Histogram } from '../../base/metrics/histogram.js';

export type Labels = Readonly<Record<string, string>>;
export type Sample = readonly [labels: Labels, value: number];
export type Family = {
  readonly name: string;
  readonly help: string;
} & (
  | { readonly type: 'counter' | 'gauge'; readonly samples: () => Iterable<Sample> }
  | { readonly type: 'histogram'; readonly samples: () => Iterable<readonly [Labels, Histogram]> }
);

/** What the two formats do differently. */
interface Dialect {
  /** The name of a family in its `HELP` and `TYPE`, and that of its samples. */
  family(family: Family): string;
  sample(family: Family): string;
  help(text: string): string;
  value(value: number): string;
  /** How often something was observed. */
  count(value: number): string;
  readonly end: string;
}

const suffix = '_total';

export const prometheusText: Dialect = {
  family: ({ name }) => name,
  sample: ({ name }) => name,
  help: escapeHelp,
  value: goFloat,
  count: goFloat,
  end: '',
};

/** All samples of counters end in `_total` here, whatever their name is elsewhere. */
export const openMetrics: Dialect = {
  family: ({ name, type }) => (type === 'counter' && name.endsWith(suffix) ? name.slice(0, -suffix.length) : name),
  sample: ({ name, type }) => (type === 'counter' && !name.endsWith(suffix) ? `${name}${suffix}` : name),
  help: escapeLabel,
  value: (value) => goFloat(value).replace(/^-?\d+$/, '$&.0'),
  count: String,
  end: '# EOF\n',
};

/** Prints the families sorted by name. Like Go's client, it omits those without samples. */
export function metricsText(families: readonly Family[], dialect = prometheusText): string {
  const lines: string[] = [];
  for (const family of [...families].sort((a, b) => (a.name < b.name ? -1 : 1))) {
    const before = lines.length;
    const name = dialect.family(family);
    lines.push(`# HELP ${name} ${dialect.help(family.help)}`, `# TYPE ${name} ${family.type}`);
    if (family.type === 'histogram') {
      for (const [labels, histogram] of family.samples()) pushHistogram(lines, dialect, name, labels, histogram);
    } else {
      const sampleName = dialect.sample(family);
      for (const [labels, value] of family.samples())
        lines.push(`${sampleName}${labelText(labels)} ${dialect.value(value)}`);
    }
    if (lines.length === before + 2) lines.length = before;
  }
  return `${lines.join('\n')}\n${dialect.end}`;
}

function pushHistogram(lines: string[], dialect: Dialect, name: string, labels: Labels, histogram: Histogram): void {
  let total = 0;
  for (const [i, bound] of histogram.bounds.entries()) {
    total += histogram.counts[i] as number;
    lines.push(`${name}_bucket${labelText({ ...labels, le: dialect.value(bound) })} ${dialect.count(total)}`);
  }
  const count = dialect.count(histogram.count);
  lines.push(`${name}_bucket${labelText({ ...labels, le: '+Inf' })} ${count}`);
  lines.push(`${name}_sum${labelText(labels)} ${dialect.value(histogram.sum)}`);
  lines.push(`${name}_count${labelText(labels)} ${count}`);
}

/** Labels are sorted by name, except a bucket's `le`, which is last. */
function labelText(labels: Labels): string {
  const names = Object.keys(labels).sort((a, b) => (a === 'le' ? 1 : b === 'le' ? -1 : a < b ? -1 : 1));
  if (names.length === 0) return '';
  return `{${names.map((name) => `${name}="${escapeLabel(labels[name] as string)}"`).join(',')}}`;
}

function escapeHelp(text: string): string {
  return text.replace(/\\/g, '\\\\').replace(/\n/g, '\\n');
}

function escapeLabel(text: string): string {
  return escapeHelp(text).replace(/"/g, '\\"');
}

/** Go prints numbers from this power of ten on with an exponent. */
const exponentFrom = 6;

/** Like `strconv.FormatFloat(value, 'g', -1, 64)`: `0.001`, `123456`, `1.234567e+06`, `4e-05`. */
export function goFloat(value: number): string {
  if (value === 0) return '0';
  if (!Number.isFinite(value)) return Number.isNaN(value) ? 'NaN' : value > 0 ? '+Inf' : '-Inf';
  const [mantissa = '', power = ''] = value.toExponential().split('e');
  const exponent = Number(power);
  if (exponent >= -4 && exponent < exponentFrom) return String(value);
  const size = String(Math.abs(exponent)).padStart(2, '0');
  return `${mantissa}e${exponent < 0 ? '-' : '+'}${size}`;
}
