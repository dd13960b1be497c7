// Proves: output is written in order, in chunks that stay valid, whatever the sizes of its parts.
import { ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { writeText } from './output-text.js';

test('the chunks make up the text', () =>
  forSeeds(10, (random) => {
    const parts = Array.from({ length: 60 }, () => {
      const length = random.below(random.pick([2, 100, 60_000, 300_000]));
      return random.pick([() => '\n', () => '€'.repeat(length), () => random.bytes(length).slice()])();
    });
    const chunks: Uint8Array[] = [];
    writeText([parts.slice(0, 20), [parts.slice(20)]], (bytes) => chunks.push(bytes));
    ok(Buffer.concat(chunks).equals(Buffer.concat(parts.map((part) => Buffer.from(part)))));
    ok(chunks.length < parts.length);
  }));
