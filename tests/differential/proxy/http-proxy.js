/** Our proxy for the v2 API beside that of etcd 3.4, both in front of the same cluster. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { request } from 'node:http';
import { outputOf } from '../../harness/processes.js';
import { kinds } from '../discovery/member.js';
import { startOld, startStore, waitForForwarding } from './old-cluster.js';

const form = { 'Content-Type': 'application/x-www-form-urlencoded' };

/** Method, path and form. `DIR` is a directory of its own for each proxy. */
const requests = [
  ['PUT', '/v2/keys/DIR/a', 'value=1'],
  ['PUT', '/v2/keys/DIR/a%20b%3Fc', 'value=x%26y&ttl=100'],
  ['GET', '/v2/keys/DIR/a%20b%3Fc'],
  ['GET', '/v2/keys/DIR?recursive=true&sorted=true'],
  ['HEAD', '/v2/keys/DIR/a'],
  ['PUT', '/v2/keys/DIR/a?prevValue=2', 'value=3'],
  ['PUT', '/v2/keys/DIR/a?prevExist=false', 'value=3'],
  ['POST', '/v2/keys/DIR/queue', 'value=first'],
  ['DELETE', '/v2/keys/DIR/a'],
  ['DELETE', '/v2/keys/DIR'],
  ['GET', '/v2/keys/DIR/none'],
  ['GET', '/v2/keys/DIR?wait=perhaps'],
  ['GET', '/v2/members'],
  ['GET', '/v2/machines'],
  ['GET', '/v2/stats/leader'],
  ['GET', '/v2/config/local/proxy'],
  ['PUT', '/v2/config/local/proxy', 'a=b'],
  ['OPTIONS', '/v2/keys/DIR/a'],
  ['GET', '/health'],
  ['GET', '/version'],
  ['GET', '/nothing'],
  ['POST', '/v3/kv/range', '{"key":"YQ=="}'],
];

/** What differs between two runs: times, and the counts of etcd's log. */
const masked = (text) =>
  text
    .replaceAll(/("(?:createdIndex|modifiedIndex|index|revision|raft_term|ttl|counts|fail|success)":"?)\d+/g, '$1N')
    .replaceAll(/("(?:expiration|startTime)":")[^"]+/g, '$1T')
    .replaceAll(/\/0{10,}\d+/g, '/ORDER');
/** etcd repeats the headers for browsers, and joins none of them. */
const compared = ['content-type', 'allow', 'x-etcd-cluster-id', 'access-control-allow-origin', 'content-length'];

function ask(url, [method, path, body], dir) {
  return new Promise((resolve, reject) => {
    const asked = request(url + path.replace('DIR', dir), {
      method,
      headers: body === undefined ? {} : form,
      agent: false,
    });
    asked.on('error', reject);
    asked.on('response', async (response) => {
      const text = masked(Buffer.concat(await response.toArray()).toString()).replaceAll(dir, 'DIR');
      const headers = compared.map((name) => response.headers[name]?.split(', ')[0]);
      // The numbers in it have other lengths.
      if (text.includes('N') || method === 'HEAD') headers.pop();
      resolve([response.statusCode, response.statusMessage, headers, text]);
    });
    asked.end(body);
  });
}

/** After the first refresh, a proxy never looks for its members again, and one that has failed is never tried again. */
const steady = ['--proxy-refresh-interval=3600000', '--proxy-failure-wait=3600000'];

export async function oldProxies(t) {
  const store = await startStore(t);
  const proxies = {};
  for (const kind of kinds) {
    const flags = ['--proxy=on', `--initial-cluster=store=${store.peerUrl}`, ...steady];
    proxies[kind] = await startOld(t, kind, { name: `proxy-${kind}`, flags });
  }
  const readonly = ['--proxy=readonly', `--initial-cluster=store=${store.peerUrl}`];
  const reader = await startOld(t, 'quorate', { name: 'reader', flags: readonly });
  for (const proxy of [...Object.values(proxies), reader]) await waitForForwarding(proxy);

  for (const line of requests) {
    const [etcd, own] = await Promise.all(kinds.map((kind, i) => ask(proxies[kind].url, line, `dir${i}`)));
    deepEqual(own, etcd, line.join(' '));
  }
  console.log(`  ${requests.length} requests get the same responses through both proxies`);
  const changed = ask(proxies.quorate.url, ['GET', '/v2/keys/DIR?wait=true&recursive=true'], 'watched');
  const etcdctl = ['--no-sync', '--endpoints', proxies.quorate.url, 'set', '/watched/key', 'new'];
  // The wait may begin after the first change.
  let isOver = false;
  void changed.finally(() => {
    isOver = true;
  });
  while (!isOver) equal(await outputOf(['etcdctl', ...etcdctl], { env: { ETCDCTL_API: '2' } }), 'new\n');
  match((await changed)[3], /"action":"set","node":\{"key":"\/DIR\/key","value":"new"/);
  deepEqual((await ask(reader.url, requests[0], 'dir')).slice(0, 2), [501, 'Not Implemented']);
  equal((await ask(reader.url, ['GET', '/v2/keys/watched'], 'dir'))[0], 200);

  await store.stop();
  for (const status of [502, 503]) {
    const [etcd, own] = await Promise.all(kinds.map((kind) => ask(proxies[kind].url, requests[2], 'dir')));
    deepEqual(own, etcd);
    equal(own[0], status);
  }
}
