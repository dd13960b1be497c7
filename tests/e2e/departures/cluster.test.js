// Proves: where members do something by themselves that etcd does not, users gain from it. See `beside.js`.
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { createConnection, createServer } from 'node:net';
import { Random } from '../../../dist/base/random.js';
import { connect, retry } from '../../../dist/client/index.js';
import { AlarmRequest_AlarmAction, AlarmType, KV, Maintenance } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { newMessage } from '../../../dist/raft/message.js';
import { Writer } from '../../../dist/wire/proto/writer.js';
import { writeMessage } from '../../../dist/wire/raftpb/codec.js';
import { entryType, messageType } from '../../../dist/wire/raftpb/types.js';
import { damageLog, falsify } from '../../chaos/live-damage.js';
import { Client } from '../../harness/client.js';
import { startCluster, untilFollowerIsForgotten } from '../../harness/cluster.js';
import { freePort, Member, startMember } from '../../harness/member.js';
import { outputOf, startProcess } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { beside } from './beside.js';

const quickSnapshots = ['--snapshot-count=5', '--snapshot-catchup-entries=1'];
const startThree = (t, program, flags = []) => startCluster(t, { programs: Array(3).fill(program), flags });
const said = (member, text) => member.process.stderr.includes(text);
const idOf = async (member) => (await member.connect().maintenance.status()).memberId;
const ownValue = async (member) => (await member.connect().get('key', { serializable: true }))?.text();
/** Resolves to the name of the first condition that holds. */
const firstOf = (conditions) =>
  waitFor(Object.keys(conditions).join(' or '), async () => {
    for (const [name, holds] of Object.entries(conditions)) if (await holds()) return name;
    return false;
  });
const isHealthy = (member) =>
  fetch(`http://127.0.0.1:${member.metricsPort}/health`, { signal: AbortSignal.timeout(1000) }).then(
    (response) => response.ok,
    () => false,
  );

async function plainClient(t, { port }) {
  const client = await Client.connect(port);
  defer(t, () => client.close());
  return client;
}

beside(
  'a write that was forwarded to a leader that hangs',
  { quorate: 'done', etcd: 'timed out' },
  async (t, program) => {
    // The write must leave after the leader has stopped, and before the follower gives it up.
    const cluster = await startThree(t, program, ['--election-timeout=3000']);
    const leader = await cluster.leader();
    const client = await plainClient(
      t,
      cluster.members.find((member) => member !== leader),
    );
    leader.pause();
    const tasks = `/proc/${leader.process.pid}/task`;
    const isStopped = (task) => readFileSync(`${tasks}/${task}/stat`, 'utf8').includes(') T ');
    await waitFor('the leader to stop', () => readdirSync(tasks).every(isStopped));
    return client.call(KV.method.put, { key: Buffer.from('key') }).then(
      () => 'done',
      ({ message }) => /timed out/.exec(message)?.[0] ?? message,
    );
  },
);

beside('a leader stops while its first successor hangs', { quorate: true, etcd: false }, async (t, program) => {
  const cluster = await startThree(t, program);
  const leader = await cluster.leader();
  const [first, second] = cluster.members.filter((member) => member !== leader);
  // Both programs prefer the follower that has been connected for longest.
  await second.restart();
  await first.connect().get('key');
  first.pause();
  await leader.stop();
  return said(leader, 'leadership transfer finished');
});

beside('a member with an alarm is removed', { quorate: 0, etcd: 1 }, async (t, program) => {
  const cluster = await startThree(t, program, ['--strict-reconfig-check=false']);
  const leader = await cluster.leader();
  const memberID = await idOf(cluster.members.find((member) => member !== leader));
  const client = await plainClient(t, leader);
  await client.call(Maintenance.method.alarm, {
    action: AlarmRequest_AlarmAction.ACTIVATE,
    memberID,
    alarm: AlarmType.NOSPACE,
  });
  await leader.connect().cluster.remove(memberID);
  return (await client.call(Maintenance.method.alarm, {})).alarms.length;
});

beside(
  'a member has lost its disk, and its peers are silent',
  { quorate: 'waits', etcd: 'starts' },
  async (t, program) => {
    const { members } = await startThree(t, program);
    await Promise.all(members.map((member) => member.stop('SIGKILL')));
    const [lost] = members;
    rmSync(lost.dataDir, { recursive: true });
    lost.start();
    return firstOf({ starts: () => said(lost, 'starting local member'), waits: () => said(lost, 'waiting for peers') });
  },
);

beside('--force-new-cluster while the others run', { quorate: 'refused', etcd: 'splits' }, async (t, program) => {
  const [member] = (await startThree(t, program)).members;
  await member.stop();
  member.flags = ['--force-new-cluster'];
  member.start();
  return firstOf({
    splits: () => said(member, 'forcing restart member') || said(member, 'restarting local member'),
    refused: () => !member.process.isRunning,
  });
});

