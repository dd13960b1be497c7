// Proves: `doctor --bundle` writes what it can when no member lists the others, and still reports the outage.
import { doesNotMatch, equal, match } from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { outcomeOf } from '../../fixtures/outcome.js';
import { run } from '../quoratectl.js';
import { releaseIn } from './metrics-collector.js';

test('in an outage, the archive has the error, the metrics that are served, and a list of the rest', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-bundle-'));
  const leaderless = createServer((_, response) => response.end('etcd_server_has_leader 0\n')).listen(0, '127.0.0.1');
  const hanging = createServer(() => {}).listen(0, '127.0.0.1');
  const servers = [leaderless, hanging];
  await Promise.all(servers.map((server) => once(server, 'listening')));
  t.after(() => {
    for (const server of servers) server.close().closeAllConnections();
    rmSync(dir, { recursive: true });
  });
  const urls = servers.map((server) => `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const path = join(dir, 'report.tar.gz');
  const argv = ['doctor', `--bundle=${path}`, `--endpoints=${urls}`, '--user=root:hush-hush'];
  const { code, out, err } = await outcomeOf((output) => run(argv, output));
  equal(code, 1);
  match(out, /^Saved /);
  match(err, /^Error: /m);
  const archive = gunzipSync(readFileSync(path)).toString();
  for (const part of [/\0broken: /, /endpoint-1\/metrics\.txt/, /has_leader 0/, new RegExp(`metrics of ${urls[1]}: `)])
    match(archive, part);
  doesNotMatch(archive, /hush-hush/);
});

test('Quorate is not taken for etcd', () => {
  const ofEtcd = 'etcd_server_version{server_version="3.7.5"} 1\n';
  equal(releaseIn(ofEtcd).release, 'etcd 3.7.5');
  equal(releaseIn(`${ofEtcd}quorate_build_info{version="0.8.0"} 1\n`).release, 'Quorate 0.8.0');
  equal(releaseIn(undefined).release, undefined);
});
