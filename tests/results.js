// @ts-check
/** The results of the full tier, recorded by commit, so that it can run in parts. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** @typedef {'passed' | 'failed'} Verdict */

/** @type {(root: string) => string | undefined} The commit that is checked out, or undefined if any file differs from it. */
export function cleanCommit(root) {
  /** @param {...string} words */
  const git = (...words) => spawnSync('git', words, { cwd: root, encoding: 'utf8' });
  const [changes, head] = [git('status', '--porcelain'), git('rev-parse', 'HEAD')];
  return changes.status === 0 && changes.stdout === '' && head.status === 0 ? head.stdout.trim() : undefined;
}

export class Results {
  /**
   * @param {string} root
   * @param {string} commit
   */
  constructor(root, commit) {
    this.root = root;
    this.commit = commit;
    this.folder = join(root, 'tmp', 'full', commit);
  }

  /** @type {(suite: string) => string[]} The verdict of each run, oldest first. */
  runsOf(suite) {
    const path = join(this.folder, suite);
    return existsSync(path) ? (readFileSync(path, 'utf8').match(/^\w+/gm) ?? []) : [];
  }

  /** @type {(suite: string, verdict: Verdict, seconds: number) => void} Records nothing if the source has changed meanwhile. */
  record(suite, verdict, seconds) {
    if (cleanCommit(this.root) !== this.commit) return;
    mkdirSync(this.folder, { recursive: true });
    writeFileSync(join(this.folder, suite), `${verdict} ${seconds}\n`, { flag: 'a' });
  }

  /** @type {(suites: readonly string[]) => Record<Verdict | 'flaky' | 'not run', string[]>} A rerun does not erase a failure. */
  summary(suites) {
    /** @param {string} verdicts */
    const having = (verdicts) => suites.filter((suite) => [...new Set(this.runsOf(suite))].sort().join() === verdicts);
    return {
      passed: having('passed'),
      failed: having('failed'),
      flaky: having('failed,passed'),
      'not run': having(''),
    };
  }
}
