// Proves: an embedded member that finds damage while it serves repairs itself without ending its program, whichever
// kind of request finds it.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { closeSync, openSync, readdirSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from '../../dist/client/index.js';
import { checkCatalog } from '../../dist/disk/values/stopped-catalog.js';
import { startMember } from '../../dist/index.js';
import { freePort } from '../harness/member.js';
import { defer, tempDir } from '../harness/scope.js';
import { call } from '../harness/stored-state.js';
import { waitFor } from '../harness/wait.js';

const key = btoa('key/0');
const finders = {
  'a read': (url) => call(url, 'range', { key }),
  'a hash': (url) => call(url, 'hashKV'),
  'a backup': (url) => call(url, 'snapshot'),
  'a read in JSON': async (url) => {
    const body = JSON.stringify({ key, revision: 2 });
    const answer = await fetch(`${url}/v3/kv/range`, { method: 'POST', body });
    if (answer.status === 503) throw new Error(await answer.text());
  },
  'a transaction': (url) => call(url, 'txn', { success: [{ requestPut: { key, value: btoa('new'), prevKv: true } }] }),
};

// Each gets a new cluster, because a member that has cached the block does not see the damage. A hash bypasses the cache.
for (const [i, what] of Object.keys(finders).entries())
  test(`an embedded member repairs itself twice, first after ${what}`, (t) => damageAndRepair(t, i, [what, 'a hash']));

async function damageAndRepair(t, i, requests) {
  const peerUrls = [];
  for (let i = 0; i < 3; i++) peerUrls.push(`http://127.0.0.1:${await freePort()}`);
  const initialCluster = peerUrls.map((url, i) => `m${i}=${url}`).join();
  const dirs = peerUrls.map(() => tempDir(t));
  const members = await Promise.all(
    peerUrls.map((url, i) => startMember({ dir: dirs[i], name: `m${i}`, listenPeerUrls: url, initialCluster })),
  );
  for (const member of members) defer(t, () => member.close());
  const client = connect(members[0].clientUrl);
  defer(t, () => client.close());
  for (let i = 0; i < 100; i++) await client.put(`key/${i}`, 'x'.repeat(100));

  for (const what of requests) {
    await t.test(`found by ${what}`, async () => {
      const [{ clientUrl }, dir, peerUrl] = [members, dirs, peerUrls].map((list) => list[i % 3]);
      const folder = join(dir, 'member', 'snap', 'values');
      const repairOf = async () => (await (await fetch(`${peerUrl}/quorate/repair`)).json()).repair;
      await waitFor('the values to be written', () => checkCatalog(folder) > 100);
      const before = await repairOf();
      const [name] = readdirSync(folder)
        .filter((each) => each.endsWith('.values'))
        .sort();
      const file = openSync(join(folder, name), 'r+');
      writeSync(file, 'damage', 60);
      closeSync(file);
      await rejects(finders[what](clientUrl));
      const repair = await waitFor('the repair', async () => {
        const now = await repairOf().catch(() => undefined);
        return now?.phase === 'done' && now.beganAtMs !== before?.beganAtMs && now;
      });
      equal(repair.cause, 'values');
      const { revision } = (await call(clientUrl, 'range', { key: btoa('none') })).header;
      for (const member of members) await call(member.clientUrl, 'range', { key: btoa('none') });
      const hashes = await Promise.all(members.map((member) => call(member.clientUrl, 'hashKV', { revision })));
      deepEqual(new Set(hashes.map(({ hash }) => hash)).size, 1);
    });
  }
}
