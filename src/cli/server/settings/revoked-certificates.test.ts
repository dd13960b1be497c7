// Proves: every port of a member refuses revoked certificates. Sessions cannot be resumed to get around that: see
// net/client-certificates.test.ts.
import { match, rejects } from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { noBytes } from '../../../base/bytes.js';
import { UnaryClient } from '../../../client/unary.js';
import { freePort } from '../../../net/fixtures/free-ports.js';
import { certified, get, issued, server, testCa } from '../../../net/fixtures/tls-files.js';
import { Program } from '../../fixtures/launched-program.js';

const dir = mkdtempSync(join(tmpdir(), 'quorate-revoked-'));
after(() => {
  for (const { child } of Program.all) child.kill('SIGKILL');
  rmSync(dir, { recursive: true, force: true });
});

function file(name: string, content: string | Uint8Array): string {
  const path = join(dir, name);
  writeFileSync(path, content);
  return path;
}

// With --listen-client-http-urls, the port for gRPC ignored the list of revoked certificates.
test('GHSA-3wh4-j44w-pg92', async () => {
  const [good, revoked] = [issued('good', { hosts: ['127.0.0.1'] }), issued('revoked', { hosts: ['127.0.0.1'] })];
  const files = {
    'cert-file': file('server.crt', server.cert),
    'key-file': file('server.key', server.key),
    'trusted-ca-file': file('ca.crt', testCa.cert),
  };
  const crl = file('revoked.crl', testCa.revoke([revoked], new Date('2024-01-01')));
  const [grpc, http, metrics, peer] = await Promise.all(
    Array.from({ length: 4 }, async () => `https://127.0.0.1:${await freePort()}`),
  );
  const program = new Program(join(dir, 'data'), [
    ...Object.entries(files).flatMap(([name, path]) => [`--${name}=${path}`, `--peer-${name}=${path}`]),
    ...['--client-cert-auth', `--client-crl-file=${crl}`, '--peer-client-cert-auth', `--peer-crl-file=${crl}`],
    ...[`--listen-client-urls=${grpc}`, `--advertise-client-urls=${grpc}`, `--listen-client-http-urls=${http}`],
    ...[`--listen-metrics-urls=${metrics}`, `--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
    `--initial-cluster=default=${peer}`,
  ]);
  await program.line('ready to serve client requests');

  async function read({ key, cert }: typeof good): Promise<void> {
    using client = await UnaryClient.dial(`${grpc}`, { key, cert, ca: testCa.cert });
    await client.call('/etcdserverpb.Maintenance/Status', noBytes);
  }
  await read(good);
  await rejects(read(revoked));
  for (const page of [`${http}/version`, `${metrics}/metrics`, `${peer}/version`]) {
    match(await get(page, certified(good)), /etcd/);
    await rejects(get(page, certified(revoked)), page);
  }
  await program.stop();
});
