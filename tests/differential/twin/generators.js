// @ts-check
/** The sources of requests for `twin.test.js`. The default sizes are those of the full tier. */
import { equal, match } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startCluster } from '../../harness/cluster.js';
import { tempDir } from '../../harness/scope.js';
import { compare, compareSequences } from './compare.js';
import { fastFlags, startTwin, waitForVersions } from './members.js';
import { Run } from './ordinary/one-run.js';
import { comparePages } from './pages.js';

/** @import { TestContext } from 'node:test' */
/** @typedef {{ seed?: number, sequences?: number, actions?: number, flags: string[] }} Options */

const programs = ['etcd', 'quorate'];

/** @type {Record<string, (t: TestContext, options: Options) => Promise<void>>} */
export const generators = {
  /** Valid and invalid requests for keys, leases and watches. */
  async requests(t, { sequences = 250, flags, ...size }) {
    const report = await compareSequences(t, { ...size, sequences }, [...(await startPair(t, [])), ...flags]);
    match(report, /^\d+ sequences, \d+ requests, [1-9]\d* watch events/m);
  },

  /** Lists in pages at one revision, between writes, compactions and restarts. */
  pages: comparePages,

  /** Requests of many users while users, roles and permissions change, with simple tokens and with signed ones. */
  async auth(t, { sequences = 400, flags, ...size }) {
    const secret = join(tempDir(t), 'secret');
    writeFileSync(secret, 'both servers sign with this');
    const kinds = ['simple', `jwt,sign-method=HS256,priv-key=${secret}`];
    const pairs = await Promise.all(kinds.map((kind) => startPair(t, [...fastFlags, `--auth-token=${kind}`])));
    await Promise.all(pairs.map((pair) => compareSequences(t, { ...size, sequences }, ['-auth', ...pair, ...flags])));
  },

  /** Every method, as every kind of caller, at the leader and at a follower. It has one size and no seed. */
  async 'auth-matrix'(t, { flags }) {
    // A busy machine must not cause an election, because each request is meant for the leader or for a follower.
    const calm = ['--heartbeat-interval=500', '--election-timeout=10000', '--strict-reconfig-check=false'];
    const clusters = programs.map(async (program) => {
      const { members } = await startCluster(t, { programs: Array(3).fill(program), flags: [...fastFlags, ...calm] });
      await Promise.all(members.map(waitForVersions));
      return `-${program}=${members.map(({ endpoint }) => endpoint).join()}`;
    });
    await compare(t, ['-clusters', ...(await Promise.all(clusters)), ...flags]);
  },

  /**
   * What ordinary clients do from the first put on, between compactions, defragmentations, restarts and kills of either
   * server. Each sequence has new servers. Everything happens after a number of actions, never at a time, so a seed
   * reproduces its failure. Seed 222 once crashed a member by overflowing its index pages.
   */
  async ordinary(t, { seed: first = 221, sequences = 4, actions = 3000 }) {
    for (let seed = first; seed < first + sequences; seed++) {
      await t.test(`seed ${seed}`, async (t) => {
        const run = new Run(seed, actions);
        const problem = await run.play(t);
        t.diagnostic(run.story());
        const again = `TWIN_GENERATORS=ordinary TWIN_SEED=${seed} TWIN_SEQUENCES=1 TWIN_ACTIONS=${actions}`;
        equal(problem, undefined, `${problem}\nto reproduce, and keep data and logs: ${again} KEEP_TEST_FILES=1`);
      });
    }
  },
};

/**
 * Starts a member of each program, and returns the flags that name them to `tests/go/twin`.
 *
 * @param {TestContext} t
 * @param {string[]} flags
 */
function startPair(t, flags) {
  return Promise.all(
    programs.map(async (program) => `-${program}=${(await startTwin(t, program, { flags })).endpoint}`),
  );
}
