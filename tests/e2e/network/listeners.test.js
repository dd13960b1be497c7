// Proves: like etcd's, every listener on a wildcard accepts both families, and addresses are read and logged alike.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { waitFor } from '../../harness/wait.js';
import { start, untilPut } from './machine.js';

const answers = (url) =>
  fetch(url).then(
    ({ ok }) => ok,
    () => false,
  );

/** The addresses in the log lines with this message. */
const logged = ({ stderr }, message) =>
  stderr.split('\n').flatMap((line) => (line.includes(`"msg":"${message}`) ? JSON.parse(line).address : []));

for (const program of ['etcd', 'quorate']) {
  test(`${program}: wildcards`, async (t) => {
    const member = start(t, [
      program,
      ...['--listen-client-urls=http://0.0.0.0:2379', '--advertise-client-urls=http://[::1]:2379'],
      ...['--listen-client-http-urls=http://[::]:2378', '--listen-peer-urls=http://0.0.0.0:2380'],
      '--listen-metrics-urls=http://0.0.0.0:2381',
    ]);
    await untilPut(program, ['--endpoints=[::1]:2379']);
    const through = ['start', '--endpoints=[0:0:0:0:0:0:0:1]:2379'];
    start(t, [program, 'grpc-proxy', ...through, '--listen-addr=0.0.0.0:4001', '--metrics-addr=http://0.0.0.0:4011']);
    start(t, [program, 'grpc-proxy', ...through, '--listen-addr=:4002']);
    start(t, [program, 'gateway', ...through, '--listen-addr=0.0.0.0:4003']);
    for (const host of ['[::1]', '127.0.0.1']) {
      for (const port of [2379, 4001, 4002, 4003]) await untilPut(program, [`--endpoints=${host}:${port}`]);
      for (const page of ['2378/version', '2380/version', '2381/livez', '4011/proxy/metrics'])
        await waitFor(`${host}:${page}`, () => answers(`http://${host}:${page}`), 60_000);
    }
    deepEqual(logged(member, 'serving peer traffic'), ['[::]:2380']);
    deepEqual(logged(member, 'serving client traffic').toSorted()[1], '[::]:2379');
  });

  test(`${program}: spellings of an address`, async (t) => {
    const member = start(t, [
      program,
      ...['--listen-client-urls=http://[::FFFF:127.0.0.1]:2379', '--advertise-client-urls=http://127.0.0.1:2379'],
      ...['--listen-peer-urls=http://[0:0::01]:2380', '--initial-advertise-peer-urls=http://[0::1]:2380'],
      '--initial-cluster=default=http://[::0:1]:2380',
    ]);
    await untilPut(program, ['--endpoints=:2379']);
    deepEqual(logged(member, 'serving peer traffic'), ['[::1]:2380']);
    deepEqual(logged(member, 'serving client traffic'), ['127.0.0.1:2379']);
  });

  test(`${program}: hosts that a member cannot listen on`, async (t) => {
    for (const host of ['', '127.1', '010.0.0.1', '[fe80::1%25lo]']) {
      const member = start(t, [program, `--listen-peer-urls=http://${host}:2380`]);
      equal(await member.exited, 1);
      match(member.stderr, /expected IP in URL for binding/);
    }
  });
}

test('the HTTP proxy accepts IPv6 too', async (t) => {
  start(t, ['quorate', '--enable-v2', '--listen-peer-urls=http://0.0.0.0:2380']);
  await untilPut('quorate', []);
  start(t, [
    'quorate',
    '--proxy=on',
    '--listen-client-urls=http://0.0.0.0:4001',
    '--initial-cluster=default=http://[::1]:2380',
  ]);
  await waitFor('the proxy', () => answers('http://[::1]:4001/v2/keys/'), 60_000);
});
