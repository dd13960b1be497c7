// Proves: the console's Buffer gives Node's results, or throws.
import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../src/base/random';
import { Buffer as Shim } from './buffer';

test('every conversion agrees with Node', () => {
  const random = new Random(1);
  const randomBytes = () => Uint8Array.from({ length: random.below(9) }, () => random.pick([0, 97, 0xc3, 0xa9, 0xff]));
  for (let round = 0; round < 500; round++) {
    const [a, b] = [randomBytes(), randomBytes()];
    const [offset, start, end] = [random.below(a.length + 1), random.below(9), random.below(9)];
    for (const encoding of ['utf8', 'latin1', 'base64', 'hex'] as const) {
      equal(Shim.from(a).toString(encoding), Buffer.from(a).toString(encoding));
      equal(
        Shim.from(a.buffer, offset, a.length - offset).toString(encoding, start, end),
        Buffer.from(a.buffer, offset, a.length - offset).toString(encoding, start, end),
      );
    }
    const text = Buffer.from(a).toString();
    for (const encoding of ['utf8', 'latin1'] as const) {
      deepEqual([...Shim.from(text, encoding)], [...Buffer.from(text, encoding)]);
      equal(Shim.byteLength(text, encoding), Buffer.byteLength(text, encoding));
    }
    equal(Shim.compare(a, b), Buffer.compare(a, b));
    deepEqual([...Shim.concat([a, b])], [...Buffer.concat([a, b])]);
  }
});

test('what it lacks throws', () => {
  throws(() => Shim.from('61', 'hex'), /lacks the encoding hex/);
  throws(() => Shim.from('a').toString('utf16le'), /lacks the encoding/);
  throws(() => Shim.from('a').slice(1), /lacks slice/);
});
