// Proves: each version of etcd that the harness offers builds, starts by its name and stores a key, and that both kinds
// of members form a cluster over mutual TLS.
import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { Certificates } from '../harness/certificates.js';
import { startCluster } from '../harness/cluster.js';
import { startMember } from '../harness/member.js';
import { pageOf } from '../harness/page.js';
import { tempDir } from '../harness/scope.js';

const versions = { etcd: /^3\.7\.5$/, 'etcd-3.6': /^3\.6\./, 'etcd-3.5': /^3\.5\./, 'etcd-3.4': /^3\.4\./ };

for (const [program, version] of Object.entries(versions)) {
  test(`${program} starts by its name`, async (t) => {
    const member = await startMember(t, { program });
    match(JSON.parse(await pageOf(member.port, '/version', 60_000)).etcdserver, version);
    const client = member.connect();
    await client.put('key', program);
    equal((await client.get('key'))?.text(), program);
  });
}

test('a mixed cluster runs over mutual TLS', async (t) => {
  const certificates = new Certificates(tempDir(t));
  const { members } = await startCluster(t, { programs: ['quorate', 'etcd', 'quorate'], certificates });
  for (const { url, peerUrl } of members) match(`${url} ${peerUrl}`, /^https:\S+ https:/);
  await members[0].connect().put('key', 'value');
  equal((await members[1].connect().get('key'))?.text(), 'value');
});
