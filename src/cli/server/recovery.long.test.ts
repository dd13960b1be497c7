// Proves: a request that crashes the member at every start does not cost its data. The log names the request, and
// either of two flags gets past it.
import { deepEqual, equal, match } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { text, utf8 } from '../../base/bytes.js';
import {
  PutRequestSchema,
  RangeRequestSchema,
  RangeResponseSchema,
  TxnRequestSchema,
} from '../../gen/etcdserverpb/rpc_pb.js';
import { startMember } from '../../host/embed.js';
import type { PageTree } from '../../mvcc/index/page-tree.js';
import { freePorts } from '../../net/fixtures/free-ports.js';
import { Program } from '../fixtures/launched-program.js';

const quorateutl = fileURLToPath(new URL('../../../bin/quorateutl.js', import.meta.url));
const moduleAt = (path: string) => JSON.stringify(new URL(path, import.meta.url).href);

/** Modules loaded before the program. Each patches a method to fail on every key that begins with `poison`. */
const planted = {
  index: `
    import { PagedKeyIndex } from ${moduleAt('../../mvcc/index/paged-key-index.js')};
    const { prototype } = PagedKeyIndex;
    const keyOf = (key) => key;`,
  request: `
    import { KvApplier } from ${moduleAt('../../apply/kv-applier.js')};
    const { prototype } = KvApplier;
    const keyOf = (request) => request.key;`,
};
/** Simulates index pages, kept by the last stop, that cannot be read. */
const unreadable = `
  import { PageTree } from ${moduleAt('../../mvcc/index/page-tree.js')};
  import { check } from ${moduleAt('../../base/check.js')};
  PageTree.prototype.${'restore' satisfies keyof PageTree} = () => check(false, 'a planted fault');`;
const failing = `
  import { check } from ${moduleAt('../../base/check.js')};
  const { put } = prototype;
  prototype.put = function (first, ...others) {
    check(!Buffer.from(keyOf(first)).toString().startsWith('poison'), 'a planted fault');
    return put.call(this, first, ...others);
  };`;

const put = (key: string) =>
  toBinary(PutRequestSchema, create(PutRequestSchema, { key: utf8(key), value: utf8('value') }));
/** A transaction with 128 puts. */
function putsFrom(from: number): Uint8Array {
  const success = Array.from({ length: 128 }, (_, i) => {
    const value = { key: utf8(`key${String(from + i).padStart(5, '0')}`) };
    return { request: { case: 'requestPut' as const, value } };
  });
  return toBinary(TxnRequestSchema, create(TxnRequestSchema, { success }));
}
const everything = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

async function keysOf(program: Program): Promise<string[]> {
  using client = await program.dial();
  const range = toBinary(RangeRequestSchema, create(RangeRequestSchema, everything));
  const { kvs } = fromBinary(RangeResponseSchema, await client.call('/etcdserverpb.KV/Range', range));
  return kvs.map(({ key }) => text(key));
}

describe('a member that crashes at every start', { concurrency: true }, () => {
  let dir = '';
  before(() => {
    dir = mkdtempSync(join(tmpdir(), 'quorate-recovery-'));
  });
  after(() => {
    for (const { child } of Program.all) child.kill('SIGKILL');
    rmSync(dir, { recursive: true, force: true });
  });

  /** Starts the program with a planted fault. */
  function faulty(fault: keyof typeof planted, flags: readonly string[] = []): Program {
    const module = join(dir, `${fault}.mjs`);
    writeFileSync(module, planted[fault] + failing);
    return new Program(join(dir, fault), flags, module);
  }

  /** Triggers the fault twice, by a request and then by replaying the log. Returns the entry's name from the log. */
  async function poison(fault: keyof typeof planted): Promise<string> {
    const first = faulty(fault);
    {
      using client = await first.dial();
      for (const key of ['a', 'b']) await client.call('/etcdserverpb.KV/Put', put(key));
      // The client must not be told that the request succeeded.
      const response = await client.call('/etcdserverpb.KV/Put', put('poison')).then(String, String);
      match(response, /connection/);
    }
    deepEqual(await first.ended, [2, null]);
    const again = faulty(fault);
    deepEqual(await again.ended, [2, null]);
    const logged = await again.line('a committed request cannot be applied');
    equal(logged.request, 'put:<key:"poison" value_size:5>');
    equal(logged.error, 'a planted fault');
    match(
      String(logged['what-to-do']),
      /--plain-index.*all members with --skip-entries=\d+:[0-9a-f]{8}; .*docs\/how-to\/recovery\.md/,
    );
    return String(logged.entry);
  }

  test('a fault in the index: --plain-index keeps all data', async () => {
    await poison('index');
    const program = faulty('index', ['--plain-index']);
    deepEqual(await keysOf(program), ['a', 'b', 'poison']);
    deepEqual(await program.stop(), [null, 'SIGTERM']);
    // The fixed version uses the same data unchanged.
    const mended = new Program(join(dir, 'index'));
    deepEqual(await keysOf(mended), ['a', 'b', 'poison']);
    await mended.stop();
  });

  test('a fault in the index kept by the last stop: --plain-index does not read it', async () => {
    const data = join(dir, 'kept');
    const module = join(dir, 'kept.mjs');
    writeFileSync(module, unreadable);
    const first = new Program(data);
    {
      using client = await first.dial();
      // A smaller index would not be saved at shutdown.
      for (let from = 0; from < 10_240; from += 128) await client.call('/etcdserverpb.KV/Txn', putsFrom(from));
    }
    deepEqual(await first.stop(), [null, 'SIGTERM']);
    const again = new Program(data, [], module);
    deepEqual(await again.ended, [2, null]);
    const logged = await again.line('panic: the server cannot continue');
    deepEqual([logged.error, logged.origin], ['a planted fault', 'start']);
    match(String(logged['what-to-do']), /--plain-index.*docs\/how-to\/recovery\.md/);
    const program = new Program(data, ['--plain-index'], module);
    equal((await keysOf(program)).length, 10_240);
    await program.stop();
  });

  test('a fault in a single request: --skip-entries leaves out only that one', async () => {
    const entry = await poison('request');
    const program = faulty('request', [`--skip-entries=${entry}`]);
    deepEqual(await keysOf(program), ['a', 'b']);
    equal((await program.line('left out a committed request')).entry, entry);
    {
      using client = await program.dial();
      await client.call('/etcdserverpb.KV/Put', put('c'));
      await client.call('/etcdserverpb.KV/Put', put('poison again')).catch(() => {});
    }
    deepEqual(await program.ended, [2, null]);
    // The flag that the log suggests now covers both requests.
    const logged = String((await program.line('a committed request cannot be applied'))['what-to-do']);
    const flag = /--skip-entries=[^;]*/.exec(logged)?.[0] ?? '';
    match(flag, new RegExp(`=${entry},\\d+:[0-9a-f]{8}$`));
    const both = faulty('request', [flag]);
    deepEqual(await keysOf(both), ['a', 'b', 'c']);
    deepEqual(await both.stop(), [null, 'SIGTERM']);
    // The member will never replay either request, so the flag is no longer needed.
    const next = faulty('request');
    deepEqual(await keysOf(next), ['a', 'b', 'c']);
    await next.stop();
  });
});

