// Proves: the corrections to the YAML package reach every file, and errors name their line.
import { deepEqual, match } from 'node:assert/strict';
import { test } from 'node:test';
import { finish } from '../base/tasks/work.js';
import { parseRules } from './quotas-file.js';
import { readYaml } from './yaml-reader.js';

const read = (text: string) => finish(readYaml(text, { schema: 'failsafe' }));

test('line endings, comments before a value and unindented lists do not change the result', () => {
  for (const text of ['a: x\nb: [y, z]\n', 'a:\n# note\n  x\nb: [y, z]\n', '\ufeffa: x\nb: [y,\nz]\n'])
    for (const end of ['\n', '\r\n', '\r']) {
      const { documents, errors } = read(text.replaceAll('\n', end));
      deepEqual([documents.map((each) => each.toJS()), errors], [[{ a: 'x', b: ['y', 'z'] }], []]);
    }
});

test('a repeated key is reported in any document', () => {
  const { errors } = read('a: 1\n---\nb: 1\nb: 2\n');
  deepEqual(
    errors.map(({ code, line }) => [code, line]),
    [['DUPLICATE_KEY', 4]],
  );
});

test('the quotas file rejects a quote that only seems to be closed', () => {
  match(
    JSON.stringify(finish(parseRules('rules:\n- liveBytes: 1KiB\n  prefix: "a\\"\n'))),
    /"why":"line \d: missing closing/i,
  );
});
