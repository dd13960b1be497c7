// Proves: what a real kube-apiserver has stored is decoded to what kubectl shows, in quoratectl and in the dashboard, and a
// Secret is in no view until somebody asks for it.
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { readStored } from '../../../dist/kubernetes/stored.js';
import { jsonOf } from '../../../dist/kubernetes/tree.js';
import { openBrowser, openPage } from '../../harness/browser.js';
import { startApiServer } from '../../harness/kubernetes/lone-api-server.js';
import { startMember } from '../../harness/member.js';
import { outputOf, run, TestProcess } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { picture } from '../diagnosis/pictures.js';

const file = { after };
const member = await startMember(file, { flags: ['--ui=on'] });
const etcd = member.connect();
const kubectl = await startApiServer(file, { etcdUrl: member.url, encrypted: ['limitranges'] });
const command = (...words) => commandOf('quoratectl', `--endpoints=${member.url}`, ...words);
const ctl = (...words) => outputOf(command(...words));

async function apply(text) {
  const path = join(tempDir(file), 'objects.yaml');
  writeFileSync(path, text);
  await kubectl('apply', '--validate=false', '-f', path);
}
const objects = readFileSync(new URL('objects.yaml', import.meta.url), 'utf8');
await apply(objects);
await kubectl('wait', '--for=condition=Established', 'crd/widgets.example.com');
await apply('{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"w"},"spec":{"n":[-3,1.5,0.1,null]}}');
const { revision: before } = await etcd.put('mark', '');
await apply(objects.replace('replicas: 2', 'replicas: 0').replace('web:1.0', 'web:1.1').replace('-first', '-other'));

const [secretKey, deploymentKey] = ['/registry/secrets/default/database', '/registry/deployments/default/web'];
/** As text, in base64 and in hex. */
const secretData = /hunter2|aHVudGVy|68 75 6e 74/;

/** A CustomResourceDefinition is stored as v1beta1, where a schema that all versions share is a field of the spec. */
function asStored(item) {
  if (item.kind !== 'CustomResourceDefinition') return item;
  const [{ schema, ...version }] = item.spec.versions;
  const moved = { version: version.name, versions: [version], validation: schema, preserveUnknownFields: false };
  return { ...item, spec: { ...item.spec, ...moved } };
}

test('each object has the fields that kubectl shows', async (t) => {
  const kinds = [
    ...['deploy,po,svc,cm,secret,no,pv,cj,lease,hpa,ing,ns,clusterrole,clusterrolebinding,role,rolebinding'],
    ...['priorityclass,flowschema,prioritylevelconfiguration,servicecidr,ipaddress,crd,apiservice,widget'],
  ];
  const { items } = JSON.parse(await kubectl('get', kinds.join(), '-A', '-o', 'json', '--show-managed-fields'));
  const byUid = new Map();
  for (const { key, valueBytes, modRevision } of (await etcd.list({ prefix: '/registry/' })).pairs) {
    const found = readStored(key, valueBytes);
    ok(found?.state !== 'malformed', key);
    if (found?.state === 'object') byUid.set(found.fields.metadata.uid, { ...found, modRevision });
  }
  // The server adds the version when it reads an object. Protobuf has no null, and no empty list.
  const isAbsent = (name, value) =>
    name === 'resourceVersion' || value === null || (value?.length === 0 && Array.isArray(value));
  const plain = (json) => JSON.parse(json, (name, value) => (isAbsent(name, value) ? undefined : value));
  const encodings = {};
  for (const item of items) {
    const { fields, encoding, modRevision } = byUid.get(item.metadata.uid);
    // The server renews a lease of its own.
    if (String(modRevision) !== item.metadata.resourceVersion) continue;
    // Some kinds are stored in an older version with the same fields.
    deepEqual(plain(jsonOf({ ...fields, apiVersion: item.apiVersion })), plain(JSON.stringify(asStored(item))));
    encodings[encoding] = (encodings[encoding] ?? 0) + 1;
  }
  t.diagnostic(`${new Set(items.map(({ kind }) => kind)).size} kinds: ${JSON.stringify(encodings)}`);
  deepEqual(Object.keys(encodings).sort(), ['cbor', 'json', 'protobuf']);
});

