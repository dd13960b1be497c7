// Proves: the rules keep up with the project. Every source folder and every suite has one, and none names what is gone.
import { deepEqual } from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../../tools/run.js';
import { suites } from '../suites.js';
import { matches, rulesFor } from './choice.js';
import { rules, unitTests, withoutRule } from './rules.js';

const sourceFolders = ['src', 'ui', 'bin', 'proto', 'tools', 'deploy', 'examples'];

/** Reads the disk, because `npm test` needs no git. Hidden files below the top belong to editors and the system. */
function filesIn(folder) {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    if (entry.name === 'node_modules' || entry.name.startsWith('.')) return [];
    return entry.isDirectory() ? filesIn(`${folder}/${entry.name}`) : [`${folder}/${entry.name}`];
  });
}

const names = suites.map(({ name }) => name);
const suitePatterns = [...rules, unitTests].flatMap((rule) => (Array.isArray(rule.suites) ? rule.suites : []));

test('every source file has a rule in tests/selection/rules.js', () => {
  deepEqual(
    sourceFolders.flatMap(filesIn).filter((path) => rulesFor(path).length === 0),
    [],
  );
});

test('every suite is named in tests/selection/rules.js', () => {
  const specific = suitePatterns.filter((pattern) => pattern !== '*');
  const unnamed = names.filter((name) => !specific.some((pattern) => matches(pattern, name)));
  deepEqual(unnamed.sort(), [...withoutRule].sort());
});

test('every pattern of a rule matches a suite or a file', () => {
  const others = ['.ci', '.github', 'api', 'bench', 'docs', 'site', 'tests'];
  const files = [...readdirSync(root), ...[...sourceFolders, ...others].flatMap(filesIn)];
  const unused = (patterns, texts) => patterns.filter((pattern) => !texts.some((text) => matches(pattern, text)));
  const pathPatterns = [...rules, unitTests].flatMap(({ paths }) => paths);
  deepEqual([...unused(suitePatterns, names), ...unused(pathPatterns, files)], []);
});