beside('two of three bootstrap again beside the last copy', { quorate: 10, etcd: 0 }, async (t, program) => {
  const cluster = await startThree(t, program, quickSnapshots);
  const [survivor, ...others] = cluster.members;
  for (let i = 0; i < 10; i++) await survivor.connect().put(`old/${i}`, 'acknowledged');
  await cluster.stop();
  for (const member of others) {
    rmSync(member.dataDir, { recursive: true });
    if (program === 'quorate') member.flags = [...member.flags, '--allow-absent-members'];
  }
  await Promise.all(others.map((member) => cluster.start(member).ready()));
  // The new history overtakes the old one in term and length.
  for (let round = 0; round < 4; round++) {
    const leader = await cluster.leader();
    await leader.connect().maintenance.moveLeader(await idOf(others.find((member) => member !== leader)));
  }
  const etcd = others[0].connect();
  for (let i = 0; i < 150; i++) await etcd.put(`new/${i}`, 'acknowledged');
  cluster.start(survivor);
  await firstOf({
    joined: () => isHealthy(survivor),
    halted: async () => (await etcd.maintenance.alarms()).length > 0,
  });
  await cluster.stop();
  survivor.flags = ['--force-new-cluster'];
  await cluster.start(survivor).ready();
  return (await survivor.connect().list({ prefix: 'old/' })).pairs.length;
});

beside('the log of a follower is damaged', { quorate: 'repaired', etcd: 'cannot start' }, async (t, program) => {
  const cluster = await startThree(t, program);
  const leader = await cluster.leader();
  const [member, other] = cluster.members.filter((each) => each !== leader);
  for (let i = 0; i < 100; i++) await member.connect().put(`key/${i}`, 'value'.repeat(100));
  await member.stop('SIGKILL');
  await other.connect().put('later', '');
  damageLog(member, new Random(1));
  cluster.start(member);
  return firstOf({ 'cannot start': () => !member.process.isRunning, repaired: () => isHealthy(member) });
});

beside(
  'the data of one member is silently wrong',
  { quorate: 'the-right-value', etcd: 'the-wrong-value' },
  async (t, program) => {
    const cluster = await startThree(t, program, program === 'quorate' ? ['--hash-check-interval=300ms'] : []);
    const [member] = cluster.members;
    await member.connect().put('key', 'the-right-value');
    await cluster.stop();
    falsify(member, 'the-right-value', 'the-wrong-value');
    for (const each of cluster.members) cluster.start(each);
    if (program === 'quorate') await waitFor('the repair', () => said(member, '"repaired this member"'));
    await member.ready();
    return ownValue(member);
  },
);

beside(
  'states that never existed, as read while a snapshot is installed',
  { quorate: [], etcd: [] },
  async (t, program) => {
    const cluster = await startCluster(t, {
      programs: Array(3).fill(program),
      flags: quickSnapshots,
      faultyLinks: true,
    });
    const leader = await cluster.leader();
    const behind = cluster.members.find((member) => member !== leader);
    const [etcd, own] = [leader.connect(), behind.connect()];
    const count = () => own.count({ prefix: 'key/' }, { serializable: true });
    const seen = new Set([await count()]);
    for (const peer of cluster.members.filter((member) => member !== behind)) {
      cluster.links.blackhole(peer, behind);
      cluster.links.cut(peer, behind);
    }
    await untilFollowerIsForgotten(etcd);
    for (let i = 0; i < 3000; i += 100)
      await etcd
        .txn()
        .then(...Array.from({ length: 100 }, (_, k) => etcd.at(`key/${i + k}`).put('value'.repeat(200))))
        .commit();
    for (let i = 0; i < 150; i++) await etcd.put('other', '');
    cluster.links.heal();
    await waitFor('the keys', async () => seen.add(await count()).has(3000));
    return (await behind.snapshotsReceived()) > 0 ? [...seen].filter((keys) => keys % 100 !== 0) : 'no snapshot';
  },
);

beside('the last member of etcd 3.6 is replaced', { quorate: '3.6.0', etcd: '3.7.0' }, async (t, program) => {
  const member = await startMember(t, { program: 'etcd-3.6' });
  const version = async () => (await (await fetch(`${member.url}/version`)).json()).etcdcluster;
  await waitFor('the version', async () => (await version()) === '3.6.0');
  await member.stop();
  member.program = program;
  await member.start().ready();
  // A leader checks the version every four seconds.
  await waitFor('a new version', async () => (await version()) !== '3.6.0', 10_000).catch(() => {});
  return version();
});

