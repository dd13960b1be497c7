// Proves: the programs know the version of their release. Otherwise a copied executable would load another release.
import { equal } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { productVersion } from './version.js';

test('productVersion is the version in package.json', () => {
  const { version } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'));
  equal(productVersion, version);
});
