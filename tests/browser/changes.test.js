// Proves: a change in the dashboard does what its dialog said, for somebody who types and reads while the demo's traffic
// flows. `SHOTS=DIR` leaves pictures of the dialogs in both themes, also at a phone's width.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { read, type } from '../harness/browser.js';
import { waitFor } from '../harness/wait.js';
import { startDemo } from './dashboard/demo-page.js';
import { base64 } from './dashboard/visitor.js';

const { client, onPage } = await startDemo();

const grant = async (TTL = 600) => (await client.ask('lease/grant', { TTL })).ID;
const putLeased = (key, value, lease) => client.ask('kv/put', { key: base64(key), value: base64(value), lease });
const leaseOf = async (key) => (await client.ask('kv/range', { key: base64(key) })).kvs[0].lease;
const rangeOf = (folder) => ({ key: base64(`${folder}/`), range_end: base64(`${folder}0`) });
const countIn = async (folder) =>
  Number((await client.ask('kv/range', { ...rangeOf(folder), count_only: true })).count ?? 0);
const numbered = (folder, count) => Array.from({ length: count }, (_, i) => `${folder}/${1000 + i}`);
const fileOf = (lines) => ({
  name: 'keys.jsonl',
  mimeType: 'text/plain',
  buffer: Buffer.from(lines.map((line) => JSON.stringify(line)).join('\n')),
});

async function putAll(keys) {
  for (let at = 0; at < keys.length; at += 100)
    await client.ask('kv/txn', {
      success: keys.slice(at, at + 100).map((key) => ({ request_put: { key: base64(key) } })),
    });
}

onPage('an import says what it overwrites, and spares a key that changes after that', async (given) => {
  const { dialog, open, press, sees, listed, look } = given;
  await putLeased('in/leased', 'old', await grant());
  for (const key of ['in/plain', 'in/raced']) await client.put(key, 'old');
  await open('keys');
  await press('Import…');
  await dialog.getByLabel('Existing keys').selectOption('replaced');
  await dialog.getByLabel('File').setInputFiles(fileOf([{ key: base64('in/plain'), mod_revision: 2 }]));
  await press('Preview');
  await sees('The file has no values.');
  const kvs = [{ key: base64('in/plain'), mod_revision: 2 }];
  await dialog.getByLabel('File').setInputFiles(
    fileOf([
      { key: 'in/new', value: 'x' },
      { header: {}, kvs, more: true },
    ]),
  );
  await press('Preview');
  await sees('Keys that get an empty value: 1. The file has only the first keys of its range.');
  const keys = ['in/new', 'in/plain', 'in/raced', 'in/leased'];
  await dialog.getByLabel('File').setInputFiles(fileOf(keys.map((key) => ({ key, value: 'new' }))));
  await press('Preview');
  await sees('Some keys have a lease: in/leased.');
  await dialog.getByLabel('Also change keys that have a lease').check();
  await press('Preview');
  await sees('Keys to create: 1. Keys to overwrite: 3. Keys that lose their lease, and no longer expire: 1.');
  deepEqual(await listed(), [
    'overwrites in/leased, and removes its lease',
    'overwrites in/plain',
    'overwrites in/raced',
    'in/new',
  ]);
  await look('import');
  await client.put('in/raced', 'theirs');
  await press('Overwrite');
  await sees('Imported 3 of 4 keys. Skipped 1 that someone changed after the preview.');
  deepEqual(await Promise.all(keys.map(client.get)), ['new', 'new', 'theirs', 'new']);
});

onPage('an export counts the keys that an import will skip, and saves no empty file', async (given) => {
  const { page, dialog, open, press, sees } = given;
  let downloads = 0;
  page.on('download', () => downloads++);
  await putLeased('out/leased', 'x', await grant());
  await client.put('out/plain', 'x');
  await open('keys');
  await page.getByRole('treeitem', { name: 'out/' }).click();
  await press('Export…');
  equal(await dialog.getByLabel('Key prefix').inputValue(), 'out/');
  await type(dialog.getByLabel('Key prefix'), 'nothing/');
  await press('Export');
  await sees('No key has this prefix.');
  await type(dialog.getByLabel('Key prefix'), 'out/');
  await press('Export');
  await sees('Keys exported to keys.jsonl: 2. An import skips those that have a lease: 1.');
  await read();
  equal(downloads, 1);
});

