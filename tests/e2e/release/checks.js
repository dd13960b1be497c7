// @ts-check
/** What every kind of installation must be able to do. */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict';
import { openBrowser, openPage } from '../../harness/browser.js';
import { waitFor } from '../../harness/wait.js';

/** @import { Container } from './container.js' */

/**
 * Uses a member through the `etcdctl` of its installation, and through the dashboard in Chromium.
 *
 * @param {Container} container
 * @param {{ etcdctl: string, url: string }} places
 */
export async function checkMember(container, { etcdctl, url }) {
  equal(await container.exec(etcdctl, 'put', 'greeting', 'hello from the release'), 'OK\n');
  equal(await container.exec(etcdctl, 'get', 'greeting'), 'greeting\nhello from the release\n');
  // A worker thread hashes the password with a native addon.
  match(await container.exec(etcdctl, 'user', 'add', 'alice:secret'), /User alice created/);
  const browser = await openBrowser();
  try {
    const { page, faults } = await openPage(browser, `${url}/ui/#/keys`);
    await page.getByText('greeting').first().waitFor();
    deepEqual(faults, []);
  } finally {
    await browser.close();
  }
}

/** @param {string} folder */
export const backupFlags = (folder) => [`--backup-to=${folder}/backups`, '--scrub-interval=1s'];

/**
 * Backups and the scrub load threads and a process by their paths. Leaves a data directory in `folder/restored`, and
 * stops the member.
 *
 * @param {Container} container A member with `backupFlags(folder)`.
 * @param {string} folder
 */
export async function checkBackups(container, folder) {
  await container.exec('etcdctl', 'put', 'saved', 'yes');
  for (const text of ['verified the backup', 'finished scrub']) await container.logs(text);
  doesNotMatch(container.process.stderr, /backup failed|failed to scrub/);
  const place = `${folder}/backups`;
  await waitFor('the put', async () => /to revision 2 /.test(await container.exec('etcdutl', 'backup', 'list', place)));
  match(await container.exec('etcdutl', 'backup', 'verify', place), /with 1 key /);
  await container.exec('etcdutl', 'backup', 'restore', place, '--revision=2', `--data-dir=${folder}/restored`);
  await container.exec('etcdctl', 'del', 'saved');
  await container.exec('etcdctl', 'backup', 'restore', place, '--revision=2', '--prefix=saved');
  equal(await container.exec('etcdctl', 'get', 'saved'), 'saved\nyes\n');
  equal(await container.stop(), 0);
}

/**
 * @param {string} url
 * @param {string} name
 */
export async function metricOf(url, name) {
  const text = await (await fetch(`${url}/metrics`)).text();
  return Number(new RegExp(`^${name} (.*)$`, 'm').exec(text)?.[1]);
}
