// Proves: the report names a winner only from three rounds whose ranges do not overlap.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { hasWinner } from './rounds.js';

test('either system wins only with three rounds that all beat those of the other', () => {
  for (const [rounds, wins] of [
    [[6, 4, 5], true],
    [[9, 3, 9], false],
    [[0, 9, 9], false],
    [[8, 9], false],
  ]) {
    equal(hasWinner([1, 3, 2], rounds), wins, `${rounds}`);
    equal(hasWinner(rounds, [1, 3, 2]), wins, `${rounds}`);
  }
});
