/**
 * Prometheus' text format 0.0.4, and OpenMetrics 1.0. Numbers are printed as Go prints them.
 *
 * prom-client is not used, because an increment in its maps of label objects takes about 300 ns, against 1 ns for a
 * plain number. So this file only has to print the numbers.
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
interface TextFormat {
  /** Returns the name for the `HELP` and `TYPE` lines, which may differ from the name of the samples. */
  familyName(family: Family): string;
  sampleName(family: Family): string;
  help(text: string): string;
  value(value: number): string;
  /** Formats the observation count of a histogram or bucket. */
  count(value: number): string;
  readonly end: string;
}

const suffix = '_total';

export const prometheusText: TextFormat = {
  familyName: ({ name }) => name,
  sampleName: ({ name }) => name,
  help: escapeHelp,
  value: goFloat,
  count: goFloat,
  end: '',
};

/** OpenMetrics requires the suffix `_total` on counter samples, and omits it from the family name. */
export const openMetrics: TextFormat = {
  familyName: ({ name, type }) => (type === 'counter' && name.endsWith(suffix) ? name.slice(0, -suffix.length) : name),
  sampleName: ({ name, type }) => (type === 'counter' && !name.endsWith(suffix) ? `${name}${suffix}` : name),
  help: escapeLabel,
  value: (value) => goFloat(value).replace(/^-?\d+$/, '$&.0'),
  count: String,
  end: '# EOF\n',
};

/** Prints the families sorted by name. Like Go's client, it omits those without samples. */
export function metricsText(families: readonly Family[], format = prometheusText): string {
  const lines: string[] = [];
  for (const family of [...families].sort((a, b) => (a.name < b.name ? -1 : 1))) {
    const before = lines.length;
    const name = format.familyName(family);
    lines.push(`# HELP ${name} ${format.help(family.help)}`, `# TYPE ${name} ${family.type}`);
    if (family.type === 'histogram') {
      for (const [labels, histogram] of family.samples()) pushHistogram(lines, format, name, labels, histogram);
    } else {
      const sampleName = format.sampleName(family);
      for (const [labels, value] of family.samples())
        lines.push(`${sampleName}${labelText(labels)} ${format.value(value)}`);
    }
    if (lines.length === before + 2) lines.length = before;
  }
  return `${lines.join('\n')}\n${format.end}`;
}

function pushHistogram(lines: string[], format: TextFormat, name: string, labels: Labels, histogram: Histogram): void {
  const text = labelText(labels);
  // Labels are sorted by name, except a bucket's `le`, which is last.
  const bucket = `${name}_bucket${text === '' ? '{' : `${text.slice(0, -1)},`}le="`;
  let total = 0;
  for (const [i, bound] of histogram.bounds.entries()) {
    total += histogram.counts[i] as number;
    lines.push(`${bucket}${format.value(bound)}"} ${format.count(total)}`);
  }
  const count = format.count(histogram.count);
  lines.push(`${bucket}+Inf"} ${count}`);
  lines.push(`${name}_sum${text} ${format.value(histogram.sum)}`);
  lines.push(`${name}_count${text} ${count}`);
}

function labelText(labels: Labels): string {
  let text = '';
  for (const name of Object.keys(labels).sort())
    text += `${text === '' ? '{' : ','}${name}="${escapeLabel(labels[name] as string)}"`;
  return text === '' ? '' : `${text}}`;
}

const escapes: Readonly<Record<string, string>> = { '\\': '\\\\', '\n': '\\n', '"': '\\"' };
const escapeOf = (char: string) => escapes[char] ?? char;

function escapeHelp(text: string): string {
  return text.replace(/[\\\n]/g, escapeOf);
}

function escapeLabel(text: string): string {
  // Testing is faster than replacing nothing.
  return /[\\\n"]/.test(text) ? text.replace(/[\\\n"]/g, escapeOf) : text;
}

/** Like `strconv.FormatFloat(value, 'g', -1, 64)`: `0.001`, `123456`, `1.234567e+06`, `4e-05`. */
export function goFloat(value: number): string {
  if (value === 0) return '0';
  if (!Number.isFinite(value)) return Number.isNaN(value) ? 'NaN' : value > 0 ? '+Inf' : '-Inf';
  // Go uses scientific notation outside this range.
  if (Math.abs(value) >= 1e-4 && Math.abs(value) < 1e6) return String(value);
  const [mantissa = '', power = ''] = value.toExponential().split('e');
  const exponent = Number(power);
  const size = String(Math.abs(exponent)).padStart(2, '0');
  return `${mantissa}e${exponent < 0 ? '-' : '+'}${size}`;
}