beside('a user loses the permission for a running watch', { quorate: 'ends', etcd: 'secret' }, async (t, program) => {
  const member = await startMember(t, { program, flags: ['--bcrypt-cost=4'] });
  const ctl = (...args) => outputOf(commandOf('quoratectl', `--endpoints=${member.endpoint}`, ...args));
  for (const line of [
    'user add root:pw',
    'user grant-role root root',
    'user add ada:pw',
    'role add reader',
    'role grant-permission reader read key',
    'user grant-role ada reader',
    'auth enable',
  ])
    await ctl(...line.split(' '));
  const watch = startProcess(
    t,
    commandOf('etcdctl', `--endpoints=${member.endpoint}`, '--user=ada:pw', 'watch', 'key'),
  );
  await waitFor('the watcher', async () => (await member.metric('etcd_debugging_mvcc_watcher_total')) > 0);
  await ctl('--user=root:pw', 'user', 'revoke-role', 'ada', 'reader');
  await ctl('--user=root:pw', 'put', 'key', 'secret');
  return firstOf({ secret: () => watch.stdout.includes('secret'), ends: () => !watch.isRunning });
});

beside('authentication is enabled under a running watch', { quorate: 'secret', etcd: 'secret' }, async (t, program) => {
  const member = await startMember(t, { program, flags: ['--bcrypt-cost=4'] });
  const ctl = (...args) => outputOf(commandOf('quoratectl', `--endpoints=${member.endpoint}`, ...args));
  await ctl('user', 'add', 'root:pw');
  await ctl('user', 'grant-role', 'root', 'root');
  const command = commandOf('etcdctl', `--endpoints=${member.endpoint}`, '--user=root:pw', 'watch', 'key');
  const watch = startProcess(t, command);
  await waitFor('the watcher', async () => (await member.metric('etcd_debugging_mvcc_watcher_total')) > 0);
  await ctl('auth', 'enable');
  await ctl('--user=root:pw', 'put', 'key', 'secret');
  return firstOf({ secret: () => watch.stdout.includes('secret'), ends: () => !watch.isRunning });
});

/** Sets the password of a user who watches with Go's client and with ours, and tells what the two then see. */
async function watchAcrossPassword(t, program, password) {
  const member = await startMember(t, { program, flags: ['--bcrypt-cost=4'] });
  const { auth } = member.connect();
  for (const name of ['root', 'ada']) {
    await auth.addUser(name, 'pw');
    await auth.grantRole(name, 'root');
  }
  await auth.enable();
  const [root, ada] = ['root', 'ada'].map((user) => connect(member.endpoint, { auth: { user, password: 'pw' } }));
  defer(t, () => Promise.all([root.close(), ada.close()]));
  const go = startProcess(t, commandOf('etcdctl', `--endpoints=${member.endpoint}`, '--user=ada:pw', 'watch', 'key'));
  const ours = ada.watch('key');
  await waitFor('the watchers', async () => (await member.metric('etcd_debugging_mvcc_watcher_total')) > 1);
  await root.auth.changePassword('ada', password);
  await root.put('key', 'secret');
  const seenByOurs = await ours.next().then(
    ({ value }) => value.pair.text(),
    (error) => (error.is('authFailed') ? 'refused' : error.message),
  );
  const seenByGo = await firstOf({
    secret: () => go.stdout.includes('secret'),
    refused: () => go.stderr.includes('authentication failed'),
  });
  return `${seenByGo}, ${seenByOurs}`;
}

beside(
  'a watching user is given the same password',
  { quorate: 'secret, secret', etcd: 'secret, secret' },
  (t, program) => watchAcrossPassword(t, program, 'pw'),
);

beside(
  'a watching user is given another password',
  { quorate: 'refused, refused', etcd: 'secret, secret' },
  (t, program) => watchAcrossPassword(t, program, 'new'),
);

beside('each member behind a gRPC proxy hangs in turn', { quorate: 'events', etcd: 'silence' }, async (t, program) => {
  const cluster = await startThree(t, program);
  const address = `127.0.0.1:${await freePort()}`;
  const flags = [`--listen-addr=${address}`, `--advertise-client-url=${address}`, `--data-dir=${tempDir(t)}`];
  const endpoints = cluster.members.map(({ endpoint }) => endpoint);
  startProcess(t, commandOf(program, 'grpc-proxy', 'start', ...flags, `--endpoints=${endpoints}`));
  const client = connect(address, { requestTimeoutMs: 60_000, dialTimeoutMs: 60_000 });
  defer(t, () => client.close());
  const watch = client.watch('key');
  await watch.ready;
  let last;
  const follow = async () => {
    for await (const { pair } of watch) last = pair.text();
  };
  follow().catch(() => {});
  for (const hung of cluster.members) {
    hung.pause();
    const etcd = cluster.members.find((member) => member !== hung).connect();
    await retry(() => etcd.put('key', hung.name));
    if (!(await waitFor('the event', () => last === hung.name, 30_000).catch(() => false))) return 'silence';
    hung.resume();
    await hung.ready();
  }
  return 'events';
});

