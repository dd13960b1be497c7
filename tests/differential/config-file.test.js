// Proves: a configuration file that Go etcd reads is never read as something else, and the usual ones are not refused.
import { deepEqual, ok } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { Random } from '../../dist/base/random.js';
import { readConfigFile } from '../../dist/cli/server/config-file/config-file.js';
import { readFile } from '../../dist/cli/server/read-options.js';
import { outputOf } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { tempDir } from '../harness/scope.js';

const peer = 'peer-transport-security';
const samples = [
  `# A comment\nname: 'né 1'\ninitial-cluster-token: token # why\nquota-backend-bytes: 123\npre-vote: false\n${peer}:\n  cert-file: "c.crt"\n  key-file: C:\\a b\\k.key\n  allowed-cn:\n  - a\n  - b\n`,
  `{\n\t"name": "n\\u00e9",\n\t"quota-backend-bytes": 1e3,\n\t"${peer}": {\n\t\t"allowed-cn": ["a", "b"]\n\t},\n\t"pre-vote":false\n}\n`,
  `---\nx: &x {cert-file: a, key-file: b}\nname: >-\n  one\n  two\ninitial-cluster-token: |\n  a\n   b\n\n${peer}:\n  <<: *x\n  key-file: c\n  allowed-cn: [a, 'b''s',\n    "c"]\n...\n`,
];

const scalars = String.raw`yes No ON off y N yEs true TRUE tRue ~ null Null nULL 0 -0 +1 010 08 0_8 019 0o17 0O17 0x1F 0X1f -0x10 +0x10 0x_f 0b11
  -0b11 0B1 0b2 1_000 1__0 1_ _1 -_1 1e3 1E3 1e+3 1_0e1 1.0 1. 1.5 .5 .5e1 .5_0e1 ._5 +.5e1 1e999 1:30 190:20:30 2001-12-14 2001-12-14T21:59:43Z
  9007199254740993 9223372036854775807 9223372036854775808 0x10000000000000000 1,000 8GB = << - a#b a:b '1' "yes" "a\tb\x41\_\N\L\e\/"`;
const tagged = ['!!str 1', '!!int "7"', '!!float 7', '!!bool "no"', '!!null ""', '!!binary YWJj', '!own 1', '! 1', ''];
const structures = [
  'name: a\nname: b',
  'name: a\nname:',
  'NAME: a\nName: b',
  'Name: b\nNAME: a',
  'name: a\nName: b',
  'name:\nName: b',
  'initial-cluſter-to\u212aen: a',
  `${peer}: {cert-file: a}\n${peer}: {key-file: b}`,
  `${peer}: {cert-file: a}\n${peer.toUpperCase()}: {key-file: b, cert-file: c}`,
  `${peer}: {Cert-File: a}\n${peer.toUpperCase()}: {cert-file: c}`,
  `${peer}: {allowed-cn: [a, ~]}`,
  `${peer}:\n  allowed-cn: [\n    a,\n    b,\n  ]`,
  `${peer}:\n  allowed-cn: [\na,\n\n\tb\n]\n  key-file: k`,
  `name: 'a,\nb,\n\nc'\npre-vote: no`,
  'name: "a\\"\n#b"',
  'name: "a \\"b\\"\nc"',
  'name: "a\n\t\nb"',
  `? 'a\nb''\n\t\n'\n: v\npre-vote: no`,
  `x: "a\\"\n\t\n#"\n${peer}:\n  allowed-cn: [\na]`,
  'PeerTLSInfo:\n  CRLFile: revoked.crl',
  'name: a\n---\n# The end.',
  '%YAML 1.1\n---\nname: 1:30\nquota-backend-bytes: 0o10',
  'name: a\n<<: {name: b}',
  '<<: {name: b}\nname: a',
  '<<: [{name: a}, {name: b, pre-vote: no}]',
  '<<: {name: a}\n<<: {name: b}',
  '"<<": {name: a}',
  'x: &a 1\ny: &a b\nname: *a',
  'x: &a name\n*a : b',
  'name:\ta\t# b',
  'name: "a"# b',
  'name: a\n  b\n\n  c',
  'name: "a\\\n  b"',
  'name: >\n  a\n  b',
  'name: |+\n  a\n\n  ',
  'name: |\n  a\n# b',
  'name:\n#why\n  a\npre-vote: no',
  'name:\n\n# why\n  |\n  k:\n  #a\n    b\npre-vote: no',
  'name:\n#why\n  "k:\n#a\n b"\npre-vote: no',
  `${peer}:\n  cert-file:\n  #old.crt\n    a\n  allowed-cn:\n  -\n#why\n    a\n  - b`,
  '? name\n: a',
  '  name: a\n  pre-vote: no',
  '__proto__: {name: a}',
  '\ufeff\ufeffname: a',
  'pre-vote: no\n\ufeffname: a',
  'name: a\u00a0',
  '',
  '# nothing',
];

