/** Reads Prometheus' text format 0.0.4. */

/**
 * Returns the families by name. A sample has the name that it is stored under, which for a histogram is that of one of
 * its series, such as `..._bucket`.
 */
export function readFamilies(text) {
  const families = new Map();
  let current;
  for (const line of text.split('\n')) {
    const [, name, type] = /^# TYPE (\S+) (\S+)$/.exec(line) ?? [];
    if (name !== undefined) {
      current = { type, samples: [] };
      families.set(name, current);
    } else if (line !== '' && !line.startsWith('#')) current.samples.push(readSample(line));
  }
  return families;
}

/** `name{a="b"} 1` */
function readSample(line) {
  const [, name, labels = '', value] = /^([\w:]+)(?:\{(.*)\})? (\S+)$/.exec(line) ?? [];
  if (name === undefined) throw new Error(`this is no sample: ${line}`);
  const pairs = [...labels.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)];
  return { name, labels: Object.fromEntries(pairs.map(([, label, text]) => [label, text])), value: numberOf(value) };
}

const numberOf = (value) => (value === '+Inf' ? Number.POSITIVE_INFINITY : Number(value));