/** Forwards connections to `port`, and takes about a megabyte a second from each. */
async function narrowLink(t, port, listenPort) {
  const server = createServer((from) => {
    const to = createConnection(port, '127.0.0.1');
    for (const [one, other] of [
      [from, to],
      [to, from],
    ])
      one.on('error', () => {}).on('close', () => other.destroy());
    to.pipe(from);
    from.on('data', (bytes) => {
      to.write(bytes);
      from.pause();
      setTimeout(() => from.resume(), bytes.length / 1000);
    });
  });
  await new Promise((resolve) => server.listen(listenPort, '127.0.0.1', resolve));
  defer(t, () => void server.close());
}

beside('the leader changes during a snapshot', { quorate: 'canceled', etcd: 'sent in vain' }, async (t, program) => {
  const flags = [...quickSnapshots, '--strict-reconfig-check=false'];
  const cluster = await startCluster(t, { programs: [program, program], flags });
  const former = await cluster.leader();
  const nextId = await idOf(cluster.members.find((member) => member !== former));
  const etcd = former.connect();
  for (let i = 0; i < 150; i++) await etcd.put(`key/${i}`, randomBytes(60_000));
  const advertisedPeerPort = await freePort();
  const learner = await Member.create(t, { program, name: 'learner', flags, advertisedPeerPort });
  await narrowLink(t, learner.peerPort, advertisedPeerPort);
  await etcd.cluster.add([learner.peerUrl], { isLearner: true });
  cluster.join(learner);
  await waitFor('the transfer', () => said(learner, 'receiving database snapshot'));
  await etcd.maintenance.moveLeader(nextId);
  return firstOf({
    canceled: () => said(former, 'no longer leads'),
    'sent in vain': () => said(former, '"sent database snapshot"'),
  });
});

beside('a peer proposes an entry that nobody can read', { quorate: 'serves', etcd: 'exits' }, async (t, program) => {
  const cluster = await startThree(t, program);
  const leader = await cluster.leader();
  const client = await plainClient(t, leader);
  const { clusterId, memberId } = (await client.call(Maintenance.method.status, {})).header;
  const from = await idOf(cluster.members.find((member) => member !== leader));
  const entries = [{ type: entryType.normal, term: 0, index: 0, data: Uint8Array.of(0xff, 0xff, 0xff) }];
  const message = new Writer();
  writeMessage(message, { ...newMessage(messageType.prop, memberId), from, entries });
  const headers = {
    'X-Etcd-Cluster-ID': clusterId.toString(16),
    'X-Server-From': from.toString(16),
    'X-Server-Version': '3.7.5',
    'X-Min-Cluster-Version': '3.0.0',
  };
  const body = message.bytes.subarray(0, message.at);
  const { status } = await fetch(`${leader.peerUrl}/raft`, { method: 'POST', headers, body });
  if (status !== 204) return status;
  return client.call(KV.method.put, { key: Buffer.from('key') }).then(
    () => 'serves',
    () => leader.process.exited.then(() => 'exits'),
  );
});

for (const [how, end, outcomes] of [
  ['gives up', (_, caller) => caller.abort(), { quorate: 'deleted', etcd: 'deleted' }],
  ['loses its member to a kill', (member) => member.stop('SIGKILL'), { quorate: 'kept', etcd: 'kept' }],
  ['loses its member to a stop', (member) => member.stop(), { quorate: 'kept', etcd: 'deleted' }],
])
  beside(`the key of a waiting caller that ${how}, and keeps its lease`, outcomes, async (t, program) => {
    const cluster = await startThree(t, program);
    const leader = await cluster.leader();
    const member = cluster.members.find((each) => each !== leader);
    const etcd = leader.connect();
    const [holder, waiter] = [await etcd.lease(60), await etcd.lease(60)];
    const caller = new AbortController();
    const ask = ({ url }, path, { id }, signal) => {
      const body = JSON.stringify({ name: btoa(`names/${path}`), lease: String(id) });
      return fetch(`${url}/v3/${path}`, { method: 'POST', body, signal }).catch(() => {});
    };
    const count = async () => (await etcd.list({ prefix: 'names/' })).pairs.length;
    for (const path of ['lock/lock', 'election/campaign']) {
      await ask(leader, path, holder);
      void ask(member, path, waiter, caller.signal);
    }
    await waitFor('the waiters', async () => (await count()) === 4);
    await end(member, caller);
    if (member.process.isRunning) await waitFor('the deletions', async () => (await count()) === 2);
    await etcd.put('last', '');
    return { 2: 'deleted', 4: 'kept' }[await count()];
  });
