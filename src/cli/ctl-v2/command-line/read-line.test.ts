// Proves: flags may stand before or after the arguments of a command, and are read and refused as Go's package `flag` does.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { bool, duration, int, text, texts } from '../../flags.js';
import { flagsFirst } from './flags-first.js';
import { readFlags } from './read-flags.js';

const flags = [
  { ...bool('recursive', ''), short: 'r' },
  int('ttl', ''),
  duration('timeout', ''),
  text('value', ''),
  texts('roles', ''),
];

function read(line: string, keepsSeparator = false) {
  const command = { name: '', about: '', arguments: '', flags, keepsSeparator, run: async () => {} };
  const words = line.split(' ').filter((word) => word !== '');
  const found = readFlags(flagsFirst(words, command), flags);
  return typeof found === 'string' ? found : { given: Object.fromEntries(found.given), args: found.args };
}

test('flags anywhere', () => {
  const given = { recursive: ['true'], ttl: ['5'] };
  for (const line of ['-r --ttl 5 a b', 'a b --recursive -ttl=5', 'a -r=true b --ttl=5']) {
    const { given: found, args } = read(line) as { given: object; args: readonly string[] };
    deepEqual([found, [...args].sort()], [{ ...given }, ['a', 'b']], line);
  }
  deepEqual(read('a --roles x,y --roles z'), { given: { roles: ['x,y', 'z'] }, args: ['a'] });
});

test('what looks like a flag can be an argument', () => {
  deepEqual(read('a -1'), { given: {}, args: ['a', '-1'] });
  deepEqual(read('a - --ttl 5'), { given: { ttl: ['5'] }, args: ['a', '-'] });
  deepEqual(read('a -- --ttl 5'), { given: {}, args: ['a', '--ttl', '5'] });
  deepEqual(read('a -r -- -b'), { given: { recursive: ['true'] }, args: ['a', '-b'] });
});

test('a separator that the command needs', () => {
  deepEqual(read('a -- sh -c x --ttl 5', true), { given: {}, args: ['a', '--', 'sh', '-c', 'x', '--ttl', '5'] });
  deepEqual(read('a --ttl 5 -- sh', true), { given: { ttl: ['5'] }, args: ['a', '--', 'sh'] });
  deepEqual(read('a --recursive -- sh', true), { given: { recursive: ['true'] }, args: ['a', '--', 'sh'] });
});

test('errors', () => {
  equal(read('--nothing'), 'flag provided but not defined: -nothing');
  equal(read('---'), 'bad flag syntax: ---');
  equal(read('--=x'), 'bad flag syntax: --=x');
  equal(read('--ttl'), 'flag needs an argument: -ttl');
  equal(read('--ttl 1.5'), 'invalid value "1.5" for flag -ttl: parse error');
  equal(read('--ttl 99999999999999999999'), 'invalid value "99999999999999999999" for flag -ttl: value out of range');
  equal(read('--timeout 5'), 'invalid value "5" for flag -timeout: parse error');
  equal(read('-r=maybe'), 'invalid boolean value "maybe" for -r: parse error');
  equal(read('-r --recursive'), 'Cannot use two forms of the same flag: r recursive');
});
