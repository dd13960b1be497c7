// Proves: leaving a page of the dashboard loses nothing that its user has typed, chosen or collected there.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { read, type } from '../harness/browser.js';
import { phone, startDemo } from './dashboard/demo-page.js';
import { base64, picture } from './dashboard/visitor.js';

const { client, onPage } = await startDemo();

async function watch({ page, sees }, prefix) {
  await type(page.getByLabel('Key prefix'), prefix);
  await page.keyboard.press('Enter');
  await sees(`No changes under ${prefix} yet.`);
}

const watched = (page) => page.locator('.tail > button > :nth-child(4)').allTextContents();
const change = (page, key) => page.locator('.tail > button', { hasText: key });

onPage('Watch keeps its list and its details, and adds what happened meanwhile', async (given) => {
  const { page, open, go, press, sees, look } = given;
  await open('watch');
  await watch(given, 'w/app/');
  await client.put('w/app/first', '1');
  await change(page, 'w/app/first').click();
  await page.getByRole('link', { name: 'View history' }).click();
  await page.getByRole('heading', { name: 'w/app/first' }).waitFor();
  await client.put('w/app/away', '2');
  await client.put('w/other', '');
  const { promise: held, resolve: goOn } = Promise.withResolvers();
  await page.route('**/v3/watch', (route) => held.then(() => route.continue()), { times: 1 });
  await page.goBack();
  await sees('Connecting. Newer changes may be missing.');
  await look('watch-resuming');
  goOn();
  await change(page, 'w/app/away').waitFor();
  deepEqual(await watched(page), ['w/app/away', 'w/app/first']);
  match(await page.locator('.detail').textContent(), /^w\/app\/first/);
  await press('Pause Space');
  await go('Usage');
  await client.put('w/app/paused', '3');
  await go('Watch');
  await sees('Paused. New changes: 1.');
  await press('Resume Space');
  await change(page, 'w/app/paused').waitFor();
  deepEqual(await watched(page), ['w/app/paused', 'w/app/away', 'w/app/first']);
});

onPage('Watch says if changes were compacted while it was left', async (given) => {
  const { page, open, go, sees } = given;
  await open('watch');
  await watch(given, 'gap/');
  await client.put('gap/kept', '');
  await change(page, 'gap/kept').waitFor();
  await go('Usage');
  await client.put('gap/lost', '');
  await client.ask('kv/compaction', { revision: (await client.put('later', '')).header.revision });
  await page.goBack();
  await sees(/^Changes before revision [\d,]+ may be missing/);
  deepEqual(await watched(page), ['gap/kept']);
});

onPage('another prefix has no old details, and outlasts a reload', async (given) => {
  const { page, open, sees } = given;
  await open('watch');
  await page.locator('.tail > button').first().dispatchEvent('click');
  await page.locator('.detail').waitFor();
  await watch(given, 'a;b/?%');
  equal(await page.locator('.detail').count(), 0);
  const { header } = await client.put('a;b/?%1', '');
  await type(page.getByLabel('From revision'), header.revision);
  await page.keyboard.press('Enter');
  await sees(`--rev=${header.revision}`);
  await page.reload();
  await change(page, 'a;b/?%1').waitFor();
  equal(await page.getByLabel('Key prefix').inputValue(), 'a;b/?%');
});

onPage('Keys keeps its key, its version, its folder and its place in the tree', async (given) => {
  const { page, dialog, open, go, press, sees } = given;
  const success = Array.from({ length: 100 }, (_, i) => ({ request_put: { key: base64(`place/${100 + i}`) } }));
  await client.ask('kv/txn', { success });
  for (const value of ['old', 'new']) await client.put('place/100', value);
  await client.put('place/zone/a', '');
  await open('keys', 'place/100');
  await page.locator('.history li button').nth(1).click();
  await page.getByTitle('place/101').waitFor();
  const tree = page.getByRole('tree');
  await tree.evaluate((element) => element.scrollTo(0, element.scrollHeight));
  await page.getByRole('treeitem', { name: 'zone/' }).click();
  await read();
  const top = await tree.evaluate((element) => element.scrollTop);
  await go('Usage');
  await go('Keys');
  await sees('As of revision');
  match(await page.locator('.text').textContent(), /^old/);
  equal(await tree.evaluate((element) => element.scrollTop), top);
  await press('Delete folder…');
  equal(await dialog.getByLabel('Folder').inputValue(), 'place/zone/');
});

