// Prints "ok" if `quorate` can load all its dependencies. A member would run without file locks, so they are tried here.
const { deepEqual } = require('node:assert/strict');
const { openSync } = require('node:fs');
const { createRequire } = require('node:module');

const load = createRequire(require.resolve('quorate/package.json'));
for (const name of Object.keys(require('quorate/package.json').dependencies)) load(name);

const { tryLock } = load('fs-native-extensions');
deepEqual([tryLock(openSync('locked', 'w')), tryLock(openSync('locked', 'w'))], [true, false]);
console.log('ok');
