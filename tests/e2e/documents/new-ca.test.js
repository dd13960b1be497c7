// Proves: a running cluster changes its CA in the three steps of docs/how-to/tls.md, and then rejects the old one.
import { equal, notEqual } from 'node:assert/strict';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { Certificates } from '../../harness/certificates.js';
import { startCluster } from '../../harness/cluster.js';
import { run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';

test('the CA is replaced while the cluster runs', async (t) => {
  const [current, next] = [new Certificates(tempDir(t)), new Certificates(tempDir(t))];
  const { members } = await startCluster(t, { certificates: current });
  const caFile = current.path('authority.crt');
  const put = async (member, name = 'good', timeout = '1m') => {
    const tls = [`--cacert=${caFile}`, `--cert=${current.path(`${name}.crt`)}`, `--key=${current.path(`${name}.key`)}`];
    const flags = [`--endpoints=${member.url}`, `--command-timeout=${timeout}`, ...tls];
    return (await run(commandOf('quoratectl', ...flags, 'put', 'a', '1'))).stdout;
  };
  /** The member must connect again to two others that have not been restarted since the step. */
  const check = async (member) => {
    await member.restart();
    for (const each of members) equal(await put(each), 'OK\n');
  };
  current.issue('old');

  const newCa = readFileSync(next.path('authority.crt'), 'utf8');
  writeFileSync(caFile, readFileSync(caFile, 'utf8') + newCa);
  await check(members[0]);

  for (const name of [...members.map((member) => member.name), 'good']) {
    const path = next.issue(name, { hosts: ['127.0.0.1'] });
    for (const ending of ['crt', 'key']) copyFileSync(`${path}.${ending}`, current.path(`${name}.${ending}`));
  }
  await check(members[1]);
  equal(await put(members[0], 'old'), 'OK\n');

  writeFileSync(caFile, newCa);
  await check(members[2]);
  notEqual(await put(members[0], 'old', '2s'), 'OK\n');
});
