// @ts-check
/** Names that need quoting, and values at the size limit. */

import { equal, ok } from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { type } from '../../harness/browser.js';
import { base64, end, visit } from './visitor.js';

/** @typedef {Awaited<ReturnType<typeof import('./cluster.js').clientOf>>} Client */
/** @typedef {{ browser: import('playwright-core').Browser, cluster: { url: string }, root: Client }} Given */

/** @type {Record<string, (given: Given) => Promise<void>>} */
export const unusualInput = {
  async 'displayed commands quote names, and separate them from flags'(given) {
    const opened = await visit(given, 'root', '#/members');
    const { page } = opened;
    await page.route('**/v3/cluster/member/add', accept);
    await type(page.getByLabel('Name'), '-a $(b)');
    await type(page.getByLabel('Peer URL'), 'http://[::1]:1');
    await type(page.getByLabel('Client URL'), 'http://[::1]:2');
    await page.getByText("member add --learner --peer-urls='http://[::1]:1' -- '-a $(b)'").waitFor();
    await page.getByRole('button', { name: 'Add as learner' }).click();
    await page.route('**/quorate/cluster*', async (route) => {
      const found = await (await route.fetch()).json();
      const learner = { id: '4', name: '', isLearner: true, state: 'silent', view: null, clientUrls: [] };
      found.members.push({ ...learner, peerUrls: ['http://[::1]:1'] });
      await route.fulfill({ json: found });
    });
    await page.getByText(/--initial-cluster='-a \$\(b\)=http:\/\/\[::1\]:1,[^']*'$/).waitFor();
    await page.evaluate("location.hash = '#/watch'");
    await type(page.getByLabel('Key prefix'), '-a\\x01');
    await page.getByLabel('Key prefix').press('Enter');
    await page
      .getByText(/^ETCDCTL_WATCH_KEY=\$'-a\\x01' quoratectl --endpoints=.* watch --prefix --prev-kv$/)
      .waitFor();
    await page.evaluate("location.hash = '#/users'");
    await page.getByRole('button', { name: 'Add user…' }).click();
    await type(page.getByRole('dialog').getByLabel('Name'), '-a');
    await page.getByText('user add -- -a').waitFor();
    await end(opened);
  },

  async 'a double click does not accept the overwrite that its first click has offered'(given) {
    await given.root.put('twice', 'theirs');
    const opened = await visit(given, 'root', '#/keys');
    const { page } = opened;
    await page.getByRole('button', { name: 'New key…' }).first().click();
    await type(page.locator('.editor input'), 'twice');
    await type(page.locator('textarea'), 'mine');
    await page.getByRole('button', { name: 'Create key' }).click();
    await page.getByRole('button', { name: /^Overwrite/ }).hover();
    await page.evaluate("addEventListener('submit', () => { window.hasSubmitted = true; }, true)");
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    equal(await page.evaluate('window.hasSubmitted'), undefined);
    await page.getByRole('button', { name: 'Cancel' }).click();
    await given.root.ask('kv/deleterange', { key: base64('twice') });
    await end(opened);
  },

  async 'the largest value and a very long key are exported and imported'(given) {
    const { root } = given;
    const removeAll = () => root.ask('kv/deleterange', { key: base64('large/'), range_end: base64('large0') });
    // This pair fits in a put, but not in a transaction that also compares the key.
    const [key, value] = [`large/${'k'.repeat(200_000)}`, 'v'.repeat(1_372_000)];
    await root.put(key, value);
    const opened = await visit(given, 'root', '#/keys');
    const { page } = opened;
    await page.getByRole('button', { name: 'Export…' }).click();
    await type(page.getByLabel('Key prefix'), 'large/');
    const downloading = page.waitForEvent('download');
    await page.getByRole('button', { name: 'Export', exact: true }).click();
    const path = await (await downloading).path();
    equal((await readFile(path, 'utf8')).length, JSON.stringify({ key, value }).length + 1);
    await page.getByRole('button', { name: 'Close' }).click();
    await removeAll();
    for (const result of ['Imported 1 of 1 keys.', 'Imported 0 of 1 keys. 1 already existed.']) {
      await page.getByRole('button', { name: 'Import…' }).click();
      await page.getByLabel('File').setInputFiles(path);
      await page.getByRole('button', { name: 'Preview' }).click();
      await page.getByRole('button', { name: 'Import', exact: true }).click();
      await page.getByText(result).waitFor();
      await page.getByRole('button', { name: 'Close' }).click();
    }
    ok((await root.get(key)) === value);
    await removeAll();
    await end(opened);
  },
};

/** @param {import('playwright-core').Route} route */
const accept = (route) => route.fulfill({ json: {} });
