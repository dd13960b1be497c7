// @ts-check
/** What the dashboard and `quoratectl` read to explain a cluster: values of Kubernetes, and pages of metrics. */
import { ok } from 'node:assert/strict';
import { concatBytes, text, utf8 } from '../../../../dist/base/bytes.js';
import { parseSamples } from '../../../../dist/diagnosis/vitals.js';
import { readStored, shownFields } from '../../../../dist/kubernetes/stored.js';
import { jsonOf } from '../../../../dist/kubernetes/tree.js';
import { plainJson, written } from '../oracles.js';

/** @import { Bytes } from '../../../../dist/base/bytes.js' */
/** @import { Target } from '../engine.js' */

/** @type {(number: number, ...parts: (Bytes | string)[]) => Bytes} */
function field(number, ...parts) {
  const content = concatBytes(parts.map((part) => (typeof part === 'string' ? utf8(part) : part)));
  return written((to) => to.bytesField(number * 8 + 2, content, 0, content.length));
}

/** @type {(kind: string, ...content: Bytes[]) => Bytes} */
const envelope = (kind, ...content) =>
  concatBytes([utf8('k8s\0'), field(1, field(1, 'v1'), field(2, kind)), field(2, ...content)]);

/** @type {(...strings: string[]) => Bytes} */
const cborStrings = (...strings) =>
  concatBytes(strings.flatMap((each) => [Uint8Array.of(0x40 + each.length), utf8(each)]));

const name = field(1, 'n');
const values = [
  envelope('Secret', field(1, name), field(2, field(1, 'k'), field(2, 'v'))),
  envelope('Pod', field(1, name, field(8, Uint8Array.of(0x08, 0xff, 0x7f))), field(2, field(2, name))),
  envelope('Other', field(1, field(17, field(7, field(1, '{"a":1}')))), field(2, field(1, Uint8Array.of(0x08, 1)))),
  concatBytes([
    Uint8Array.of(0xd9, 0xd9, 0xf7, 0xa3),
    cborStrings('apiVersion', 'v1', 'kind', 'A', 'spec'),
    Uint8Array.of(0x85, 0x18, 200, 0x20, 0xf9, 0x3c, 0, 0xf5, 0xd6, 0x41, 0xff),
  ]),
  utf8('{"apiVersion":"v1","kind":"A","metadata":{"name":"n"},"a":[1]}'),
  utf8('k8s:enc:aescbc:v1:key1:abc'),
];

/** @type {Target} Whatever a client has stored is shown as JSON without control characters, or not at all. */
const kubernetesValues = {
  valid: (random) => random.pick(values),
  parse(input) {
    const stored = readStored('/registry/a', input);
    if (stored?.state !== 'object') return stored?.state === 'encrypted';
    const json = jsonOf(shownFields(stored, { secrets: false, managedFields: true }));
    ok(plainJson(json) !== undefined && !/[^\P{Cc}\n]/u.test(json), 'the object is shown as printable JSON');
    return true;
  },
};

/** @type {Target} */
const metrics = {
  words: ['a{', '="', '"} ', '\na '],
  valid: () => '# TYPE a gauge\na{use="peer",le="0.5"} 1e+09\na 2\n',
  parse(input) {
    const page = text(input);
    const samples = parseSamples(page)('a');
    for (const [labels] of samples)
      for (const [label, value] of Object.entries(labels))
        ok(page.includes(`${label}="${value}"`), 'a label is on the page');
    return samples.length > 0;
  },
};

/** @type {Record<string, Target>} */
export const targets = { 'kubernetes-values': kubernetesValues, 'metrics-pages': metrics };