onPage('a rename lists the new names, and only Stop interrupts it', async (given) => {
  const { page, dialog, open, press, sees, listed, look } = given;
  await putAll([...numbered('p/app', 1000), 'p/apple']);
  await open('keys');
  await page.getByRole('treeitem', { name: /^. p\// }).click();
  await page.getByRole('treeitem', { name: 'app/' }).click();
  await press('Copy or rename…');
  equal(await dialog.getByLabel('Source').inputValue(), 'p/app/');
  await dialog.getByLabel('Action').selectOption('move');
  await type(dialog.getByLabel('Source'), 'p/app');
  await type(dialog.getByLabel('Destination'), 'p/web');
  await page.mouse.click(5, 5);
  await press('Preview');
  await sees('Keys: 1,001');
  deepEqual(await listed(), ['p/app/ → p/web/', 'p/apple → p/weble']);
  await look('rename');
  const { promise: held, resolve: goOn } = Promise.withResolvers();
  await page.route('**/v3/kv/txn', async (route) => {
    if (route.request().postData().includes('requestPut')) await held;
    await route.continue();
  });
  await press('Rename');
  await sees('0 / 1,001');
  await page.mouse.click(5, 5);
  for (let times = 0; times < 3; times++) await page.keyboard.press('Escape');
  await page.goBack();
  // This is what Back does on a phone.
  await dialog.evaluate((element) => element.requestClose());
  await read();
  await press('Stop');
  goOn();
  await sees('Stopped. Keys done: 8 of 1,001.');
  equal(await countIn('p/web'), 8);
});

onPage('a rename shows each name that its prefix matches, and takes no key that comes later', async (given) => {
  const { dialog, open, press, sees, listed, look } = given;
  await putAll([...Array.from({ length: 30 }, (_, i) => `q/app-${10 + i}`), 'q/apple', 'q/apply']);
  await open('keys');
  await press('Copy or rename…');
  await dialog.getByLabel('Action').selectOption('move');
  await type(dialog.getByLabel('Source'), 'q/app');
  await type(dialog.getByLabel('Destination'), 'q/web');
  await press('Preview');
  await sees('Keys: 32');
  deepEqual((await listed()).slice(-3), ['and more', 'q/apple → q/weble', 'q/apply → q/webly']);
  await look('rename-many');
  await client.put('q/app-99', '');
  await press('Rename');
  await sees('Nothing was changed.');
  equal(await client.get('q/weble'), undefined);
});

onPage('a save that never left does not make the same value of somebody else our own', async (given) => {
  const { page, editor, open, press, sees } = given;
  await open('keys');
  await press('New key…');
  await type(page.getByLabel('New key'), 'flag');
  await type(editor, 'on');
  await page.route('**/settings.json', (route) => route.abort());
  await press('Create key');
  await page.locator('.editor').getByText('The member did not respond.').waitFor();
  await page.unroute('**/settings.json');
  await client.put('flag', 'on');
  await type(editor, 'off');
  await press('Create key');
  await sees('This key already exists.');
  equal(await client.get('flag'), 'on');
});

onPage('text that is typed during a slow save stays in the editor', async ({ page, editor, open, press, sees }) => {
  await client.put('slow', 'a');
  await open('keys', 'slow');
  await press('Edit');
  await type(editor, 'ab');
  const { promise: held, resolve: goOn } = Promise.withResolvers();
  await page.route('**/v3/kv/txn', (route) => held.then(() => route.continue()), { times: 1 });
  await press('Save');
  await type(editor, 'abc');
  goOn();
  await sees('version 2');
  await read();
  deepEqual([await editor.inputValue(), await client.get('slow')], ['abc', 'ab']);
  await press('Save');
  await editor.waitFor({ state: 'detached' });
  equal(await client.get('slow'), 'abc');
});

onPage('text that is typed just after a save is no conflict', async ({ page, editor, open, press, sees }) => {
  await client.put('after', 'a');
  await open('keys', 'after');
  await press('Edit');
  await type(editor, 'ab');
  const { promise: held, resolve: goOn } = Promise.withResolvers();
  await page.route('**/v3/kv/range', (route) => held.then(() => route.continue()));
  await Promise.all([page.waitForRequest('**/v3/kv/range'), press('Save')]);
  await type(editor, 'abc');
  goOn();
  await sees('version 2');
  await press('Save');
  await sees('version 3');
  equal(await client.get('after'), 'abc');
});

onPage(
  'Cancel drops a save that has not been sent, and spares the next editor',
  async ({ page, editor, open, press }) => {
    await client.put('canceled', 'a');
    await open('keys', 'canceled');
    await press('Edit');
    await type(editor, 'oops');
    const { promise: held, resolve: goOn } = Promise.withResolvers();
    await page.route('**/settings.json', (route) => held.then(() => route.continue().catch(() => {})));
    for (const label of ['Save', 'Cancel', 'Edit']) await press(label);
    await type(editor, 'b');
    goOn();
    await read();
    deepEqual([await editor.inputValue(), await client.get('canceled')], ['b', 'a']);
  },
);

onPage('a draft outlasts the deletion and compaction of its key', async ({ page, editor, open, press, sees }) => {
  await client.put('short-lived', 'a');
  await open('keys', 'short-lived');
  await press('Edit');
  await type(editor, 'typed');
  await open('usage');
  await client.remove('short-lived');
  await client.ask('kv/compaction', { revision: (await client.put('later', '')).header.revision, physical: true });
  await page.goBack();
  await read();
  await press('Save');
  await sees('Saving will recreate it.');
  equal(await editor.inputValue(), 'typed');
});

onPage('a stopped rename says that a transaction without a response may have been applied', async (given) => {
  const { page, dialog, open, press, sees, look } = given;
  await client.put('lost/a', 'x');
  await open('keys', 'lost/a');
  await press('Copy or rename…');
  await dialog.getByLabel('Action').selectOption('move');
  await type(dialog.getByLabel('Destination'), 'lost/b');
  await press('Preview');
  const [sent, stopped] = [Promise.withResolvers(), Promise.withResolvers()];
  await page.route('**/v3/kv/txn', async (route) => {
    if (!route.request().postData().includes('requestPut')) return route.continue();
    sent.resolve(await route.fetch());
    await stopped.promise;
    await route.abort();
  });
  await press('Rename');
  await sent.promise;
  await press('Stop');
  stopped.resolve();
  await sees('Stopped. Keys done: 0 of 1. The last transaction may also have been applied.');
  await look('rename-uncertain');
});

onPage(
  'a change that could not be sent in time, or before its dialog was closed, is never sent',
  async ({ page, dialog, open, press }) => {
    await client.put('spared', 'x');
    await open('keys', 'spared');
    await press('Delete…');
    const { promise: held, resolve: goOn } = Promise.withResolvers();
    await page.route('**/settings.json', (route) => held.then(() => route.continue().catch(() => {})));
    await press('Delete key');
    await dialog.getByText('The member did not respond.').waitFor();
    await press('Delete key');
    await press('Close');
    await dialog.waitFor({ state: 'detached' });
    await read(0.3);
    goOn();
    await read();
    equal(await client.get('spared'), 'x');
  },
);

onPage("a reverse proxy's error counts as a lost response", async ({ page, dialog, open, press, sees }) => {
  await client.put('proxied', 'x');
  await open('keys', 'proxied');
  await press('Delete…');
  await page.keyboard.press('Control+k');
  equal(await dialog.count(), 1);
  await page.route('**/v3/kv/txn', (route) => route.fetch().then(() => route.fulfill({ status: 502 })), { times: 1 });
  await press('Delete key');
  await sees('The member did not respond. It may have made the change.');
  await press('Delete key');
  await dialog.waitFor({ state: 'detached' });
});

onPage('a merge keeps the layout of the lines that nobody changed', async ({ editor, page, open, press, sees }) => {
  const textWith = (a, c) => `{\n  "a": ${a},\n  "b": [1, 2],\n  "c": ${c}\n}`;
  await client.put('laid-out', textWith(1, 1));
  await open('keys', 'laid-out');
  await press('Edit');
  await type(editor, textWith(2, 1));
  await client.put('laid-out', textWith(1, 2));
  await press('Save');
  await page.getByRole('button', { name: /^Overwrite/ }).click();
  await sees('version 3');
  equal(await client.get('laid-out'), textWith(2, 2));
});

onPage('a renewed lease does not look expired while the list is slow', async ({ page, open }) => {
  const ID = await grant(6);
  const renewing = setInterval(() => client.ask('lease/keepalive', { ID }).catch(() => {}), 500);
  try {
    await open('leases');
    const row = page.getByRole('row', { name: BigInt(ID).toString(16) });
    await row.waitFor();
    await page.route('**/v3/lease/leases', () => {});
    await read(7);
    await row.getByText(/^[1-6] of 6 s$/).waitFor();
  } finally {
    clearInterval(renewing);
  }
});

onPage('a folder is deleted as its preview showed it', async ({ page, open, press, sees, listed, look }) => {
  await putAll(['doomed/a', 'doomed/b/c', 'doomedness']);
  await open('keys');
  await page.getByRole('treeitem', { name: 'doomed/' }).click();
  await press('Delete folder…');
  await press('Preview');
  await sees('Keys to delete: 2.');
  deepEqual(await listed(), ['doomed/a', 'doomed/b/']);
  await look('delete-folder');
  await client.put('doomed/late', '');
  await press('Delete 2 keys');
  await sees('Nothing was changed.');
  equal(await countIn('doomed'), 3);
  await press('Preview');
  await press('Delete 3 keys');
  await sees('Keys deleted: 3.');
  deepEqual([await countIn('doomed'), await client.get('doomedness')], [0, '']);
});

onPage('a deletion spares locks, and is not offered again after a conflict', async (given) => {
  const { dialog, button, open, press, sees } = given;
  await client.put('raced', 'a');
  await open('keys', 'raced');
  await press('Delete…');
  await client.put('raced', 'b');
  await press('Delete key');
  await sees('It was not deleted.');
  equal(await button('Delete key').count(), 0);
  await press('Close');
  const lease = await grant();
  await putLeased(`held/jobs/${BigInt(lease).toString(16)}`, '', lease);
  await press('Delete folder…');
  await type(dialog.getByLabel('Folder'), 'held');
  await press('Preview');
  await sees('Some keys belong to locks or elections: held/jobs.');
  equal(await button('Delete 1 key').count(), 0);
  await putLeased('patroni/leader', 'node1', lease);
  await type(dialog.getByLabel('Folder'), 'patroni');
  await press('Preview');
  await sees('Some keys have a lease: patroni/leader.');
  await dialog.getByLabel('Also change keys that have a lease').check();
  await press('Preview');
  await sees('Keys to delete: 1.');
});

onPage('a copy names the key that loses its lease, and an export of empty values comes back', async (given) => {
  const { page, dialog, open, press, sees, listed, look } = given;
  await client.put('c/src', 'x');
  await putLeased('c/dst', 'y', await grant());
  await open('keys', 'c/src');
  await press('Copy or rename…');
  await type(dialog.getByLabel('Destination'), 'c/dst');
  await press('Preview');
  await sees('Some keys have a lease: c/dst.');
  await dialog.getByLabel('Also change keys that have a lease').check();
  await press('Preview');
  await sees('Keys that lose their lease, and no longer expire: 1.');
  equal((await listed())[0], 'overwrites c/dst, and removes its lease');
  await look('copy-over-lease');
  await press('Cancel');
  await putAll(['empty/a', 'empty/b']);
  await press('Export…');
  await type(dialog.getByLabel('Key prefix'), 'empty/');
  const [download] = await Promise.all([page.waitForEvent('download'), press('Export')]);
  const buffer = await readFile(await download.path());
  await press('Close');
  await client.ask('kv/deleterange', rangeOf('empty'));
  await press('Import…');
  await dialog.getByLabel('File').setInputFiles({ ...fileOf([]), buffer });
  await press('Preview');
  await sees('Nothing is overwritten.');
  await look('import-empty');
  await press('Import');
  await sees('Imported 2 of 2 keys.');
  deepEqual([await client.get('empty/a'), await client.get('empty/b')], ['', '']);
});

onPage('the open key follows its rename', async ({ page, dialog, open, press, sees }) => {
  await client.put('before/a', 'carried');
  await open('keys', 'before/a');
  for (const [scope, from, to, shown] of [
    ['key', 'before/a', 'before/b', 'before/b'],
    ['prefix', 'before/', 'later/', 'later/b'],
  ]) {
    await press('Copy or rename…');
    await dialog.getByLabel('Action').selectOption('move');
    await dialog.getByLabel('Scope').selectOption(scope);
    await type(dialog.getByLabel('Source'), from);
    await type(dialog.getByLabel('Destination'), to);
    await press('Preview');
    await press('Rename');
    await sees('Keys done: 1.');
    await read();
    await press('Close');
    await page.getByRole('heading', { name: shown }).waitFor();
    equal(await page.locator('.text').textContent(), 'carried');
  }
});

onPage('a partial copy says what it did, and names the key that it skipped', async (given) => {
  const { dialog, button, open, press, sees, look } = given;
  await putAll(numbered('part', 200));
  await open('keys');
  await press('Copy or rename…');
  await type(dialog.getByLabel('Source'), 'part/');
  await type(dialog.getByLabel('Destination'), 'partial/');
  await press('Preview');
  await sees('Keys: 200');
  await client.put('partial/1150', 'theirs');
  await button('Copy', dialog).last().click();
  await sees(/^Only partly done\. Keys done: 199 of 200\. Skipped, because other clients .*: part\/1150\.$/);
  equal(await dialog.getByText('The request failed').count(), 0);
  await look('partial-copy');
  equal(await client.get('partial/1150'), 'theirs');
});

onPage('a failed save looks like an error, and a huge TTL gets its limit', async (given) => {
  const { page, dialog, editor, open, press, sees, look } = given;
  await client.put('refused', 'a');
  await open('keys', 'refused');
  await press('Edit');
  await type(editor, 'b');
  const denied = { status: 403, json: { code: 7, message: 'etcdserver: permission denied' } };
  await page.route('**/v3/kv/txn', (route) => route.fulfill(denied), { times: 1 });
  await press('Save');
  await page.locator('.editor .bad', { hasText: 'The request failed. etcdserver: permission denied' }).waitFor();
  await look('failed-save');
  await press('Cancel');
  for (const seconds of ['9000000001', '9'.repeat(30)]) {
    await press('TTL…');
    await type(dialog.getByLabel('Seconds from now'), seconds);
    await press('Set TTL');
    await sees('A TTL can be at most 9,000,000,000 seconds.');
    await look('huge-ttl');
    await press('Cancel');
  }
  await press('TTL…');
  await type(dialog.getByLabel('Seconds from now'), '9000000000');
  await press('Set TTL');
  await sees('expires in');
  await client.ask('lease/revoke', { ID: await leaseOf('refused') });
});

onPage('an import, a copy and a save invalidate the index of a collection', async (given) => {
  const { dialog, editor, button, open, press, sees } = given;
  const invalidates = async (write) => {
    await client.put('people#index/', 'quorate index');
    await client.put('people#index/email', '');
    await write();
    equal(await client.get('people#index/email'), undefined);
  };
  await open('keys');
  await invalidates(async () => {
    await press('Import…');
    await dialog.getByLabel('File').setInputFiles(fileOf([{ key: 'people/ada', value: '{"email":"a"}' }]));
    await press('Preview');
    await sees('This invalidates the indexes of people/.');
    await press('Import');
    await sees('Imported 1 of 1 keys.');
    await press('Close');
  });
  await open('keys', 'people/ada');
  await invalidates(async () => {
    await press('Copy or rename…');
    await type(dialog.getByLabel('Destination'), 'people/bob');
    await press('Preview');
    await sees('This invalidates the indexes of people/.');
    await button('Copy', dialog).last().click();
    await sees('Keys done: 1.');
    await press('Close');
  });
  await invalidates(async () => {
    await press('Edit');
    await type(editor, '{"email":"b"}');
    await press('Save');
    await editor.waitFor({ state: 'detached' });
    equal(await client.get('people/ada'), '{"email":"b"}');
  });
});

onPage('an empty TTL changes nothing, and a key leaves its lease by a button of its own', async (given) => {
  const { page, dialog, open, press, sees, look } = given;
  const lease = await grant();
  await putLeased('expiring', 'x', lease);
  await open('keys', 'expiring');
  await sees('expires in');
  await look('leased-key');
  await press('TTL…');
  await dialog.getByLabel('Seconds from now').press('Enter');
  await read();
  equal(await leaseOf('expiring'), lease);
  await page.keyboard.press('Escape');
  await press('Make permanent…');
  await press('Make permanent');
  await sees('no lease');
});

onPage('a draft keeps its name after Back', async ({ page, editor, open, press }) => {
  await open('keys', 'config/checkout/limits');
  await press('New key…');
  await type(page.getByLabel('New key'), 'config/checkout/draft');
  await type(editor, 'typed');
  await page.goBack();
  await page.getByLabel('New key').waitFor({ state: 'detached' });
  await page.goForward();
  await press('Create key');
  await page.getByRole('heading', { name: 'config/checkout/draft' }).waitFor();
  deepEqual([await client.get('config/checkout/draft'), await client.get('config/checkout/')], ['typed', undefined]);
});

onPage('a conflict stays until a side is chosen', async ({ page, editor, open, press, sees, look }) => {
  await client.put('contested', '{"a": 1, "b": 1}\n');
  await open('keys', 'contested');
  await press('Edit');
  await type(editor, '{"a": 2, "b": 2}');
  await client.put('contested', '{"a": 3, "b": 1}\n');
  await press('Save');
  await sees('Conflict in');
  await editor.press('Space');
  await page.goBack();
  await editor.waitFor({ state: 'detached' });
  await page.goForward();
  await sees('Choose a side for each conflict first.');
  await look('conflict');
  await editor.press('Control+Enter');
  await read();
  equal(await client.get('contested'), '{"a": 3, "b": 1}\n');
  await press('theirs: 3');
  await page.getByRole('button', { name: /^Overwrite/ }).click();
  await editor.waitFor({ state: 'detached' });
  equal(await client.get('contested'), '{"a": 3, "b": 2}\n');
});

onPage('JSON can be emptied, and a save whose response is lost blames nobody', async (given) => {
  const { page, editor, button, open, press, sees, look } = given;
  await client.put('emptied', '{"a":1}');
  await open('keys', 'emptied');
  await press('Edit');
  await type(editor, '');
  ok(await button('Save').isDisabled());
  await look('plain-text');
  await page.getByLabel('Plain text').check();
  await page.route('**/v3/kv/txn', (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await press('Save');
  await sees('The member did not respond.');
  await press('Save');
  await editor.waitFor({ state: 'detached' });
  equal(await client.get('emptied'), '');
});

onPage('the changed line is marked, and an old version stays while the key is written', async (given) => {
  const { page, open, sees, look } = given;
  const ports = (port) => `db:\n  port: 1\nweb:\n  port: ${port}`;
  await client.put('ports', ports(2));
  await client.put('ports', ports(3));
  await client.put('ports', `# moved down\n${ports(3)}`);
  await open('keys', 'ports');
  await sees('port: 2 → 3');
  const marked = page.locator('.text > div', { has: page.locator('small') });
  deepEqual(await marked.evaluateAll((lines) => lines.map(({ dataset }) => dataset.line)), ['1', '5']);
  match(await marked.last().textContent(), /port: 3was 2/);
  await look('lines');
  await page.getByRole('button', { name: 'port: 2 → 3' }).click();
  for (let port = 4; port <= 30; port++) await client.put('ports', ports(port));
  await sees('port: 29 → 30');
  match(await page.getByRole('region', { name: 'Value' }).textContent(), /port: 3was 2/);
});

onPage('changes of order, of layout and of bytes are shown', async ({ open, sees }) => {
  for (const [key, old, fresh, shown] of [
    ['order', 'a\nb\nc', 'b\nc\na', '− a, + a'],
    ['fields', '{"a":1,"b":2}', '{"b":2,"a":1}', '+ {"b":2,"a":1}'],
    ['bytes', '\0\x01', '\0\x02', 'from byte 1: 01 (2 B) → 02 (2 B)'],
  ]) {
    for (const value of [old, fresh]) await client.put(`diff/${key}`, value);
    await open('keys', `diff/${key}`);
    await sees(shown);
  }
});

onPage('search results and large folders follow the store', async ({ page, open, press, sees, look }) => {
  await putAll(numbered('large', 1500));
  await open('keys');
  await type(page.getByRole('searchbox'), 'needle');
  await sees('No key matches the search.');
  await page.setViewportSize({ width: 1280, height: 800 });
  const lines = await page.locator('.found').evaluate((count) => {
    const range = document.createRange();
    range.selectNodeContents(count);
    return range.getClientRects().length;
  });
  equal(lines, 1);
  await look('search');
  await client.put('a needle', '');
  await page.getByRole('treeitem', { name: 'a needle' }).waitFor();
  await press('prefix');
  await type(page.getByRole('searchbox'), 'large/');
  await page.getByRole('treeitem', { name: 'large/1000' }).waitFor();
  const last = page.getByRole('treeitem', { name: 'large/2499' });
  // The pointer then rests on the tree.
  await page.getByRole('tree').hover();
  while ((await last.count()) === 0) await page.getByRole('tree').press('End');
  await client.remove('large/2499');
  await client.put('large/2498 new', '');
  await last.waitFor({ state: 'detached' });
  await page.getByRole('treeitem', { name: 'large/2498 new' }).waitFor();
});

onPage('Revoke stops if a key is attached while it asks', async ({ page, dialog, open, press, sees, listed, look }) => {
  const lease = await grant();
  await open('leases');
  await press('Revoke…', page.getByRole('row', { name: BigInt(lease).toString(16) }));
  await sees('Attached keys that will be deleted: 0.');
  await putLeased('late', 'x', lease);
  await press('Revoke lease');
  await sees('Nothing was done, because this changed while the dialog was open.');
  deepEqual([await listed(), await client.get('late')], [['late'], 'x']);
  await look('revoke');
  await press('Revoke lease');
  await dialog.waitFor({ state: 'detached' });
  equal(await client.get('late'), undefined);
});

const lockRow = (page, name) => page.getByRole('row').filter({ has: page.getByRole('rowheader', { name }) });
const readingSeconds = 7;

onPage("the demo's lock is released by somebody who reads the dialog", async (given) => {
  const { page, dialog, open, press, look } = given;
  const released = [];
  page.on('request', (request) => {
    if (request.url().endsWith('lease/revoke')) released.push(BigInt(request.postDataJSON().ID).toString(16));
  });
  await open('leases');
  await lockRow(page, 'locks/billing').waitFor();
  await page
    .getByText(/^read \d+ s ago$/)
    .nth(1)
    .waitFor();
  await look('lock-list');
  await press('Release…', lockRow(page, 'locks/billing'));
  const stopped = dialog.getByText('Nothing was done');
  const readAndConfirm = async () => {
    await read(readingSeconds);
    const [, named] = /revoke (\w+)/.exec(await dialog.locator('.command code').textContent());
    match(await dialog.locator('.review p').textContent(), new RegExp(`Held by ${named}`));
    await press('Revoke lease');
    await read();
    await stopped.or(page.locator('body:not(:has(dialog))')).waitFor();
    return named;
  };
  let named = await readAndConfirm();
  // The holder may have finished meanwhile. Its successor has then only just begun.
  if (await stopped.isVisible()) named = await readAndConfirm();
  deepEqual([released, await dialog.count(), await client.get(`locks/billing/${named}`)], [[named], 0, undefined]);
  await waitFor('the worker to queue again', async () => (await countIn('locks/billing')) === 3);
});

onPage('Release offers the present holder, but takes none that it has not named', async (given) => {
  const { page, dialog, button, open, press, sees, look } = given;
  const keys = {};
  for (const name of ['ada', 'bob', 'eve', 'ida']) {
    const lease = await grant();
    keys[name] = `relay/${BigInt(lease).toString(16)}`;
    await putLeased(keys[name], name, lease);
  }
  await open('leases');
  await press('Release…', lockRow(page, 'relay'));
  await sees('Held by ada');
  for (const [former, next] of [
    ['ada', 'bob'],
    ['bob', 'eve'],
  ]) {
    await client.remove(keys[former]);
    await read(4);
    await press('Revoke lease');
    await sees(`ada no longer holds this lock. Held by ${next}`);
    await sees('Nothing was done');
    match(await dialog.locator('.command code').textContent(), new RegExp(`revoke ${keys[next].slice(6)}$`));
    equal(await client.get(keys[next]), next);
  }
  await look('release');
  await press('Revoke lease');
  await dialog.waitFor({ state: 'detached' });
  deepEqual([await client.get(keys.eve), await client.get(keys.ida)], [undefined, 'ida']);
  await lockRow(page, 'relay').locator('b', { hasText: 'ida' }).waitFor();
  await press('Release…', lockRow(page, 'relay'));
  await sees('Held by ida');
  await client.remove(keys.ida);
  await press('Revoke lease');
  await sees('ida no longer holds this lock.');
  equal(await button('Revoke lease').count(), 0);
});

onPage('Release spares a former holder that waits again with the same lease', async ({ page, open, press, sees }) => {
  const lease = await grant();
  const key = `again/${BigInt(lease).toString(16)}`;
  await putLeased(key, 'first', lease);
  await open('leases');
  await press('Release…', lockRow(page, 'again'));
  await sees('Attached keys that will be deleted: 1.');
  await client.remove(key);
  await putLeased(key, 'first', lease);
  await press('Revoke lease');
  await sees('first no longer holds this lock.');
  equal(await client.get(key), 'first');
});

onPage('the leases that expire first are listed', async ({ page, open, sees, look }) => {
  const ids = [];
  for (let i = 0; i < 90; i++) ids.push(await grant(i === 45 ? 300 : 9000 - i));
  await open('leases');
  // A lease of the demo may end while the list is read.
  await sees(/^The (49|50) of \d+ leases that expire first$/);
  for (const id of [ids[45], ids[89]]) await page.getByRole('rowheader', { name: BigInt(id).toString(16) }).waitFor();
  await look('leases');
});

onPage('Users follows the cluster, and a grant takes nothing away', async (given) => {
  const { page, dialog, open, press, sees, listed, look } = given;
  await page.route('**/v3/auth/user/list', (route) => route.abort(), { times: 1 });
  await open('users');
  await sees('The member did not respond.');
  equal(await page.getByText('root role').count(), 0);
  await client.ask('auth/user/add', { name: 'ada', password: 'ada' });
  await client.ask('auth/role/add', { name: 'app' });
  await client.ask('auth/role/grant', { name: 'app', perm: { permType: 'READ', ...rangeOf('app') } });
  await type(page.getByRole('textbox', { name: 'Key' }), 'app/x');
  await sees('ada has no role that allows this access.');
  await client.ask('auth/user/grant', { user: 'ada', role: 'app' });
  await sees('The role app allows this access.');
  await open('usage');
  await page.goBack();
  await sees('The role app allows this access.');

  await press('Grant… app');
  await dialog.getByLabel('Access').selectOption('WRITE');
  await type(dialog.getByLabel('Key'), '*');
  await sees('write all keys');
  await type(dialog.getByLabel('Key'), 'app/*');
  await sees('Users with this role: ada.');
  deepEqual(await listed(), ['read and write app/…']);
  await look('grant');
  await press('Grant permission');
  await dialog.waitFor({ state: 'detached' });
  equal((await client.ask('auth/role/get', { role: 'app' })).perm[0].permType, 'READWRITE');

  await press('Roles… ada');
  equal(await dialog.getByLabel('Role').inputValue(), '');
  await dialog.getByLabel('Role').selectOption('app');
  await sees('ada loses');
  await look('roles');
  await press('Cancel');

  await press('Delete… app');
  await sees('Users with this role: ada.');
  await client.ask('auth/user/add', { name: 'bob', password: 'bob' });
  await client.ask('auth/user/grant', { user: 'bob', role: 'app' });
  await press('Delete app');
  await sees('Users with this role: ada, bob.');
  await press('Cancel');
  deepEqual((await client.ask('auth/role/list', {})).roles, ['app']);

  await press('Add user…');
  await type(dialog.getByLabel('Name'), '  ');
  await type(dialog.getByLabel('Password'), 'secret');
  await page.keyboard.press('Enter');
  await sees('A name must not begin or end with a space.');
});

onPage('Defragment says what it did', async ({ page, dialog, open, sees, look }) => {
  await open('maintenance');
  await page.getByRole('button', { name: /^Defragment m1/ }).click();
  await dialog.getByRole('button', { name: /^Defragment/ }).click();
  await sees(/^Defragmented\. The database had [\d.]+ [KM]iB, and now has [\d.]+ [KM]iB\.$/);
  await look('defragment');
});

onPage('a rename whose look-up of indexes fails after the write does not deny that write', async (given) => {
  const { page, dialog, open, press, sees } = given;
  await client.put('lookup/from/a', '{}');
  await open('keys');
  await press('Copy or rename…');
  await dialog.getByLabel('Action').selectOption('move');
  await type(dialog.getByLabel('Source'), 'lookup/from/');
  await type(dialog.getByLabel('Destination'), 'lookup/to/');
  await press('Preview');
  await sees('Keys: 1,');
  await page.route('**/v3/indexes/covering', async (route) =>
    (await countIn('lookup/to')) === 0 ? route.continue() : route.fulfill({ status: 200, body: '{' }),
  );
  await press('Rename');
  await sees('The last transaction may also have been applied.');
});
