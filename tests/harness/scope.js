// @ts-check
/** What a test starts belongs to a scope, and is released when the scope ends. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/**
 * The context of a test, `t`, is a scope. For all tests of a file, pass `{ after }` with `after` from `node:test`.
 *
 * @typedef {{ after(release: () => unknown): void }} Scope
 */

/**
 * The scope of a script that does not use `node:test`. When the process exits, members are killed and directories
 * deleted, but no other release runs. A running member keeps the process alive, so stop it or call `process.exit`.
 *
 * @type {Scope}
 */
export const processScope = { after() {} };

/** @type {WeakMap<Scope, (() => unknown)[]>} */
const pending = new WeakMap();

/** @type {Set<string>} Directories whose scope has not ended, as after Ctrl-C. */
const dirs = new Set();
process.on('exit', () => dirs.forEach(remove));

/**
 * Calls `release` when the scope ends. Unlike Node's hooks, releases run in reverse order, so a member stops before its
 * directory is deleted.
 *
 * @param {Scope} scope
 * @param {() => unknown} release
 */
export function defer(scope, release) {
  if (typeof scope?.after !== 'function') throw new TypeError("the first argument must be the test's context, t");
  const known = pending.get(scope);
  if (known !== undefined) return void known.push(release);
  const releases = [release];
  pending.set(scope, releases);
  scope.after(() => releaseAll(releases));
}

/**
 * Runs `use` in a scope that ends with it, for a script that starts one cluster after another.
 *
 * @template T
 * @param {(scope: Scope) => Promise<T>} use
 * @returns {Promise<T>}
 */
export async function withScope(use) {
  /** @type {(() => unknown)[]} */
  const releases = [];
  try {
    return await use({ after: (release) => releases.push(release) });
  } finally {
    await releaseAll(releases);
  }
}

/** @param {(() => unknown)[]} releases */
async function releaseAll(releases) {
  try {
    await releases.pop()?.();
  } finally {
    if (releases.length > 0) await releaseAll(releases);
  }
}

/**
 * Returns an empty directory that is deleted with the scope. `KEEP_TEST_FILES=1` keeps it and prints its path.
 *
 * @param {Scope} scope
 * @returns {string}
 */
export function tempDir(scope) {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-test-'));
  if (process.env.KEEP_TEST_FILES) {
    console.log(`keeping ${dir}`);
    return dir;
  }
  dirs.add(dir);
  defer(scope, () => remove(dir));
  return dir;
}

/** @param {string} dir */
function remove(dir) {
  // A process that was just killed may still be writing.
  rmSync(dir, { recursive: true, force: true, maxRetries: 5 });
  dirs.delete(dir);
}
