// Proves: nobody sees a process that was told to stop before it was there, and closing its client lets a process end.
import { equal, rejects } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { connect, type Etcd } from '../../client/index.js';
import { startTestedClient } from '../../host/fixtures/member.js';
import { Relay } from '../../testing/relay.js';
import { fleet, service, tasks } from '../index.js';

const { member, etcd, access } = await startTestedClient({ heartbeatMs: 20 });

const starters: Record<string, (etcd: Etcd, signal: AbortSignal) => Promise<unknown>> = {
  instance: (etcd, signal) => service(etcd, 'instance').register('a:1', { signal }),
  worker: (etcd, signal) => tasks(etcd, 'worker').work(() => {}, { signal }),
  machine: (etcd, signal) => fleet(etcd, 'machine').join('a', () => 'fine', { signal }),
};

for (const [what, start] of Object.entries(starters)) {
  test(`no ${what} appears after an abort`, async () => {
    await rejects(start(etcd, AbortSignal.abort(new Error('too late'))), /too late/);

    using relay = await Relay.to(member.clientUrl);
    await using behind = connect(relay.url, access);
    await behind.get('connected');
    relay.stick();
    const stop = new AbortController();
    const started = rejects(start(behind, stop.signal), /told to stop/);
    stop.abort(new Error('told to stop'));
    await started;
    relay.resume();
    await behind.get('connected');
    equal(await etcd.count({ prefix: `${what}/` }), 0);
  });
}

test('a process ends when it closes its client, whatever it takes part in', async () => {
  const code = `
    import { connect } from '${new URL('../../client/index.js', import.meta.url)}';
    import { fleet, schedule, service, tasks } from '${new URL('../index.js', import.meta.url)}';
    const etcd = connect('${member.clientUrl}', ${JSON.stringify(access)});
    await fleet(etcd, 'machines').join('a', () => 'fine');
    await service(etcd, 'shop').register('a:1');
    await tasks(etcd, 'jobs').work(() => {});
    schedule(etcd, 'reports', '0 3 * * *', () => {});
    for (const view of [fleet(etcd, 'machines').view(), service(etcd, 'shop').instances()]) await view.ready;
    await etcd.close();`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', code], { stdio: 'inherit' });
  const [status] = await once(child, 'close');
  equal(status, 0);
});
