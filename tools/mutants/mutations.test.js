// Proves: each kind of mutant does what its report says, and only while it is active. Logs and metrics are not mutated.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { drawMutants, mutantsOf, withSwitches } from './mutations.js';

const source = `function run(a, b) {
  const seen = [];
  if (a < b && b !== 3) seen.push('less');
  else seen.push('other');
  if (a > 9) log.warn('large', a > b);
  counters.runs++;
  return seen.join();
}`;
const mutants = mutantsOf('run.ts', source);

function resultsOf(code, activeId) {
  const run = new Function('isActiveMutant', 'counters', `${code}; return run;`)((id) => id === activeId, {});
  return [run(1, 2), run(2, 2), run(1, 3), run(4, 3), run(3, 2)];
}

test('statements, comparisons and conditions are mutated', () => {
  deepEqual(
    mutants.map(({ line, original, replacement }) => `${line}: ${original} -> ${replacement}`),
    [
      '3: a < b && b !== 3 -> false',
      '3: a < b && b !== 3 -> true',
      '3: a < b && b !== 3 -> a < b',
      '3: a < b && b !== 3 -> b !== 3',
      '3: a < b -> a <= b',
      '3: b !== 3 -> b === 3',
      "3: seen.push('less'); -> ",
      "4: seen.push('other'); -> ",
    ],
  );
});

test('a switch has the effect of its edit, also inside another mutant', () => {
  const switched = withSwitches(source, mutants);
  deepEqual(resultsOf(switched), resultsOf(source));
  for (const { id, start, end, replacement } of mutants) {
    deepEqual(resultsOf(switched, id), resultsOf(source.slice(0, start) + (replacement || ';') + source.slice(end)));
  }
});

test('a draw depends on its seed, and not on the lines around a mutant', () => {
  const idsOf = (all, seed) => drawMutants(all, { seed, count: 4 }).map(({ id }) => id);
  deepEqual(idsOf(mutantsOf('run.ts', `// Moved.\n${source}`), '1'), idsOf(mutants, '1'));
  equal(new Set(['1', '2', '3'].map((seed) => idsOf(mutants, seed).join())).size, 3);
});
