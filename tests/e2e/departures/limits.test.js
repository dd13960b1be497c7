// Proves: where a member limits its clients and etcd does not, it outlives loads that end etcd, and heavy but honest
// clients get the same as from etcd. See `beside.js`. Needs root.
import { randomBytes } from 'node:crypto';
import { request } from 'node:http';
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
import { waitFor } from '../../harness/wait.js';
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

/** Resolves to the status, or to undefined if the connection breaks first. */
const post = (url, body, options) =>
  new Promise((resolve) => {
    request(url, { method: 'POST', agent: false, ...options }, (response) => resolve(response.resume().statusCode))
      .on('error', () => resolve(undefined))
      .end(body);
  });

async function startSmallMember(t, program) {
  const member = await Member.create(t, { program, flags: ['--unsafe-no-fsync'] });
  new ControlGroup(t, 'memory', member).limitMemory(256 * mib);
  await member.start().ready();
  return member;
}

/** Runs `load` against a member with 256 MiB, and says how it ended. */
const inSmallMember = (load) => async (t, program) => {
  const member = await startSmallMember(t, program);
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
  const creation = toBinary(input, create(input, { requestUnion: { case: 'createRequest', value: { key } } }));
  for (let round = 0; round < 200; round++) {
    const calls = times(100, () => client.open(Watch.method.watch, { message() {}, ended() {} }));
    for (const call of calls) call.send(creation);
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

beside('a JSON body that is larger than the memory', { quorate: 200, etcd: undefined }, async (t, program) => {
  const { url } = await startSmallMember(t, program);
  await post(`${url}/v3/kv/put`, `{"key":"a2V5","value":"${'A'.repeat(300 * mib)}"}`);
  return post(`${url}/v3/kv/put`, '{"key":"a2V5"}');
});

beside('a login beside a client that guesses', { quorate: 'first', etcd: 'last' }, async (t, program) => {
  const member = await startMember(t, { program });
  const client = await connect(t, member);
  await client.call(Auth.method.userAdd, { name: 'root', password: 'right' });
  await client.call(Auth.method.userGrantRole, { user: 'root', role: 'root' });
  await client.call(Auth.method.authEnable, {});
  const url = `${member.url}/v3/auth/authenticate`;
  let answered = 0;
  const guess = (i) =>
    post(url, JSON.stringify({ name: 'root', password: `wrong${i}` }), { localAddress: '127.0.0.2' }).then(
      () => answered++,
    );
  const guesses = times(100, guess);
  await Promise.race(guesses);
  // A busy etcd accepts connections slowly, so the login could overtake guesses that have not reached it yet.
  const started = () => member.metric('grpc_server_started_total(?=.grpc_method="Authenticate")', 60_000);
  if (program === 'etcd')
    await waitFor('the guesses to arrive', async () => (await started()) === guesses.length, 60_000);
  await client.call(Auth.method.authenticate, { name: 'root', password: 'right' });
  const answeredBefore = answered;
  await Promise.all(guesses);
  return answeredBefore < guesses.length / 2 ? 'first' : 'last';
});

beside(
  'a snapshot that nobody reads, beside overwrites',
  { quorate: 'written', etcd: 'NOSPACE' },
  async (t, program) => {
    const member = await startMember(t, { program, flags: [`--quota-backend-bytes=${100 * mib}`] });
    const etcd = member.connect();
    const overwrite = async () => {
      let revision;
      for (let n = 0; n < 30; n++) ({ revision } = await etcd.put(`key/${n}`, randomBytes(mib)));
      await etcd.compact(revision, { physical: true });
    };
    await overwrite();
    // The download stalls as soon as the buffers between the member and this process are full.
    await new Promise((resolve) => {
      const download = request(`${member.url}/v3/maintenance/snapshot`, { method: 'POST' }, resolve);
      download.on('error', () => {}).end('{}');
      defer(t, () => void download.destroy());
    });
    try {
      for (let round = 0; round < 6; round++) await overwrite();
      return 'written';
    } catch ({ message }) {
      return /space exceeded/.test(message) ? 'NOSPACE' : message;
    }
  },
);
