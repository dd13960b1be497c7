/** Runs our own tests with another member than ours: see `src/host/fixtures/member.ts`. */
import { spawn } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { follow } from './problems.js';

const dist = fileURLToPath(new URL('../../dist/', import.meta.url));
const needsMember = /host\/fixtures\/(member|examples)\.js/;
/** A test that hangs is named. On a busy machine, the slowest file takes a minute. */
const flags = ['--enable-source-maps', '--test', '--test-reporter=spec', '--test-timeout=300000'];

/**
 * Runs the tests in some folders of `dist/`, if they need a member. `env` says which one they get. Resolves to the report
 * of those that fail.
 */
export async function ownTests(folders, env, moreFlags = []) {
  const tests = folders
    .flatMap((folder) => readdirSync(join(dist, folder), { recursive: true }).map((path) => join(dist, folder, path)))
    .filter((path) => path.endsWith('.test.js') && needsMember.test(readFileSync(path, 'utf8')));
  // Without files, Node would run every test that it finds.
  if (tests.length === 0) throw new Error(`no test in ${folders.join(', ')} uses a member`);
  const child = spawn(process.execPath, [...flags, ...moreFlags, ...tests], {
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const lines = [];
  const { code } = await follow(child, (line) => lines.push(line));
  return code === 0 ? [] : [`exit code ${code}`, ...lines.slice(lines.indexOf('✖ failing tests:'))];
}