const utf16 = (text) => Buffer.from(`\ufeff${text}`, 'utf16le');
const encodings = [(text) => text, (text) => `\ufeff${text}`, utf16, (text) => utf16(text).swap16()];
const lineEnds = ['\n', '\r\n', '\r', '\x85', '\r\r\n'];

/** Returns the files that Go reads, and that we refuse or read otherwise. */
async function compare(t, contents) {
  const dir = tempDir(t);
  const paths = contents.map((_, at) => join(dir, `${at}`));
  for (const [at, path] of paths.entries()) writeFileSync(path, contents[at]);
  const lines = [];
  for (let at = 0; at < paths.length; at += 200)
    lines.push(...(await outputOf(commandOf('config', ...paths.slice(at, at + 200)))).trim().split('\n'));
  deepEqual(lines.length, paths.length);
  const found = { read: 0, refused: [], misread: [] };
  for (const [at, path] of paths.entries()) {
    const expected = JSON.parse(lines[at]);
    if (expected === null) continue;
    found.read++;
    const file = readFile(path);
    const read = file.ok ? readConfigFile(file.content, path) : file;
    const content = String(contents[at]);
    if (!read.ok) found.refused.push({ content, why: read.why });
    else
      for (const [name, value] of Object.entries(expected)) {
        const ours = read.given.config[name];
        if (!isDeepStrictEqual(ours, value)) found.misread.push({ content, name, ours, go: value });
      }
  }
  t.diagnostic(
    `Go reads ${found.read} of ${paths.length} files, and ${found.refused.length} of those are refused here`,
  );
  ok(found.read > paths.length / 4);
  return found;
}

test('encodings, line ends, values and structures', async (t) => {
  const saved = samples.flatMap((sample) =>
    lineEnds.flatMap((end) => encodings.map((encode) => encode(sample.replaceAll('\n', end)))),
  );
  const separated = ['\u2028', '\u2029'].map((end) => samples[0].replaceAll('\n', end));
  const values = [...scalars.split(/\s+/), ...tagged].flatMap((value) =>
    ['name', 'quota-backend-bytes', 'pre-vote'].map((key) => `${key}: ${value}\n`),
  );
  const { refused, misread } = await compare(t, [...saved, ...separated, ...values, ...structures]);
  deepEqual({ refused, misread }, { refused: [], misread: [] });
});

test('a second document, which Go drops, is refused', async (t) => {
  const contents = ['{}\n---\nname: "a', 'name: a\n---\nname: b', '---\n---\nname: b', 'name: a\n...\nname: b'];
  deepEqual(
    (await compare(t, contents)).refused.map(({ content }) => content),
    contents,
  );
});

test('files with random typing errors', async (t) => {
  const random = new Random(Number(process.env.CONFIG_SEED ?? 1));
  const pick = (items) => items[random.below(items.length)];
  const typed = [...' \t\n\r\x85\u2028\ufeff\u00a0#:-?,[]{}&*!|>\'"%\\.0_', '  ', '\n\n', ': ', '\n---\n', ''];
  const mistyped = (text) => {
    const at = random.below(text.length + 1);
    return text.slice(0, at) + pick(typed) + text.slice(at + random.below(3));
  };
  const contents = Array.from({ length: Number(process.env.CONFIG_FILES ?? 5_000) }, () => {
    const once = mistyped(pick(random.oneIn(3) ? structures : samples));
    return random.oneIn(2) ? once : mistyped(once);
  });
  deepEqual((await compare(t, contents)).misread, []);
});
