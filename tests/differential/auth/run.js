/**
 * `node tests/differential/auth/run.js [--programs etcd,etcd,quorate] [--seed 1]`
 *
 * Tests users, roles and permissions on mixed clusters, with either program as the leader. Users work on all members while
 * root changes what they may do, and every response must follow the rules, whichever member gives it. Members are
 * replaced, and backups are restored by the other program.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { parseArgs } from 'node:util';
import { Random } from '../../../dist/base/random.js';
import { startCluster } from '../../harness/cluster.js';
import { snapshotFlags } from '../../harness/loaded-cluster/snapshots.js';
import { goProgram } from '../../harness/programs.js';
import { testSteps } from '../../harness/scenarios.js';
import { tempDir } from '../../harness/scope.js';
import { Steps } from './steps.js';

const { values: options } = parseArgs({
  options: { programs: { type: 'string', multiple: true }, seed: { type: 'string', default: '1' } },
});
const clusters = options.programs ?? ['etcd,etcd,quorate', 'etcd,quorate,quorate'];
const eachProgram = (steps) => ['quorate', 'etcd'].flatMap(steps);
// A build would block this process while the clusters run.
for (const name of ['etcd', 'etcdutl', 'bolt']) goProgram(name);

// The clusters wait for leases and members most of the time, so they run at the same time.
describe('auth', { concurrency: true }, () => {
  for (const [i, programs] of clusters.entries()) {
    test(`${programs} with ${i === 0 ? 'simple' : 'signed'} tokens`, { concurrency: 1 }, async (t) => {
      const secret = join(tempDir(t), 'secret');
      writeFileSync(secret, 'all members sign with this');
      const flags = [
        '--election-timeout=3000',
        // A new member soon needs a snapshot, because the log no longer has the first entries.
        ...snapshotFlags,
        '--strict-reconfig-check=false',
        '--bcrypt-cost=4',
        `--auth-token=${i === 0 ? 'simple' : `jwt,sign-method=HS256,priv-key=${secret}`}`,
      ];
      const cluster = await startCluster(t, { programs: programs.split(','), flags });
      const steps = new Steps(t, cluster, new Random(Number(options.seed)));
      await testSteps(t, [
        ['users are added, and auth is enabled', () => steps.begin()],
        ...eachProgram((program) => [
          [`led by ${program}`, () => steps.leadBy(program)],
          ['permissions change under load', () => steps.changeRules(80)],
          ['auth is disabled and enabled', () => steps.disableForAWhile()],
          ['a token of any member is valid on all', () => steps.exchangeTokens()],
          ['leases end', () => steps.endLeases()],
        ]),
        ...eachProgram((program) => [
          [`a new member of ${program} gets a snapshot`, () => steps.replace(program)],
          [`a backup of ${program} is restored`, (t) => steps.restore(t, program)],
        ]),
        ['all members hold the same', (t) => steps.end(t)],
      ]);
    });
  }
});
