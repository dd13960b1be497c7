// Proves: with --enable-pprof, a member can be profiled while it serves, and profiles name the sources. Only root gets a
// heap snapshot, because it contains secrets. Without the flag, there are no profiles.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { Auth, KV } from '../../gen/etcdserverpb/rpc_pb.js';
import { UserClient } from '../../host/fixtures/user-client.js';
import type { CpuProfile, HeapNode } from '../../http/debug/profiler.js';
import { Program } from '../fixtures/launched-program.js';

const dir = mkdtempSync(join(tmpdir(), 'quorate-debug-'));
after(() => {
  for (const { child } of Program.all) child.kill('SIGKILL');
  rmSync(dir, { recursive: true, force: true });
});

async function urlOf(program: Program): Promise<string> {
  return `http://${(await program.line('serving client traffic')).address}`;
}

test('without the flag', async () => {
  const program = new Program(join(dir, 'plain'));
  const url = await urlOf(program);
  for (const path of ['', 'profile', 'heap', 'heap.heapsnapshot'])
    equal((await fetch(`${url}/debug/pprof/${path}`)).status, 404);
  await program.stop();
});

test('with the flag', async () => {
  const program = new Program(join(dir, 'profiled'), ['--enable-pprof', '--bcrypt-cost=4']);
  const url = await urlOf(program);
  const page = (path: string, headers = {}) => fetch(`${url}/debug/pprof/${path}`, { headers });
  match(await (await page('')).text(), /<a href="heap.heapsnapshot">/);
  match(await (await page('cmdline')).text(), /\0--enable-pprof\0/);
  const unknown = await page('goroutine');
  deepEqual([unknown.status, await unknown.text()], [404, 'Unknown profile\n']);

  using client = await UserClient.dial(url);
  let profile: CpuProfile | undefined;
  // Long enough that the second request arrives while it lasts.
  const recording = page('cpu.cpuprofile?seconds=10').then(async (response) => {
    profile = (await response.json()) as CpuProfile;
  });
  let puts = 0;
  let rejected = '';
  for (; profile === undefined; puts++) {
    equal(await client.call(KV.method.put, { key: utf8('a'), value: utf8(`${puts}`) }).rejection, '');
    if (puts === 1) rejected = await (await page('profile?seconds=1')).text();
  }
  await recording;
  ok(puts > 1, `${puts} puts during the recording`);
  equal(rejected, 'Could not enable CPU profiling: cpu profiling already in use\n');
  const urls = new Set(
    profile.nodes.map(({ callFrame }) => callFrame.url.replace(/^.*\/dist\/(.*)\.js$/, 'src/$1.ts')),
  );
  ok(urls.has('src/member/local/local-member.ts'), [...urls].join());

  const { head } = (await (await page('heap.heapprofile')).json()) as { readonly head: HeapNode };
  const sizeOf = (node: HeapNode): number => node.children.reduce((sum, child) => sum + sizeOf(child), node.selfSize);
  ok(sizeOf(head) > 100_000);
  // Both start with the gzip magic bytes.
  for (const path of ['heap', 'profile?seconds=1'])
    deepEqual([...new Uint8Array(await (await page(path)).arrayBuffer()).subarray(0, 2)], [0x1f, 0x8b], path);

  for (const name of ['root', 'ada']) await client.call(Auth.method.userAdd, { name, password: name }).rejection;
  await client.call(Auth.method.userGrantRole, { user: 'root', role: 'root' }).rejection;
  await client.call(Auth.method.authEnable, {}).rejection;
  const snapshotFor = (headers: Record<string, string>) => page('heap.heapsnapshot', headers);
  equal((await snapshotFor({})).status, 403);
  using ada = await UserClient.login(url, 'ada', 'ada');
  equal((await snapshotFor({ authorization: ada.token ?? '' })).status, 403);
  using root = await UserClient.login(url, 'root', 'root');
  const snapshot = await snapshotFor({ authorization: root.token ?? '' });
  ok(((await snapshot.json()) as { readonly nodes: readonly number[] }).nodes.length > 1000);

  const vars = (await (await fetch(`${url}/debug/vars`)).json()) as { readonly memstats: Record<string, number> };
  ok(Number(vars.memstats.HeapAlloc) > 1_000_000);
  ok(Number(vars.memstats.NumGC) > 0);
  await program.stop();
});
