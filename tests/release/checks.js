// @ts-check
/** What every kind of installation must be able to do. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { openBrowser, openPage } from '../harness/browser.js';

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

/**
 * @param {string} url
 * @param {string} name
 */
export async function metricOf(url, name) {
  const text = await (await fetch(`${url}/metrics`)).text();
  return Number(new RegExp(`^${name} (.*)$`, 'm').exec(text)?.[1]);
}
