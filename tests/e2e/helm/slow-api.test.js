// Proves: the chart's Jobs outlast slow requests to the API server, while a pod that is stopping does not wait for them.
// The quorum check notices a pod that fails during such a request.
import { equal, match } from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Certificates } from '../../harness/certificates.js';
import { outputOf, run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';

await outputOf(['ip', 'link', 'set', 'lo', 'up']);

/** Takes 6 s to report a StatefulSet without pods. */
const slowly = () => sleep(6000, { spec: {} }, { ref: false });

/** Runs `quoratectl reconcile` as in a pod. `answer` gives the API server's object for a path. */
async function reconcile(t, answer, ...args) {
  const dir = tempDir(t);
  const certificates = new Certificates(dir);
  certificates.issue('api', { hosts: ['127.0.0.1'] });
  const { ca, cert, key } = certificates.client('api');
  const account = join(dir, 'secrets', 'kubernetes.io', 'serviceaccount');
  mkdirSync(account, { recursive: true });
  for (const [name, content] of Object.entries({ 'ca.crt': ca, namespace: 'shop', token: 'token' }))
    writeFileSync(join(account, name), content);
  const server = createServer({ cert, key }, async ({ url }, response) => {
    response.end(JSON.stringify({ metadata: {}, ...(await answer(url)) }));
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
      const { code, stderr } = await reconcile(t, slowly, command, 'quorate');
      equal(code, 0, stderr);
    });

  for (const { slowPath, replicas, maxUnavailable, unready, failing } of [
    { slowPath: '/quorate-2', replicas: 3, unready: [], failing: 'quorate-0' },
    // With the feature gate, this scale-down to three pods can spare one of them, but not two.
    { slowPath: '/version', replicas: 5, maxUnavailable: 1, unready: ['quorate-0'], failing: 'quorate-1' },
  ])
    test(`does not hide that ${failing} fails during the request for ${slowPath}`, async (t) => {
      const down = new Set(unready);
      async function answer(path) {
        if (path.endsWith(slowPath) && !down.has(failing)) {
          await sleep(3000);
          down.add(failing);
          await slowly();
        }
        if (path === '/version') return { gitVersion: 'v1.33.0' };
        const conditions = [{ type: 'Ready', status: down.has(path.split('/').at(-1)) ? 'False' : 'True' }];
        return { spec: { replicas, updateStrategy: { rollingUpdate: { maxUnavailable } } }, status: { conditions } };
      }
      const { stderr } = await reconcile(t, answer, 'check', 'quorate', '--replicas=3');
      match(stderr, new RegExp(`these pods are not ready: ${[...unready, failing].join(', ')}\\.`));
    });

  test('does not make a scale-down look like a lost quorum, which would allow the rollout', async (t) => {
    let replicas = 5;
    async function answer(path) {
      if (path === '/version' && replicas === 5) {
        replicas = 3;
        await slowly();
      }
      const ordinal = Number(path.at(-1));
      const conditions = [{ type: 'Ready', status: ordinal > 0 && ordinal < replicas ? 'True' : 'False' }];
      return { spec: { replicas }, status: { conditions } };
    }
    const { stderr } = await reconcile(t, answer, 'check', 'quorate', '--replicas=3');
    match(stderr, /these pods are not ready: quorate-0\./);
  });

  test('does not hold up a pod that is stopping', async (t) => {
    const { stderr } = await reconcile(t, slowly, 'members', 'quorate', '--if-leaving');
    match(stderr, /cannot read statefulsets\/quorate\/scale: context deadline exceeded/);
  });
});
