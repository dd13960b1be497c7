// Proves: the manual's commands and the members of the Compose file work under a real Docker Engine. No base image can
// be pulled, so the first stage of the Dockerfile, Prometheus and Grafana do not run.
import { deepEqual, equal, match, notEqual } from 'node:assert/strict';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../../dist/client/index.js';
import { version } from '../../../tools/release/targets.js';
import { shellBlocksOf } from '../../harness/manual.js';
import { outputOf, run, startProcess } from '../../harness/processes.js';
import { root } from '../../harness/programs.js';
import { releaseFolder } from '../../harness/release-artifacts.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { docker, startEngine } from './engine.js';

const file = { after };
process.env.HOME = tempDir(file);
await startEngine(file);

const image = `quorate:${version}`;
const [load, start] = shellBlocksOf('install.md').get('Container image')[0].split('\n');
await outputOf(['sh', '-c', load], { cwd: releaseFolder });

function clientOf(t, port) {
  const etcd = connect(`http://127.0.0.1:${port}`, { requestTimeoutMs: 60_000, dialTimeoutMs: 60_000 });
  defer(t, () => etcd.close());
  return etcd;
}

async function runContainer(t, command) {
  const client = startProcess(t, ['sh', '-c', `exec ${command}`]);
  await waitFor('the member', () => !client.isRunning || client.stderr.includes('serving client traffic'));
  match(client.stderr, /serving client traffic/);
  const id = (await docker('ps', '--latest', '--quiet')).trim();
  defer(t, () => docker('rm', '--force', id));
  return { id, client };
}

const healthy = (id) =>
  waitFor(`${id} to be healthy`, async () => {
    await sleep(1000);
    return (await docker('inspect', '--format={{.State.Health.Status}}', id)) === 'healthy\n';
  });

test("the manual's container serves, becomes healthy, locks its volume, stops cleanly and keeps its data", async (t) => {
  const { id, client } = await runContainer(t, start);
  await clientOf(t, 2379).put('greeting', 'hello');
  match(await (await fetch('http://127.0.0.1:2379/ui/')).text(), /<title>Quorate/);
  const second = await run(['docker', 'run', '--rm', '-v', 'quorate:/var/lib/quorate', image, '--name=a']);
  notEqual(second.code, 0);
  match(second.stderr, /is in use by/);
  await healthy(id);
  await docker('stop', id);
  equal(await client.ended(), 0);
  const again = await runContainer(t, start);
  equal(await docker('exec', again.id, 'etcdctl', 'get', 'greeting'), 'greeting\nhello\n');
});

// Like etcd, a member ends by raising the signal again, unless it is process 1.
for (const [args, exitCode] of [
  [`--read-only --user 65532:65532 --cap-drop ALL --memory 256m ${image}`, 0],
  [`--init ${image} /usr/local/bin/etcd`, 130],
])
  test(`docker run ${args}`, async (t) => {
    const { id, client } = await runContainer(t, `docker run ${args}`);
    await docker('exec', id, 'etcdctl', 'put', 'a', 'b');
    equal(await docker('exec', id, 'etcdctl', 'get', 'a'), 'a\nb\n');
    equal(await client.stop('SIGINT'), exitCode);
    match(client.stderr, /received signal; shutting down/);
  });

test('three members under Compose survive the kill of their leader, which then catches up', async (t) => {
  const dockerfile = readFileSync(join(root, 'deploy', 'Dockerfile'), 'utf8');
  const lastStage = dockerfile.slice(dockerfile.lastIndexOf('\nFROM '));
  const cwd = tempDir(t);
  cpSync(join(root, 'deploy'), join(cwd, 'deploy'), { recursive: true });
  writeFileSync(join(cwd, 'deploy', 'Dockerfile'), `FROM scratch AS build\nCOPY --from=${image} / /rootfs${lastStage}`);
  const compose = (...args) => outputOf(['docker-compose', '-f', 'deploy/compose.yaml', ...args], { cwd });
  defer(t, () => compose('down', '--volumes'));
  await compose('up', '--build', '--wait', 'm1', 'm2', 'm3');

  const ports = { m1: 2379, m2: 2381, m3: 2383 };
  const leaderAmong = (names) =>
    waitFor('a leader', async () => {
      await sleep(200);
      for (const name of names) {
        const metrics = await (await fetch(`http://127.0.0.1:${ports[name]}/metrics`)).text();
        if (/^etcd_server_is_leader 1$/m.test(metrics)) return name;
      }
    });
  const leader = await leaderAmong(Object.keys(ports));
  await clientOf(t, ports[leader]).put('/before', '');
  await compose('kill', leader);
  equal(await docker('wait', `quorate-${leader}-1`), '137\n');
  const survivors = Object.keys(ports).filter((name) => name !== leader);
  await leaderAmong(survivors);
  for (const name of survivors) await clientOf(t, ports[name]).put(`/${name}`, '');
  await compose('start', leader);
  await healthy(`quorate-${leader}-1`);
  for (const port of Object.values(ports)) {
    const { pairs } = await clientOf(t, port).list({ prefix: '/' });
    deepEqual(
      pairs.map(({ key }) => key.slice(1)),
      ['before', ...survivors],
    );
  }
});