test('quoratectl decodes on demand, and hides Secrets when it does', async (t) => {
  const raw = ['get', '--prefix', '/registry/secrets/', '--hex'];
  equal(await ctl(...raw), await outputOf(commandOf('etcdctl', `--endpoints=${member.url}`, ...raw)));
  equal(JSON.parse(await ctl('get', deploymentKey, '--decode', '--print-value-only')).spec.replicas, 0);
  match(
    await ctl('get', '--prefix', '/registry/limitranges/', '--decode'),
    /encrypted by Kubernetes with aescbc, key key1/,
  );
  match(await ctl('history', deploymentKey), /Deployment default\/web \(apps\/v1\)\n.* {4}spec.replicas: 2 -> 0\n/s);
  const watch = new TestProcess(command('watch', secretKey, '--decode', '--prev-kv', `--rev=${before}`));
  defer(t, () => watch.stop('SIGKILL'));
  await waitFor('the event', () => watch.tail.includes('Opaque'));
  const views = [
    await ctl('get', '--prefix', '/registry/secrets/', '--decode'),
    await ctl('get', '--prefix', '/registry/secrets/', '--tree'),
    await ctl('history', secretKey),
    (await run(command('diff', String(before)))).stdout,
    watch.tail,
  ];
  for (const view of views) {
    match(view, /Secret|Opaque/);
    doesNotMatch(view, secretData);
  }
  match(views[3], /data.password: "\(hidden\)" -> "\(hidden\)"/);
  match(await ctl('get', secretKey, '--show-secrets'), secretData);
  match(await ctl('history', secretKey, '--show-secrets'), secretData);
  equal((await run(command('get', secretKey, '--decode', '-w', 'json'))).code, 128);
});

test('the dashboard shows objects and their changes, and a Secret only when asked', async (t) => {
  const browser = await openBrowser();
  defer(t, () => browser.close());
  const { page, faults } = await openPage(browser, `${member.url}/ui/`);
  const loaded = () =>
    page.evaluate(() =>
      performance
        .getEntriesByType('resource')
        .map(({ name }) => name)
        .join(),
    );
  const open = (key) => page.goto(`${member.url}/ui/#/keys/${encodeURIComponent(key)}`);
  const press = (name) => page.getByRole('button', { name, exact: true }).click();
  const sees = (text) => page.getByText(text).first().waitFor();
  await page.getByRole('navigation').waitFor();
  doesNotMatch(await loaded(), /kubernetes|stored/);

  await open(deploymentKey);
  await sees('Deployment default/web');
  await page.locator('.history').getByText('spec.replicas: 2 → 0').waitFor();
  await picture(page, 'object');
  await press('Changes');
  await page.locator('ins', { hasText: 'spec.template.spec.containers.0.image: "web:1.1"' }).waitFor();
  await picture(page, 'object-changes');
  await press('Raw');
  await sees('6b 38 73 00');
  await picture(page, 'hex');
  const heights = await page.locator('.hex > div').evaluateAll((lines) => lines.map((line) => line.offsetHeight));
  deepEqual([...new Set(heights)], [20]);

  await open('/registry/example.com/widgets/default/w');
  await sees('example.com/v1, cbor');
  await open('/registry/limitranges/default/encrypted');
  await sees('Provider aescbc, key key1.');
  await picture(page, 'encrypted');

  const isHidden = async () => doesNotMatch(await page.content(), secretData);
  await open(secretKey);
  await page.locator('.history').getByText('data.password: "(hidden)" → "(hidden)"').waitFor();
  await picture(page, 'secret-hidden');
  await page.getByLabel('All metadata').check();
  await sees('last-applied-configuration');
  for (const view of ['Changes', 'Raw', 'Fields']) {
    await press(view);
    await page.getByRole('button', { name: view, exact: true, pressed: true }).waitFor();
    await isHidden();
  }
  await press('Show secret');
  await page.locator('.secrets').getByText('hunter2-other').waitFor();
  await picture(page, 'secret-shown');

  // With `--storage-media-type=application/json`, a Secret is text.
  await etcd.put('/registry/secrets/default/text', await kubectl('get', 'secret', 'database', '-o', 'json'));
  await open('/registry/secrets/default/text');
  await sees('v1, json');
  await isHidden();
  equal(await page.getByRole('button', { name: 'Edit' }).count(), 0);

  await page.goto(`${member.url}/ui/#/watch`);
  await page.getByLabel('From revision').fill(String(before));
  await page.getByLabel('From revision').press('Enter');
  await page.getByRole('button', { name: secretKey }).click();
  await page.locator('ins', { hasText: 'data.password' }).waitFor();
  await isHidden();
  await picture(page, 'watch');
  deepEqual(faults, []);
});
