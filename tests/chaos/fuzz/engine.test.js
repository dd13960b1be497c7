// Proves: the fuzzer finds each kind of fault that is planted in a parser, and the same seed gives the same inputs.
import { deepEqual, equal, match, notDeepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { fuzz } from './engine.js';
import { supervise } from './supervise.js';

const planted = `
const valid = () => Uint8Array.of(1, 2, 3, 4);
const planted = (fault) => ({ valid, parse: (input) => !input.includes(0xff) || fault() });
export const targets = {
  error: planted(() => null.field),
  refusal: { ...planted(() => JSON.parse('{')), refusal: (error) => error instanceof SyntaxError },
  allocation: planted(() => { globalThis.kept = new Uint8Array(1 << 28); return false; }),
  hang: planted(() => { for (;;); }),
  'behind a checksum': {
    valid,
    repair: (input) => input.fill(input.length, 0, 1),
    parse: (input) => input[0] === input.length && input.length > 4 ? null.field : true,
  },
  'refuses all': { valid, parse: () => false },
};`;

test('planted faults are found, with their inputs', async () => {
  const found = {};
  const module = `data:text/javascript,${encodeURIComponent(planted)}`;
  await supervise({ module, prefixes: [''], seed: 1, inputs: 500, hangMs: 1500 }, (name, { finding }) => {
    found[name] = finding;
  });
  match(found.error.error, /^TypeError/);
  deepEqual([...found.error.input], [0xff], 'the input is made as short as possible');
  equal(found.refusal, undefined);
  match(found.allocation.error, /^Error: 2\d\d MiB were allocated/);
  match(found.hang.error, /^no result/);
  equal(found.hang.input.includes(0xff), true);
  equal(found['behind a checksum'].input.length, 5);
  equal(found['refuses all'].error, 'a valid input is refused');
});

test('a seed replays its inputs', async () => {
  const inputsOf = async (seed) => {
    const seen = [];
    await fuzz(
      'none',
      { valid: (random) => random.bytes(9), parse: (input) => seen.push(input) > 0 },
      { seed, inputs: 50 },
    );
    return seen;
  };
  deepEqual(await inputsOf(1), await inputsOf(1));
  notDeepEqual(await inputsOf(1), await inputsOf(2));
});

test('a slow input is a finding, unless the run is untimed', async (t) => {
  let user = 0;
  t.mock.method(process, 'cpuUsage', () => ({ user, system: 0 }));
  const parse = () => {
    user += 3e6;
    return true;
  };
  const slow = { valid: () => 'a', corpusSize: 1, parse };
  match((await fuzz('none', slow, { seed: 1, inputs: 1 })).finding.error, /more than 2000 ms were spent/);
  equal((await fuzz('none', slow, { seed: 1, inputs: 1, isTimed: false })).finding, undefined);
});
