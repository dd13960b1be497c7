/** Runs the tests of a file against one member with the demo's traffic, each on a page of its own. */
import { deepEqual } from 'node:assert/strict';
import { after, test } from 'node:test';
import { closePage, openBrowser, openPage } from '../../harness/browser.js';
import { clientOf, startCluster } from './cluster.js';
import { picture } from './visitor.js';

export const phone = { width: 390, height: 844 };

export async function startDemo() {
  const demo = await startCluster(1, ['--demo']);
  const client = await clientOf(demo.url);
  const browser = await openBrowser();
  after(() => browser.close().then(demo.stop));
  const onPage = (name, use) =>
    test(name, async (t) => {
      const { page, faults } = await openPage(browser, `${demo.url}/ui/`);
      t.after(() => closePage(page));
      await use(controlsOf(page, demo.url));
      deepEqual(faults, []);
    });
  return { client, onPage };
}

function controlsOf(page, url) {
  const dialog = page.getByRole('dialog');
  const button = (label, within = page) => within.getByRole('button', { name: label, exact: true });
  return {
    page,
    dialog,
    button,
    editor: page.getByRole('textbox', { name: 'Value' }),
    open: (id, key = '') => page.goto(`${url}/ui/#/${id}${key && `/${encodeURIComponent(key)}`}`),
    async go(name) {
      await page.getByRole('navigation').getByRole('link', { name }).click();
      await page.locator('nav [aria-current]', { hasText: name }).waitFor();
    },
    press: (label, within) => button(label, within).click(),
    sees: (text) => page.getByText(text).first().waitFor(),
    listed: () => dialog.getByRole('listitem').allTextContents(),
    look: (shot) => look(page, shot),
  };
}

async function look(page, name) {
  const usual = page.viewportSize();
  await picture(page, process.env.SHOTS, name);
  await page.setViewportSize(phone);
  await page.waitForFunction(() => document.documentElement.scrollWidth === 390);
  await page.evaluate(() => document.querySelector('.value')?.scrollIntoView());
  await picture(page, process.env.SHOTS, `${name}-phone`);
  await page.setViewportSize(usual);
}
