// Proves: the doctor compares the data of all members, and distinguishes diverged members from lagging ones.
import { deepEqual, equal, match } from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { utf8 } from '../../../base/bytes.js';
import { processClock } from '../../../client/fixtures/process-clock.js';
import { connect } from '../../../client/index.js';
import { openStoppedValues } from '../../../disk/offline/scratch-values.js';
import { committed } from '../../../disk/values/stored-values.js';
import { KeyValue } from '../../../gen/api.js';
import { type EmbeddedMember, startMember } from '../../../host/embed.js';
import { startTestedProxy } from '../../../host/fixtures/proxy.js';
import { freePorts } from '../../../net/fixtures/free-ports.js';
import { encode } from '../../../wire/proto/table-codec.js';
import { outcomeOf } from '../../fixtures/outcome.js';
import { run } from '../quoratectl.js';

// The doctor gives each member two seconds to answer, and all of them are in this process.
processClock();

const home = mkdtempSync(join(tmpdir(), 'quorate-doctor-'));
const running = new Map<string, EmbeddedMember>();
after(async () => {
  await Promise.all([...running.values()].map((member) => member.close()));
  rmSync(home, { recursive: true });
});

const names = ['x', 'y', 'z'];
const lowest = await freePorts(2 * names.length);
const peerUrl = (name: string) => `http://127.0.0.1:${lowest + names.indexOf(name)}`;
const clientUrl = (name: string) => `http://127.0.0.1:${lowest + names.length + names.indexOf(name)}`;

async function start(name: string): Promise<void> {
  const member = await startMember({
    name,
    dir: join(home, name),
    listenPeerUrls: peerUrl(name),
    listenClientUrls: clientUrl(name),
    initialCluster: names.map((each) => `${each}=${peerUrl(each)}`).join(','),
  });
  running.set(name, member);
}

/** A busy machine may need more than the usual five seconds. */
const doctor = (endpoints = clientUrl('x'), command = 'doctor') =>
  outcomeOf((output) => run([command, `--endpoints=${endpoints}`, '--command-timeout=5m'], output));

/** Modifies a stopped member's data directly, in a way that its next start does not detect. */
async function addChange(dir: string): Promise<void> {
  const values = openStoppedValues(dir);
  let revision = 0;
  values.scan(0, 0, Number.POSITIVE_INFINITY, (main) => {
    revision = main;
    return true;
  });
  const key = { key: utf8('owner'), value: utf8('bob'), createRevision: revision + 1, modRevision: revision + 1 };
  values.append(revision + 1, 0, false, encode(KeyValue, { ...key, version: 1 }));
  await committed(values);
  await values.close();
}

test('a member with other data is found, and the others are believed', async () => {
  await Promise.all(names.map(start));
  const etcd = connect(clientUrl('x'));
  await etcd.put('owner', 'alice');
  const before = await doctor();
  match(before.out, /^All is well with all 3 members.\nReleases: Quorate [\d.]+ on x, y, z.\n$/);
  await running.get('z')?.close();
  await addChange(join(home, 'z'));
  await start('z');
  await etcd.put('later', '1');
  await etcd.close();
  const { code, out } = await doctor();
  equal(code, 1);
  match(
    out,
    /^Data on z differs .* while x, y kept .*\n {4}First look .*\n {4}Replace it: quoratectl --endpoints=\S+ member remove [0-9a-f]+\n/,
  );
});

test('all endpoints are asked, and one that leads to a cluster of its own is named', async () => {
  const alone = await startMember({ name: 'x' });
  const { code, out, err } = await doctor([alone.clientUrl, ...['x', 'y', 'z'].map(clientUrl)].join(','));
  await alone.close();
  deepEqual([code, out], [1, '']);
  match(err, new RegExp(`the endpoints lead to different clusters: .*${alone.clientUrl} to [0-9a-f]+`));
});

async function startProxy(): Promise<string> {
  const { url, proxy } = await startTestedProxy(names.map(clientUrl), { advertised: '127.0.0.1:2379' });
  after(() => proxy.close());
  return url;
}

test('a proxy names itself as the only member, and is not taken for one', async () => {
  const url = await startProxy();
  for (const command of ['doctor', 'top']) {
    const { code, out, err } = await doctor(url, command);
    deepEqual([code, out], [1, '']);
    equal(err.split(' Query the members directly: ')[1], `--endpoints=${names.map(clientUrl).join(',')}\n`);
  }
  match((await doctor(`${url},${clientUrl('x')}`)).out, /Data on z differs .* while x, y kept/);
});

test('top knows like the doctor that a silent member belongs to another cluster', { timeout: 300_000 }, async () => {
  await running.get('z')?.close();
  running.delete('z');
  const flags = {
    name: 'z',
    'data-dir': join(home, 'other'),
    'listen-peer-urls': peerUrl('z'),
    'initial-advertise-peer-urls': peerUrl('z'),
    'listen-client-urls': clientUrl('z'),
    'advertise-client-urls': clientUrl('z'),
    'initial-cluster': `z=${peerUrl('z')},absent=http://127.0.0.1:${await freePorts(1)}`,
    'initial-cluster-token': 'other',
  };
  const program = (name: string) => fileURLToPath(new URL(`../../../../bin/${name}.js`, import.meta.url));
  const run = (name: string, ...args: string[]) => promisify(execFile)(process.execPath, [program(name), ...args]);
  const argv = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
  // It has data but no quorum. It would refuse to start if it listed the running members as its own.
  const backup = join(home, 'backup.db');
  await run('quoratectl', `--endpoints=${clientUrl('x')}`, 'snapshot', 'save', backup);
  await run(
    'quorateutl',
    'snapshot',
    'restore',
    backup,
    ...argv.filter((flag) => /^--(name|data-dir|initial-)/.test(flag)),
  );
  const stranger = spawn(process.execPath, [program('quorate'), ...argv], { stdio: 'ignore' });
  after(() => stranger.kill('SIGKILL'));
  for (const command of ['doctor', 'top'])
    while (!/z is running, but belongs to another cluster/.test((await doctor(clientUrl('x'), command)).out));
});

test('a proxy lists the members, also when most of them are gone', async () => {
  await running.get('y')?.close();
  running.delete('y');
  const { code, err } = await doctor(await startProxy());
  equal(code, 1);
  match(err, new RegExp(`Query the members directly: --endpoints=${names.map(clientUrl).join(',')}\n$`));
});
