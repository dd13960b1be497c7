// Proves: a joining member goes by a voter's list of members, and by a learner's only if no voter answers.
import { equal } from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { silentLogger } from '../base/logger.js';
import { fetchMembers } from './running-cluster.js';
import { SecureDialing } from './tls/secure-dialing.js';

const dialing = new SecureDialing({}, silentLogger);

async function peer(t: TestContext, clusterId: string, isLearner: boolean | 'unlisted'): Promise<string> {
  let url = '';
  const server = createServer((_, response) => {
    response.setHeader('x-etcd-cluster-id', clusterId);
    response.end(
      JSON.stringify([
        { id: 1, peerURLs: [isLearner === 'unlisted' ? 'http://a:1' : url], isLearner: isLearner === true },
      ]),
    );
  });
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return url;
}

test("a voter's list is preferred to that of a learner", async (t) => {
  const [learner, voter] = [await peer(t, '1', true), await peer(t, '2', false)];
  const idFrom = async (...urls: string[]) => {
    const result = await fetchMembers(urls, { timeoutMs: 60_000, dialing }, silentLogger);
    return result.ok ? result.value.id : result.why;
  };
  equal(await idFrom(learner, await peer(t, '3', 'unlisted'), voter), 2n);
  equal(await idFrom(learner), 1n);
});