onPage('a search that was just typed is kept', async ({ page, open }) => {
  await open('keys');
  await page.getByRole('searchbox').evaluate((field) => {
    field.value = 'limits';
    field.dispatchEvent(new InputEvent('input'));
    location.hash = '#/usage';
  });
  await page.getByRole('heading', { name: 'Usage', level: 1 }).waitFor();
  await page.goBack();
  await page.getByRole('treeitem', { name: 'config/checkout/limits' }).waitFor();
  equal(await page.getByRole('searchbox').inputValue(), 'limits');
});

onPage('a draft of a new key hides no key that a link opens, and stays within reach', async (given) => {
  const { page, editor, open, go, press, look } = given;
  await open('keys', 'config/features');
  await press('New key…');
  await type(page.getByLabel('New key'), 'config/unborn');
  await type(editor, 'typed');
  await go('Usage');
  await go('Keys');
  equal(await editor.inputValue(), 'typed');
  for (const key of ['config/search/index', 'config/features']) {
    await go('Usage');
    await open('keys', key);
    await page.getByRole('heading', { name: key }).waitFor();
  }
  await look('unsaved');
  await page.getByRole('link', { name: 'config/unborn' }).click();
  equal(await editor.inputValue(), 'typed');
  await press('Cancel');
  await page.getByRole('heading', { name: 'config/features' }).waitFor();
  equal(await page.getByText('Unsaved').count(), 0);
});

onPage('on a phone, a tapped key is on the screen', async ({ page, open }) => {
  await page.setViewportSize(phone);
  await client.put('a-tapped', 'its value');
  await open('keys');
  for (const _ of ['opens it', 'returns to it']) {
    await page.evaluate(() => scrollTo(0, 0));
    await page.getByRole('treeitem', { name: 'a-tapped' }).click();
    await read();
    const { y, height } = await page.locator('.text').getByText('its value').boundingBox();
    ok(y >= 0 && y + height <= phone.height * 0.75, `it is at ${y}`);
  }
  await picture(page, process.env.SHOTS, 'tapped');
});

onPage('an old version is shown under its own label during an edit', async (given) => {
  const { page, editor, open, press, sees, look } = given;
  const { header } = await client.put('versions', 'first');
  await client.put('versions', 'second');
  await open('keys', 'versions');
  await press('Edit');
  await type(editor, 'third');
  const choices = [
    () => page.getByRole('button', { name: 'created' }).click(),
    () => page.getByRole('slider').fill(header.revision),
  ];
  for (const choose of choices) {
    await choose();
    await sees('As of revision');
    equal(await editor.count(), 0);
    equal(await page.locator('.text').textContent(), 'first');
    await look('old-version');
    await press('Continue editing');
    equal(await editor.inputValue(), 'third');
    equal(await page.getByText('As of revision').count(), 0);
  }
});

onPage('the pages for operators keep what was chosen', async ({ page, open, go, press }) => {
  await open('configuration');
  await page.locator('button[aria-pressed=false]').click();
  const chosen = await page.locator('button[aria-pressed=true]').textContent();
  await go('Usage');
  await page.locator('button.prefix').first().click();
  const opened = await page.locator('header code').textContent();
  await go('Live');
  await press('Explain');
  await go('Configuration');
  equal(await page.locator('button[aria-pressed=true]').textContent(), chosen);
  await go('Usage');
  await page.locator('header code', { hasText: opened }).waitFor();
  await go('Live');
  await page.getByRole('button', { name: 'Hide explanation' }).waitFor();
});

onPage("a new key's text survives beside the value that it has collided with", async (given) => {
  const { page, editor, open, go, press } = given;
  await client.put('collision', 'theirs');
  await open('keys');
  await press('New key…');
  await type(page.getByLabel('New key'), 'collision');
  await type(editor, 'mine');
  await press('Create key');
  await press('Edit their value');
  await go('Members');
  await page.goBack();
  await page.locator('.theirs', { hasText: /Your version.*mine/ }).waitFor();
  await press('Cancel');
});
