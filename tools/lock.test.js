// Proves: `npm ci` can install and verify every package on every platform, from any registry.
import { deepEqual } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from './run.js';

const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
const installed = Object.entries(packages).filter(([place]) => place !== '');
const advice = 'run node tools/complete-lock.js';

test('each package has an integrity hash, and no address', () => {
  const wrong = installed.filter(([, { integrity, resolved }]) => integrity === undefined || resolved !== undefined);
  deepEqual(Object.keys(Object.fromEntries(wrong)), [], advice);
});

test('the native packages of all platforms are listed', () => {
  const missing = installed.flatMap(([place, { optionalDependencies = {} }]) =>
    Object.keys(optionalDependencies).filter(
      (name) => !(`node_modules/${name}` in packages || `${place}/node_modules/${name}` in packages),
    ),
  );
  deepEqual(missing, [], advice);
});

test('no package that users install has an install script', () => {
  const scripted = installed.filter(([, { hasInstallScript, dev }]) => hasInstallScript && !dev);
  deepEqual(
    scripted.map(([place]) => place),
    [],
    'pnpm fails on a script that its user has not listed, so a new one breaks upgrades',
  );
});
