// Proves: the flags of the gRPC proxy are understood, and a proxy does not start in front of itself.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { freePort } from '../../net/fixtures/free-ports.js';
import { runCommand } from '../command-tree.js';
import { outcomeOf } from '../fixtures/outcome.js';
import { grpcProxyCommand, withGrpcProxy } from './grpc-proxy.js';
import { type GrpcProxySettings, readGrpcProxySettings } from './grpc-proxy-settings.js';

function settingsOf(flags: Readonly<Record<string, string>> = {}): GrpcProxySettings | string {
  const values = new Map(grpcProxyCommand.flags.map(({ name, fallback }) => [name, flags[name] ?? fallback]));
  const settings = readGrpcProxySettings(values);
  return settings.ok ? settings.value : settings.why;
}

test('without flags, the proxy is as insecure as the cluster, and does not register', () => {
  const settings = settingsOf() as GrpcProxySettings;
  deepEqual(settings.endpoints, ['127.0.0.1:2379']);
  equal(settings.upstreamTls, undefined);
  equal(settings.listenTls, undefined);
  equal(settings.resolver, undefined);
  deepEqual([settings.sentBytesMax, settings.receivedBytesMax], [1_572_864, 2_147_483_647]);
});

test('certificates for clients and for the cluster are told apart', () => {
  const settings = settingsOf({ cacert: 'a', 'cert-file': 'b', 'key-file': 'c' }) as GrpcProxySettings;
  equal(settings.upstreamTls?.ca, 'a');
  equal(settings.listenTls?.cert, 'b');
  equal(settings.listenTls?.ca, undefined);
});

test('no flag is silently ignored', () => {
  const endpoints = 'https://a:1,http://b:1';
  for (const [flags, warning] of [
    [{ endpoints }, /^$/],
    [{ cacert: 'a' }, /^$/],
    [{ endpoints, cacert: 'a' }, /^http:..b:1 is not encrypted, despite --cacert/],
    [{ endpoints, 'discovery-srv': 'a' }, /--endpoints has no effect/],
    [{ 'discovery-srv-name': 'a' }, /--discovery-srv-name has no effect/],
    [{ 'client-crl-file': 'a' }, /--client-crl-file has no effect/],
  ] as const)
    match((settingsOf(flags) as GrpcProxySettings).warnings.join(), warning);
  const { autoTls } = settingsOf({ 'auto-tls': 'true', 'tls-min-version': 'TLS1.3' }) as GrpcProxySettings;
  equal(autoTls?.tls.minVersion, 'TLSv1.3');
  match(String(settingsOf({ 'metrics-addr': 'https://127.0.0.1:1' })), /needs --cert-file/);
});

test('a prefix for leased keys is refused, because others would rely on it', () => {
  match(String(settingsOf({ 'experimental-leasing-prefix': 'a' })), /is not supported/);
});

test('an endpoint that is the proxy itself', async () => {
  const port = await freePort();
  const flags = [`--listen-addr=0.0.0.0:${port}`, `--endpoints=localhost:${port}`];
  const { code, err } = await outcomeOf((output) =>
    runCommand(withGrpcProxy, ['grpc-proxy', 'start', ...flags], output),
  );
  equal(code, 1);
  match(err, /is the address of this proxy/);
});
