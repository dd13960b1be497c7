// Proves: the chart's Jobs outlast slow requests to the API server, while a pod that is stopping does not wait for them.
import { equal, match } from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { Certificates } from '../../harness/certificates.js';
import { outputOf, run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';

await outputOf(['ip', 'link', 'set', 'lo', 'up']);

/** Runs `quoratectl reconcile` as in a pod. The API server takes 6 s to report a StatefulSet without pods. */
async function reconcile(t, ...args) {
  const dir = tempDir(t);
  const certificates = new Certificates(dir);
  certificates.issue('api', { hosts: ['127.0.0.1'] });
  const { ca, cert, key } = certificates.client('api');
  const account = join(dir, 'secrets', 'kubernetes.io', 'serviceaccount');
  mkdirSync(account, { recursive: true });
  for (const [name, content] of Object.entries({ 'ca.crt': ca, namespace: 'shop', token: 'token' }))
    writeFileSync(join(account, name), content);
  const server = createServer({ cert, key }, (_, response) => {
    setTimeout(() => response.end('{"metadata":{},"spec":{}}'), 6000).unref();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  defer(t, () => void server.close());
  const env = { KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: String(server.address().port) };
  const inPod = ['unshare', '--mount', 'sh', '-c', 'mount -n --bind "$0" /var/run && exec "$@"', dir];
  return run([...inPod, ...commandOf('quoratectl', 'reconcile', ...args)], { env });
}

describe('a slow API server', { concurrency: true }, () => {
  for (const command of ['check', 'members'])
    test(`does not fail reconcile ${command}`, async (t) => {
      const { code, stderr } = await reconcile(t, command, 'quorate');
      equal(code, 0, stderr);
    });

  test('does not hold up a pod that is stopping', async (t) => {
    const { stderr } = await reconcile(t, 'members', 'quorate', '--if-leaving');
    match(stderr, /cannot read statefulsets\/quorate\/scale: context deadline exceeded/);
  });
});
