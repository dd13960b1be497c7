// @ts-check
/** Runs a file of tests in a process that it shares with others. */
import { describe } from 'node:test';
import { seeding } from '../../dist/base/fixtures/seeds.js';

/**
 * The file becomes a suite, so that its hooks apply only to its own tests. Wait for the result before the next call,
 * because a file may start a member while it loads.
 *
 * @param {string} path Relative to the root.
 * @param {boolean} hasFewSeeds
 * @returns {Promise<void>}
 */
export function runFile(path, hasFewSeeds) {
  seeding.divisor = hasFewSeeds ? 10 : 1;
  return describe(path, () => import(new URL(`../../${path}`, import.meta.url).href));
}
