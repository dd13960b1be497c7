// Proves: the checks that ask other members also reach one that is far away, over TLS.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Certificates } from '../../harness/certificates.js';
import { outputOf } from '../../harness/processes.js';
import { startWithReplicas } from '../../harness/replicas.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

test('a distant replica', async (t) => {
  const certificates = new Certificates(tempDir(t));
  const options = { programs: ['quorate'], replicas: 1, faultyLinks: true, flags: ['--ui=on'], certificates };
  const { cluster } = await startWithReplicas(t, options);
  const [voter, replica] = cluster.members;
  // The links do not delay TCP's handshake, so a new connection takes as long as on a network with 400 ms.
  cluster.links.delay(voter, replica, 300);
  cluster.links.delay(replica, voter, 300);

  await t.test('answers on the dashboard', async () => {
    const files = ['--cacert', 'authority.crt', '--cert', 'good.crt', '--key', 'good.key'];
    const curl = ['curl', '--silent', '--noproxy', '*', ...files, `${voter.url}/quorate/cluster`];
    const states = async () => {
      await sleep(500);
      return JSON.parse(await outputOf(curl, { cwd: certificates.dir })).members.map(({ state }) => state);
    };
    await waitFor('the distance to be measured', async () => !(await states()).includes('silent'));
    deepEqual(await states(), ['answers', 'answers']);
  });

  await t.test('refuses --force-new-cluster while the voter runs', async () => {
    await replica.stop();
    replica.flags = [...replica.flags, '--force-new-cluster'];
    cluster.start(replica);
    equal(await Promise.race([replica.process.exited, voter.process.exited]), 1);
    match(replica.process.stderr, /would remove members that are still running: m1/);
  });
});
