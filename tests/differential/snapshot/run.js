/**
 * Tests snapshots in both directions.
 *
 * bbolt files are checked page by page. A snapshot taken from either program under load must be described alike by
 * etcdutl and quorateutl, and restored by both. A server started from it must have the same hash as the original.
 * Truncated and changed files must be refused.
 */
import { equal, match, notEqual, ok } from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Random } from '../../../dist/base/random.js';
import { Member, startMember } from '../../harness/member.js';
import { outputOf, run, startProcess } from '../../harness/processes.js';
import { commandOf, goProgram } from '../../harness/programs.js';
import { processScope, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { checkBoltFiles } from './bolt-files.js';

const work = tempDir(processScope);
const boltRounds = 25;
const damages = 30;

const tool = (name, ...args) => run(commandOf(name, ...args));

/** The timeouts are long because the machine may be busy. */
const ctlFlags = (server) => [`--endpoints=${server.endpoint}`, '--dial-timeout=1m', '--command-timeout=5m'];
const ctlCommand = (server, ...args) => ['etcdctl', ...ctlFlags(server), ...args];
const ctl = (server, ...args) => outputOf(ctlCommand(server, ...args));

/** `fill` uses this for a fixed number of puts, the snapshot test for puts that continue until it is stopped. */
function loadCommand(server, ...more) {
  const args = ['--work=put', '--clients=50', '--connections=5', '--keys=4000', ...more];
  return commandOf('load', `--endpoint=${server.endpoint}`, ...args);
}

async function fill(server) {
  await outputOf(loadCommand(server, '--total=15000', '--value-bytes=700'));
  await ctl(server, 'put', 'a', 'x'.repeat(9000));
  const lease = /lease ([0-9a-f]+) granted/.exec(await ctl(server, 'lease', 'grant', '10000'))?.[1];
  await ctl(server, 'put', '--lease', lease, 'leased', 'value');
  await ctl(server, 'put', 'gone', 'soon');
  await ctl(server, 'del', 'gone');
  await ctl(server, 'compaction', '--physical', '6000');
  await outputOf(loadCommand(server, '--total=3000', '--value-bytes=20'));
}

/** Retries, because a server may report that it has no leader yet. */
async function hashKv(server, revision) {
  let answer;
  await waitFor(
    () => `a hash: ${answer.stderr}`,
    async () => {
      answer = await run(ctlCommand(server, 'endpoint', 'hashkv', '--rev', String(revision), '-w', 'json'));
      return answer.code === 0;
    },
  );
  return JSON.parse(answer.stdout)[0].HashKV.hash;
}

async function statusOf(file) {
  for (const format of ['simple', 'json', 'fields', 'table']) {
    const [theirs, ours] = await Promise.all(
      programs.map(([, utl]) => tool(utl, 'snapshot', 'status', file, '-w', format)),
    );
    equal(theirs.code, 0, theirs.stderr);
    equal(ours.stdout, theirs.stdout, `status as ${format}`);
  }
  return JSON.parse((await tool('quorateutl', 'snapshot', 'status', file, '-w', 'json')).stdout);
}

const count = async (server, revision) => {
  const answer = await ctl(
    server,
    'get',
    '',
    '--prefix',
    '--rev',
    String(revision),
    '--keys-only',
    '--limit',
    '1',
    '-w',
    'fields',
  );
  return Number(/"Count" : (\d+)/.exec(answer)?.[1]);
};

const revisionOf = async (server) =>
  Number(/"Revision" : (\d+)/.exec(await ctl(server, 'get', 'a', '-w', 'fields'))?.[1]);

const programs = [
  ['etcd', 'etcdutl'],
  ['quorate', 'quorateutl'],
];

/** Restores `file` with each tool, and runs a member of the same kind on the result. */
async function eachRestored(file, more, check) {
  for (const [kind, utl] of programs) {
    const server = await Member.create(processScope, { program: kind, name: 'm' });
    const place = [
      '--name',
      'm',
      '--initial-cluster',
      server.initialCluster,
      '--initial-advertise-peer-urls',
      server.peerUrl,
    ];
    await outputOf(commandOf(utl, 'snapshot', 'restore', file, '--data-dir', server.dataDir, ...place, ...more));
    await server.start().ready();
    await check(server, `${kind} restored from ${file}`);
    await server.stop();
  }
}

/** Checks that members restored from `file` respond like `source`, from which it was taken. */
async function restoreAndCompare(file, source, { revision, totalKey }) {
  const wanted = await hashKv(source, revision);
  equal(await count(source, revision), totalKey, 'keys alive in the file');
  await eachRestored(file, ['--bump-revision=0'], async (server, which) => {
    equal(await hashKv(server, revision), wanted, which);
    equal(await count(server, revision), totalKey, which);
    match(await ctl(server, 'lease', 'list'), /found 1 leases/);
    await ctl(server, 'put', 'after', 'the restore');
    match(await ctl(server, 'get', 'after', '-w', 'fields'), new RegExp(`"ModRevision" : ${revision + 1}\n`));
  });
  const hashes = new Set();
  await eachRestored(file, ['--bump-revision', '1000', '--mark-compacted'], async (server, which) => {
    hashes.add(await hashKv(server, revision + 1000));
    equal(await count(server, 0), totalKey, which);
    equal((await run(ctlCommand(server, 'get', 'a', '--rev', String(revision)))).code, 1, which);
  });
  equal(hashes.size, 1, 'both bump the revisions of the file in the same way');
}

async function streamed(kind) {
  const server = await startMember(processScope, { program: kind, name: 'm' });
  const file = join(work, `${kind}.db`);
  try {
    await fill(server);
    const before = await revisionOf(server);
    const writing = startProcess(processScope, loadCommand(server, '--seconds=600', '--value-bytes=300'));
    await waitFor('the first put of the load', async () => {
      ok(writing.isRunning, writing.tail);
      return (await revisionOf(server)) !== before;
    });
    await ctl(server, 'snapshot', 'save', file);
    await writing.stop();
    const status = await statusOf(file);
    await restoreAndCompare(file, server, status);
    console.log(
      `snapshot of ${kind}: revision ${status.revision}, ${status.totalKey} keys, hash ${status.hash.toString(16)}`,
    );
  } finally {
    await server.stop();
  }
  return file;
}

/** Whatever is damaged, both tools must refuse to restore the file, and describing it must terminate. */
async function refuseDamage(file) {
  const bytes = readFileSync(file);
  const damaged = join(work, 'damaged.db');
  const random = new Random(1);
  const restore = (utl, ...more) =>
    tool(utl, 'snapshot', 'restore', damaged, '--data-dir', join(work, 'never'), ...more);
  for (let i = 0; i < damages; i++) {
    const changed = Buffer.from(bytes);
    const at = random.below(bytes.length);
    changed[at] ^= 1 << random.below(8);
    const isCut = random.oneIn(3);
    writeFileSync(damaged, isCut ? changed.subarray(0, at) : changed);
    const ours = await restore('quorateutl');
    equal(ours.code, 1, `byte ${at} of a damaged file`);
    if (i === 0) {
      const theirs = await restore('etcdutl');
      rmSync(join(work, 'never'), { recursive: true, force: true });
      const said = ({ stderr }) => stderr.slice(stderr.indexOf('Error:'));
      equal(said(ours), said(theirs));
    }
    // Without its digest a damaged file may look intact. It must be read to the end or reported as damaged.
    if (i % 5 === 0) match(String((await tool('quorateutl', 'snapshot', 'status', damaged)).code), /^[01]$/);
  }
  writeFileSync(damaged, bytes.subarray(0, -32));
  notEqual((await restore('quorateutl')).code, 0);
}

checkBoltFiles(goProgram('bolt'), work, boltRounds);
console.log(`bbolt files: ${boltRounds} each way`);
const ours = await streamed('quorate');
await streamed('etcd');
await refuseDamage(ours);
console.log('snapshot: all passed');
