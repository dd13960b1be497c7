// Proves: every Go program of the tests compiles and passes `go vet`.
import { doesNotThrow } from 'node:assert/strict';
import { test } from 'node:test';
import { go } from '../harness/programs.js';

test('the Go packages pass go vet', () => doesNotThrow(() => go('vet', './...')));
