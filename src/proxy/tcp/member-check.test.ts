// Proves: the gateway sends no client to a member under repair while another one serves, with and without TLS, and the
// members log nothing about its checks.
import { deepEqual, equal } from 'node:assert/strict';
import { once } from 'node:events';
import { get as getPlain, type IncomingMessage } from 'node:http';
import { get as getSecure } from 'node:https';
import { after, test } from 'node:test';
import { bodiless } from '../../http/exchange.js';
import { repairingPort } from '../../http/repair.js';
import { certified, issued, ofServer, testCa } from '../../net/fixtures/tls-files.js';
import { Http1Server, http1Limits } from '../../net/http1/server.js';
import { Listener } from '../../net/listener.js';
import { SecureDialing } from '../../net/tls/secure-dialing.js';
import { tlsWarnings } from '../../net/tls/tls-warnings.js';
import { stoppedReport } from '../../repair/report.js';
import { RecordingLogger } from '../../server/fixtures/recording-logger.js';
import { createGrpcServer } from '../../wire/grpc/server.js';
import { TcpGateway } from './tcp-gateway.js';

const host = '127.0.0.1';
const limits = http1Limits(1 << 20);
const responding = bodiless((_, respond) => respond({ status: 200, headers: {}, body: 'served' }));

async function member(scheme: string, isRepairing: boolean, isHttpOnly = false) {
  const log = new RecordingLogger();
  const listener = new Listener({ warnings: tlsWarnings(log, 'client') });
  const tls = scheme === 'https' ? { ...ofServer, ca: testCa.cert, requestCert: true } : undefined;
  const { port } = await listener.listen({ url: `${scheme}://${host}:0`, tls });
  after(() => listener.close(0));
  const repairing = repairingPort(() => stoppedReport(undefined), responding);
  if (isRepairing) listener.serve({ http1: new Http1Server(repairing, limits) });
  else if (isHttpOnly) listener.serve({ http1: new Http1Server(responding, limits), isForClients: true });
  else listener.serve({ grpc: createGrpcServer(new Map()), http1: new Http1Server(responding, limits) });
  return { log, endpoint: { host, port, priority: 0, weight: 0, mustVerify: false } };
}

for (const scheme of ['http', 'https']) {
  const client = certified(issued('client'));
  const statusOf = async (port: number, path: string) => {
    const request = (scheme === 'http' ? getPlain : getSecure)({ host, port, path, agent: false, ...client });
    const [response] = (await once(request, 'response').catch(() => [])) as IncomingMessage[];
    return response?.resume().statusCode ?? 'disconnected';
  };
  const gatewayTo = async (members: Awaited<ReturnType<typeof member>>[]) => {
    const log = new RecordingLogger();
    const address = { host, port: 0, path: '', secure: false };
    const endpoints = members.map(({ endpoint }) => endpoint);
    const dialing = new SecureDialing({}, log);
    const gateway = await TcpGateway.listen({
      address,
      endpoints,
      dialing,
      retryDelayMs: 3_600_000,
      log,
      checkMs: 60_000,
    });
    after(() => gateway.close(1));
    return gateway.ownAddress.port;
  };

  for (const isHttpOnly of [false, true])
    test(`${scheme}: a member under repair is skipped${isHttpOnly ? ' on a port for HTTP only' : ''}`, async () => {
      const [repairing, serving] = [await member(scheme, true), await member(scheme, false, isHttpOnly)];
      const port = await gatewayTo([repairing, serving]);
      for (let i = 0; i < 4; i++) equal(await statusOf(port, '/v3/kv/range'), 200);
      // A handshake that just ends is logged only at the level `debug`.
      deepEqual(
        serving.log.lines.filter(({ fields }) => fields.error !== 'EOF'),
        [],
      );
    });

  test(`${scheme}: if all are under repair, probes are answered, and requests of both APIs are disconnected`, async () => {
    const port = await gatewayTo([await member(scheme, true), await member(scheme, true)]);
    const paths = [
      '/livez',
      '/readyz',
      '/metrics',
      '/quorate/repair',
      '/version',
      '/v2/keys/a',
      '/v3/kv/range',
      '/v3beta/watch',
    ];
    const statuses = await Promise.all(paths.map((path) => statusOf(port, path)));
    deepEqual(statuses, [200, 503, 200, 200, ...Array(4).fill('disconnected')]);
  });
}