test('--force-new-cluster, left in a unit file, costs a single member no writes', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-forgotten-'));
  t.after(() => {
    Program.all.at(-1)?.child.kill('SIGKILL');
    rmSync(dir, { recursive: true, force: true });
  });
  const written: string[] = [];
  for (const key of ['a', 'b', 'c']) {
    const program = new Program(dir, ['--force-new-cluster']);
    deepEqual(await keysOf(program), written);
    using client = await program.dial();
    await client.call('/etcdserverpb.KV/Put', put(key));
    written.push(key);
    program.child.kill('SIGKILL');
    await program.ended;
  }
  const program = new Program(dir, ['--force-new-cluster']);
  deepEqual(await keysOf(program), written);
  await program.stop();
});

test('--force-new-cluster is refused while another member runs, because that one would have to stop', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-forced-'));
  const lowest = await freePorts(2);
  const [own, others] = [`http://127.0.0.1:${lowest}`, `http://127.0.0.1:${lowest + 1}`];
  const initialCluster = `default=${own},other=${others}`;
  const urls = [`--listen-peer-urls=${own}`, `--initial-advertise-peer-urls=${own}`];
  const start = (...more: string[]) => new Program(dir, [...urls, `--initial-cluster=${initialCluster}`, ...more]);
  const first = start();
  const other = await startMember({ name: 'other', listenPeerUrls: others, initialCluster });
  t.after(async () => {
    Program.all.at(-1)?.child.kill('SIGKILL');
    await other.close();
    rmSync(dir, { recursive: true, force: true });
  });
  await first.line('serving client traffic');
  await first.stop();
  const rejected = start('--force-new-cluster');
  const { error } = await rejected.line('this data must not be served');
  equal(error, `--force-new-cluster would remove members that are still running: other (${others})`);
  await rejected.ended;
  await other.close();
  await start('--force-new-cluster').line('serving client traffic');
});

test('a member is not restored again into a cluster with which it has run', async (t) => {
  const home = mkdtempSync(join(tmpdir(), 'quorate-restored-'));
  const running: Program[] = [];
  t.after(() => {
    for (const { child } of running) child.kill('SIGKILL');
    rmSync(home, { recursive: true, force: true });
  });
  const lowest = await freePorts(2);
  const urlOf = (name: string) => `http://127.0.0.1:${lowest + (name === 'a' ? 0 : 1)}`;
  const cluster = `--initial-cluster=a=${urlOf('a')},b=${urlOf('b')}`;
  const tool = (...words: string[]) =>
    execFileSync(process.execPath, [quorateutl, 'snapshot', ...words], { stdio: 'pipe' });
  const old = new Program(join(home, 'old'));
  running.push(old);
  await old.line('serving client traffic');
  await old.stop();
  tool('save', join(home, 'backup.db'), '--data-dir', join(home, 'old'));
  const restore = (name: string) => {
    const flags = [`--name=${name}`, cluster, `--initial-advertise-peer-urls=${urlOf(name)}`];
    tool('restore', join(home, 'backup.db'), '--data-dir', join(home, name), ...flags);
  };
  const start = (name: string) => {
    const urls = [`--listen-peer-urls=${urlOf(name)}`, `--initial-advertise-peer-urls=${urlOf(name)}`];
    const program = new Program(join(home, name), [`--name=${name}`, cluster, ...urls]);
    running.push(program);
    return program;
  };
  restore('a');
  restore('b');
  const [a, b] = [start('a'), start('b')];
  await Promise.all([a.line('serving client traffic'), b.line('serving client traffic')]);
  await a.stop();
  rmSync(join(home, 'a'), { recursive: true });
  restore('a');
  const { error } = await start('a').line('this data must not be served');
  match(String(error), /^member \w+ has run in this cluster since the backup was restored/);
});
