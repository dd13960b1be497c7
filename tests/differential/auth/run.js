/**
 * `node tests/differential/auth/run.js [--kinds go,go,quorate] [--seed 1]`
 *
 * Tests users, roles and permissions on mixed clusters, with either kind as the leader. Users work on all members while
 * root changes what they may do, and every answer must follow the rules, whichever member gives it. Members are replaced,
 * and backups are restored by the other program.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { buildSuite, end, play } from '../../harness/go-cluster.js';
import { goProgram, root } from '../../harness/programs.js';

const { values: options } = parseArgs({
  options: { kinds: { type: 'string', default: '' }, seed: { type: 'string', default: '1' } },
});
const clusters = options.kinds === '' ? ['go,go,quorate', 'go,quorate,quorate'] : [options.kinds];
const work = buildSuite('auth');
const secret = join(work, 'secret');
writeFileSync(secret, 'all members sign with this');
const tokenKinds = ['simple', `jwt,sign-method=HS256,priv-key=${secret}`];
const etcdutl = goProgram('etcdutl');

const tools = [`-etcdutl=${etcdutl}`, `-quorateutl=${join(root, 'bin', 'quorateutl.js')}`];
// The clusters wait for leases and members most of the time, so they run at the same time.
const ended = await Promise.all(
  clusters.map((kinds, i) => {
    const flags = [`-kinds=${kinds}`, `-tokens=${tokenKinds[i]}`, `-seed=${options.seed}`];
    return play(work, 'auth', kinds.replaceAll(',', '-'), [...flags, ...tools], (line) =>
      console.log(`${kinds}  ${line}`),
    );
  }),
);
const passed = ended.filter(Boolean).length;
end(work, 'auth', passed, clusters.length - passed);
