// Proves: with the commands and the configuration in the guide to Patroni, it runs a primary on the tutorial's secured
// cluster. Only the ports and the paths are changed.
import { match } from 'node:assert/strict';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { blocksOf } from '../../../tools/docs/code-blocks.js';
import { installPatroni, startPatroni } from '../../chaos/matrix/failover/patroni.js';
import { freePort } from '../../harness/member.js';
import { startProcess } from '../../harness/processes.js';
import { root } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';
import { pasted } from '../../harness/shells.js';
import { waitFor } from '../../harness/wait.js';

test('Patroni on a cluster with TLS and users', async (t) => {
  await installPatroni();
  const ports = new Map();
  for (let port = 2379; port <= 2384; port++) ports.set(String(port), await freePort());
  const codeOf = (page) =>
    blocksOf(page).map(({ code }) => code.replace(/\b23\d\d\b/g, (port) => ports.get(port) ?? port));
  const tutorial = codeOf('docs/tutorials/secure-cluster.md');
  const stop = tutorial.pop();
  const [setUp, config, check] = codeOf('docs/how-to/patroni.md');
  const cwd = tempDir(t);
  symlinkSync(join(root, 'bin'), join(cwd, 'bin'));
  const pause = 'echo ready; until [ -e started ]; do sleep 0.2; done';
  const script = ['set -e', ...tutorial, setUp, pause, check, stop, 'wait', 'echo stopped'].join('\n');
  const env = { ETCDCTL_COMMAND_TIMEOUT: '1m', ETCD_ELECTION_TIMEOUT: '10000' };
  const shell = startProcess(t, pasted('bash', script), { cwd, env, group: true });
  const printed = (word) =>
    waitFor(
      () => `"${word}" after:\n${shell.tail}`,
      () => shell.stdout.endsWith(`${word}\n`),
      240_000,
    );

  await printed('ready');
  const { etcd3 } = parse(config.replaceAll('certs/', `${cwd}/certs/`));
  const patroni = await startPatroni(t, [], join(cwd, 'patroni.log'), etcd3);
  await patroni.checkPrimary();
  writeFileSync(join(cwd, 'started'), '');
  await printed('stopped');
  match(shell.stdout, /^\/service\/accounts\/leader\nonly$/m);
});
