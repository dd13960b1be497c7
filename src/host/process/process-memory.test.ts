// Proves: the process's anonymous memory is reported only where it can also be trimmed.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { processMemory } from './process-memory.js';

const status = 'VmRSS:\t   90000 kB\nRssAnon:\t   50000 kB\nRssFile:\t   40000 kB\n';

function anonymousBytes(text: string, trim?: () => void) {
  const [limitBytes, read] = [() => 0, () => text];
  return processMemory(limitBytes, read, () => trim).anonymousBytes();
}

test('mapped files do not count, and nothing is reported without the figure or without a trim', () => {
  const trim = () => {};
  equal(anonymousBytes(status, trim), 50_000 * 1024);
  equal(anonymousBytes('VmRSS:\t   90000 kB\n', trim), undefined);
  equal(anonymousBytes(status), undefined);
});
