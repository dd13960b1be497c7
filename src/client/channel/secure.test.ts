// Proves: a channel verifies its servers, presents its own certificate, and uses certificate files that were replaced.
import { equal, match, throws } from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { createServer } from 'node:tls';
import { utf8 } from '../../base/bytes.js';
import { kvService } from '../../gen/api.js';
import { type EmbeddedMember, startMember } from '../../index.js';
import { selfSigned } from '../../net/tls/certificate.js';
import { rejection } from '../fixtures/failure.js';
import { Channel } from './channel.js';
import type { ChannelOptions } from './options.js';

const validity = { notBefore: new Date('2020-01-01'), notAfter: new Date('2120-01-01') };
const ca = selfSigned({ commonName: 'ca', isCa: true, ...validity });
const stranger = selfSigned({ commonName: 'stranger', isCa: true, ...validity });
const server = ca.issue({ commonName: 'server', hosts: ['127.0.0.1', 'etcd.example'], ...validity });
const alice = ca.issue({ commonName: 'alice', ...validity });
const mallory = stranger.issue({ commonName: 'mallory', ...validity });

const folder = mkdtempSync(join(tmpdir(), 'quorate-channel-'));
after(() => rmSync(folder, { recursive: true, force: true }));

const unixUrls = process.platform === 'win32' ? [] : [`unixs://${join(folder, 'etcd.example')}`];

describe('a member that requires certificates', () => {
  let member: EmbeddedMember;
  before(async () => {
    member = await startMember({
      listenClientUrls: ['https://127.0.0.1:0', ...unixUrls].join(),
      tls: { cert: server.cert, key: server.key, ca: ca.cert },
    });
  });
  after(() => member.close());

  const open = (options: ChannelOptions) =>
    new Channel({ endpoints: member.clientUrl, requestTimeoutMs: 60_000, dialTimeoutMs: 30_000, ...options });
  const put = async (options: ChannelOptions) => {
    using channel = open(options);
    await channel.call(kvService.put, { key: utf8('secret') });
  };
  const errorOf = async (options: ChannelOptions): Promise<string> => {
    using channel = open(options);
    return (await rejection(() => channel.call(kvService.put, { key: utf8('secret') }, { timeoutMs: 100 }))).message;
  };
  const ofAlice = { ca: ca.cert, cert: alice.cert, key: alice.key };

  test('is reached with one, over TCP and a unix socket, and without a scheme', async () => {
    await put({ tls: ofAlice });
    for (const endpoints of [...member.clientUrls.slice(1), new URL(member.clientUrl).host])
      await put({ tls: ofAlice, endpoints });
  });

  test('refuses others, and the error says so', async () => {
    match(await errorOf({ tls: { ca: ca.cert } }), /certificate required/);
    match(
      await errorOf({ tls: { ...ofAlice, cert: mallory.cert, key: mallory.key } }),
      /remote error: tls: |it may have rejected the client certificate/,
    );
  });

  test('is not trusted if another CA has signed its certificate, or if it is for another host', async () => {
    match(await errorOf({ tls: { ...ofAlice, ca: stranger.cert } }), /certificate signed by unknown authority/);
    match(
      await errorOf({ tls: ofAlice, serverName: 'other.example' }),
      /certificate is valid for .*, not other\.example/,
    );
    await put({ tls: ofAlice, serverName: 'etcd.example' });
  });

  test('a certificate file that was replaced is used for the next connection', async () => {
    const files = { ca: join(folder, 'ca.crt'), cert: join(folder, 'client.crt'), key: join(folder, 'client.key') };
    const write = (cert: string, key: string) => {
      writeFileSync(files.ca, ca.cert);
      writeFileSync(files.cert, cert);
      writeFileSync(files.key, key);
    };
    write(mallory.cert, mallory.key);
    using channel = open({ tls: files });
    const waiting = channel.call(kvService.put, { key: utf8('renewed') });
    write(alice.cert, alice.key);
    await waiting;
  });

  test('a fork presents the certificate of its channel while the files are half renewed', async () => {
    const files = { ca: ca.cert, cert: join(folder, 'forked.crt'), key: join(folder, 'forked.key') };
    writeFileSync(files.cert, alice.cert);
    writeFileSync(files.key, alice.key);
    using channel = open({ tls: files });
    await channel.call(kvService.put, { key: utf8('before') });
    writeFileSync(files.key, mallory.key);
    using fork = channel.fork(member.clientUrl, {});
    await fork.call(kvService.put, { key: utf8('forked') });
  });

  test('a file that cannot be read is reported at once', () => {
    throws(
      () => new Channel({ endpoints: member.clientUrl, tls: { ca: join(folder, 'missing') } }),
      /ENOENT|no such file/,
    );
  });
});

test('a fork of a channel that uses SRV records asks for a certificate of their domain', async (t) => {
  const listener = createServer({ SNICallback: (name, done) => listener.emit('asked', name) && done(new Error(name)) });
  t.after(() => listener.close());
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const url = `https://127.0.0.1:${(listener.address() as AddressInfo).port}`;
  const dns = { getServers: () => [], resolveSrv: async () => [] };
  using channel = new Channel({ endpoints: url, serverName: 'stranger.test', srv: 'cluster.test', dns });
  using fork = channel.fork(url, {});
  fork.call(kvService.range, { key: utf8('a') }).catch(() => {});
  equal((await once(listener, 'asked'))[0], 'cluster.test');
});
