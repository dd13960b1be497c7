// Proves: where a member limits its clients and etcd does not, it outlives loads that end etcd, and heavy but honest
// clients get the same as from etcd. See `beside.js`. Needs root.
import { createConnection } from 'node:net';
import { join } from 'node:path';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { Auth, KV, Maintenance, Watch } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { Client } from '../../harness/client.js';
import { ControlGroup } from '../../harness/control-group.js';
import { Member, startMember } from '../../harness/member.js';
import { requireRoot } from '../../harness/root.js';
import { defer } from '../../harness/scope.js';
import { SmallDisk } from '../../harness/small-disk.js';
import { beside } from './beside.js';

requireRoot('for control groups and small disks');
const mib = 1 << 20;
const key = Buffer.from('key');
const longKey = (n) => Buffer.from(`key/${n}`.padEnd(mib, '.'));
const times = (length, make) => Array.from({ length }, (_, i) => make(i));

async function connect(t, { port }) {
  const client = await Client.connect(port);
  defer(t, () => client.close());
  return client;
}

/** Runs `load` against a member with 256 MiB, and says how it ended. */
const inSmallMember = (load) => async (t, program) => {
  const member = await Member.create(t, { program, flags: ['--unsafe-no-fsync'] });
  new ControlGroup(t, 'memory', member).limitMemory(256 * mib);
  await member.start().ready();
  const error = await load(await connect(t, member)).then(
    () => undefined,
    ({ message }) => message,
  );
  if (error === undefined) return 'served';
  if (/space exceeded|too many watchers/.test(error)) return 'refused';
  return (await member.process.exited) === 'SIGKILL' ? 'killed' : error;
};

beside(
  'keys that outgrow the memory',
  { quorate: 'refused', etcd: 'killed' },
  inSmallMember(async (client) => {
    for (let n = 0; n < 500; n++) await client.call(KV.method.put, { key: longKey(n) });
  }),
);

beside(
  'watchers that outgrow the memory',
  { quorate: 'refused', etcd: 'killed' },
  inSmallMember(async (client) => {
    const { input, output } = Watch.method.watch;
    let waiter;
    const call = client.open(Watch.method.watch, {
      message: (_call, chunk, start, end) => waiter.resolve(fromBinary(output, chunk.slice(start, end))),
      ended: (_call, _code, text) => waiter.reject(new Error(text)),
    });
    for (let n = 0; n < 500; n++) {
      const response = new Promise((resolve, reject) => (waiter = { resolve, reject }));
      call.send(
        toBinary(input, create(input, { requestUnion: { case: 'createRequest', value: { key: longKey(n) } } })),
      );
      const { canceled, cancelReason } = await response;
      if (canceled) throw new Error(cancelReason);
    }
  }),
);

beside(
  'a log of large values',
  { quorate: 'served', etcd: 'killed' },
  inSmallMember(async (client) => {
    for (let n = 0; n < 400; n++) await client.call(KV.method.put, { key, value: Buffer.alloc(mib, n) });
  }),
);

beside(
  'more large lists at once than fit in memory',
  { quorate: 'served', etcd: 'killed' },
  inSmallMember(async (client) => {
    for (let n = 0; n < 20; n++)
      await client.call(KV.method.put, { key: Buffer.from(`key/${n}`), value: Buffer.alloc(mib) });
    await Promise.all(times(30, () => client.call(KV.method.range, { key, rangeEnd: Buffer.from('kez') })));
  }),
);

beside(
  'deletions while another program keeps the disk full',
  { quorate: 'work', etcd: 'exits' },
  async (t, program) => {
    const disk = await SmallDisk.mount(t, { megabytes: 256 });
    const member = await startMember(t, { program, dataDir: join(disk.path, 'data') });
    const client = await connect(t, member);
    disk.fill();
    const longName = (n) => Buffer.from(`key/${n}`.padEnd(20_000, '.'));
    try {
      for (let n = 0; n < 50; n++) {
        await client.call(KV.method.put, { key: longName(n) }).catch(() => {});
        await client.call(KV.method.deleteRange, { key: longName(n) });
      }
      // etcd writes its database a moment later.
      await client.call(Maintenance.method.defragment, {});
      return 'work';
    } catch {
      await member.process.exited;
      return 'exits';
    }
  },
);

beside('a probe beside a client that leaks connections', { quorate: 'answered', etcd: 'hangs' }, async (t, program) => {
  const member = await Member.create(t, { program });
  member.wrap = (command) => ['prlimit', '--nofile=400', ...command];
  await member.start().ready();
  const open = () =>
    new Promise((resolve) => {
      const socket = createConnection(member.port, '127.0.0.1', resolve).on('error', resolve);
      defer(t, () => socket.destroy());
    });
  for (let i = 0; i < 300; i++) await open();
  return fetch(`${member.url}/livez`, { signal: AbortSignal.timeout(10_000) }).then(
    () => 'answered',
    () => 'hangs',
  );
});

beside('a client cancels 20,000 watches on one connection', { quorate: 'kept', etcd: 'kept' }, async (t, program) => {
  const client = await connect(t, await startMember(t, { program }));
  const { input } = Watch.method.watch;
  const request = toBinary(input, create(input, { requestUnion: { case: 'createRequest', value: { key } } }));
  for (let round = 0; round < 200; round++) {
    const calls = times(100, () => client.open(Watch.method.watch, { message() {}, ended() {} }));
    for (const call of calls) call.send(request);
    await client.call(KV.method.range, { key });
    for (const call of calls) call.cancel();
  }
  return client.call(KV.method.range, { key }).then(() => 'kept');
});

beside('forty of the largest puts at once in JSON', { quorate: [200], etcd: [200] }, async (t, program) => {
  const { url } = await startMember(t, { program });
  const body = JSON.stringify({ key: btoa('key'), value: Buffer.alloc(1.49 * mib).toString('base64') });
  const responses = await Promise.all(times(40, () => fetch(`${url}/v3/kv/put`, { method: 'POST', body })));
  return [...new Set(responses.map(({ status }) => status))];
});

beside('a fleet of 500 users logs in through one address', { quorate: 500, etcd: 500 }, async (t, program) => {
  const client = await connect(t, await startMember(t, { program, flags: ['--bcrypt-cost=4'] }));
  const users = times(500, (i) => ({ name: i === 0 ? 'root' : `user${i}`, password: `password${i}` }));
  await Promise.all(users.map((user) => client.call(Auth.method.userAdd, user)));
  await client.call(Auth.method.userGrantRole, { user: 'root', role: 'root' });
  await client.call(Auth.method.authEnable, {});
  const logins = await Promise.all(users.map((user) => client.call(Auth.method.authenticate, user)));
  return new Set(logins.map(({ token }) => token)).size;
});
