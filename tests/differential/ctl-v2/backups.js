/**
 * `backup` of both programs, from the data directory of a running etcd 3.4. Another etcd starts on each result, and must
 * have the same keys.
 */
import { join } from 'node:path';
import { startMember } from '../../harness/member.js';
import { run } from '../../harness/processes.js';
import { processScope } from '../../harness/scope.js';
import { ask } from '../v2/client.js';
import { masked } from '../v2/compare.js';

const everything = { path: '/v2/keys/?recursive=true&sorted=true' };

/** `programs`: the folders with the programs, by name. Resolves to what is wrong. */
export async function tryBackups({ work, programs }) {
  const start = (name, flags) =>
    startMember(processScope, { program: 'etcd-3.4', dataDir: join(work, name), flags: ['--enable-v2', ...flags] });
  const faults = [];
  // With snapshots, some keys are in a file and others in the log. There is none before the first ten entries.
  for (const [round, count] of [3, 60].entries()) {
    const server = await start(`source-${round}`, ['--snapshot-count=10']);
    for (let i = 0; i < count; i++) {
      await ask(server.port, { method: 'PUT', path: `/v2/keys/dir-${i % 7}/${i % 20}`, form: `value=${i}` });
      await ask(server.port, { method: 'POST', path: '/v3/kv/put', form: '{"key":"YQ=="}', type: 'application/json' });
    }
    const before = masked((await ask(server.port, everything)).body);
    for (const [name, folder] of Object.entries(programs)) {
      const copy = `copy-${round}-${name}`;
      const flags = [`--data-dir=${join(work, `source-${round}`)}`, `--backup-dir=${join(work, copy)}`];
      const { code, stderr } = await run([join(folder, 'etcdctl'), 'backup', ...flags], { env: { ETCDCTL_API: '2' } });
      if (code !== 0) {
        faults.push(`${name} backup: ${stderr}`);
        continue;
      }
      const copied = await start(copy, ['--force-new-cluster']);
      const after = masked((await ask(copied.port, everything)).body);
      if (after !== before) faults.push(`${name} backup:\n    before: ${before}\n    after:  ${after}`);
      await copied.stop();
    }
    await server.stop();
  }
  return faults;
}
