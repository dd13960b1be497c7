/** Each page, in both themes, as axe-core judges it: can people use it who see, hear or move differently? */

import { deepEqual, equal } from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { closePage, openPage } from '../../harness/browser.js';
import { clientOf } from './cluster.js';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const pages = [
  'live',
  'keys',
  'watch',
  'leases',
  'members',
  'users',
  'maintenance',
  'slow',
  'configuration',
  'console',
];

/** A key with a history. */
async function putAudited({ url }) {
  const client = await clientOf(url);
  for (const n of [1, 2]) await client.put('audited', JSON.stringify({ n }));
}

async function isShown(page, name) {
  const [id] = name.split('/');
  await page.locator(`nav [aria-current][href="#/${id}"]`).waitFor();
  await page.getByRole('heading', { level: 1 }).waitFor();
  if (id !== name) await page.getByText('n: 1 → 2').waitFor();
}

export async function seriousFaults(page, within = 'html') {
  if (await page.evaluate(() => globalThis.axe === undefined)) await page.evaluate(axe);
  const { violations } = await page.evaluate(
    (part) => globalThis.axe.run(part, { resultTypes: ['violations'] }),
    within,
  );
  return violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .flatMap(({ id, nodes }) => nodes.map(({ target, failureSummary }) => `${id}: ${target} ${failureSummary}`));
}

async function audit({ browser, lone }, colorScheme) {
  await putAudited(lone);
  const { page } = await openPage(browser, `${lone.url}/ui/`, { colorScheme });
  await page.getByRole('heading', { name: /^Healthy|space/ }).waitFor();
  const found = {};
  for (const name of pages) {
    await page.goto(`${lone.url}/ui/#/${name}`);
    await isShown(page, name);
    const faults = await seriousFaults(page);
    if (faults.length > 0) found[name] = faults;
  }
  await closePage(page);
  deepEqual(found, {});
}

export const audits = {
  'no page has a serious fault in the dark theme': (given) => audit(given, 'dark'),
  'no page has a serious fault in the light theme': (given) => audit(given, 'light'),

  async 'every page fits a phone'({ browser, lone }) {
    await putAudited(lone);
    const { page } = await openPage(browser, `${lone.url}/ui/`, { viewport: { width: 390, height: 844 } });
    for (const name of pages) {
      await page.goto(`${lone.url}/ui/#/${name}`);
      await page.locator(`nav [aria-current][href="#/${name}"]`).waitFor();
      await page.getByRole('heading', { level: 1 }).waitFor();
      equal(await page.evaluate(() => document.documentElement.scrollWidth), 390, name);
    }
    await closePage(page);
  },
};
