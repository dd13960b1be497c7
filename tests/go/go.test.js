// Proves: every Go program of the tests compiles and passes `go vet`, and each version of etcd that the harness offers
// builds, starts by its name and stores a key.
import { doesNotThrow, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { startMember } from '../harness/member.js';
import { pageOf } from '../harness/page.js';
import { go } from '../harness/programs.js';

test('the Go packages pass go vet', () => doesNotThrow(() => go('vet', './...')));

test('the unit tests of the Go packages pass', () => doesNotThrow(() => go('test', './turns')));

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
