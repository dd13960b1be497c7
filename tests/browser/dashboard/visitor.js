/** What every visit of the page needs: a login, a question that is answered, a picture. */
import { deepEqual } from 'node:assert/strict';
import { join } from 'node:path';
import { closePage, openPage, type } from '../../harness/browser.js';

export const base64 = (text) => Buffer.from(text).toString('base64');
export const limitsKey = 'config/payments/limits';
export const limitsHash = `#/keys/${encodeURIComponent(limitsKey)}`;
export const limits = (daily) => JSON.stringify({ daily, single: 2500, currencies: ['EUR', 'USD'], paused: false });

/** A key that was created and then changed. */
export async function putLimits({ root }) {
  await root.remove(limitsKey);
  for (const daily of [5000, 8000]) await root.put(limitsKey, limits(daily));
}

export async function logIn(page, name) {
  await type(page.getByLabel('Name'), name);
  await type(page.getByLabel('Password'), name);
  await page.getByRole('button', { name: 'Log in' }).click();
  await page.getByRole('dialog', { name: 'Log in' }).waitFor({ state: 'detached' });
  await page.getByRole('navigation').waitFor();
}

/** Shows a part of the page to a user. */
export async function visit({ browser, cluster }, name, hash) {
  const opened = await openPage(browser, `${cluster.url}/ui/${hash}`);
  await logIn(opened.page, name);
  return opened;
}

export async function end({ page, faults }) {
  deepEqual(faults, []);
  await closePage(page);
}

/** Presses a button that asks first, and the one that then does it. */
export async function confirm(page, button, fields = {}) {
  await button.click();
  const dialog = page.getByRole('dialog');
  for (const [label, value] of Object.entries(fields)) {
    const field = dialog.getByLabel(label, { exact: true });
    if ((await field.evaluate((element) => element.tagName)) === 'SELECT') await field.selectOption(value);
    else await type(field, value);
  }
  await dialog.locator('button[type=submit]').click();
  await dialog.waitFor({ state: 'detached' });
}

export async function picture(page, shots, name) {
  if (shots === undefined) return;
  const before = await page.locator('html').getAttribute('data-theme');
  for (const colorScheme of [before === 'dark' ? 'light' : 'dark', before]) {
    await page.emulateMedia({ colorScheme });
    await page.locator(`html[data-theme=${colorScheme}]`).waitFor();
    await page.screenshot({ path: join(shots, `${name}-${colorScheme}.png`) });
  }
}
