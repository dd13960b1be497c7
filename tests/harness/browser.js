// @ts-check
/** Starts the system's Chromium, which `playwright-core` drives, and opens pages that record what goes wrong in them. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { chromium } from 'playwright-core';

/** @import { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core' */

const flags = [
  '--headless',
  '--disable-gpu',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];
/** This only ends a test that hangs. `BROWSER_TIMEOUT_MS` makes a test fail sooner while you write it. */
const timeoutMs = Number(process.env.BROWSER_TIMEOUT_MS ?? 180_000);

/** @param {readonly string[]} [loopbackHosts] Names that resolve to 127.0.0.1, as after DNS rebinding. */
export function openBrowser(loopbackHosts = []) {
  return chromium.launch(launchOptions(loopbackHosts));
}

/** @param {readonly string[]} [loopbackHosts] */
export function launchOptions(loopbackHosts = []) {
  const rules = loopbackHosts.map((host) => `MAP ${host} 127.0.0.1`).join(',');
  return {
    timeout: timeoutMs,
    executablePath: process.env.CHROMIUM ?? chromiumOnPath(),
    args: [
      ...flags,
      ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
      ...(rules === '' ? [] : [`--host-resolver-rules=${rules}`]),
    ],
  };
}

function chromiumOnPath() {
  const dirs = (process.env.PATH ?? '').split(delimiter);
  const found = dirs.map((dir) => join(dir, 'chromium')).find((path) => existsSync(path));
  if (found === undefined) throw new Error('this needs chromium on the PATH, or its path in CHROMIUM');
  return found;
}

/**
 * The pages of a context share their storage, as in one person's browser.
 *
 * @param {Browser} browser
 * @param {BrowserContextOptions} [options]
 */
export async function openContext(browser, options = {}) {
  const context = await browser.newContext(options);
  context.setDefaultTimeout(timeoutMs);
  return context;
}

/**
 * Opens a page in a context of its own.
 *
 * `faults` collects uncaught errors, dialogs, violations of the content security policy and requests to other origins.
 * `consoleErrors` is apart from it, because Chromium also logs there each request that a test expects to be refused.
 *
 * @param {Browser} browser
 * @param {string} url
 * @param {BrowserContextOptions} [options]
 */
export async function openPage(browser, url, options = {}) {
  const context = await openContext(browser, {
    viewport: { width: 1440, height: 900 },
    colorScheme: 'dark',
    // Animations cost more than all the rest.
    reducedMotion: 'reduce',
    locale: 'en-US',
    ...options,
  });
  const page = await context.newPage();
  const problems = recordProblems(page, new URL(url).origin);
  await page.goto(url);
  return { page, ...problems };
}

/**
 * @param {Page} page
 * @param {string} origin
 */
function recordProblems(page, origin) {
  /** @type {string[]} */
  const faults = [];
  /** @type {string[]} */
  const consoleErrors = [];
  page.on('pageerror', (error) => faults.push(`script: ${error.message}`));
  page.on('dialog', (dialog) => {
    faults.push(`a value ran as a script: ${dialog.message()}`);
    void dialog.dismiss();
  });
  page.on('console', (message) => {
    if (/Content Security Policy|TrustedHTML/.test(message.text())) faults.push(message.text());
    if (message.type() === 'error') consoleErrors.push(`${message.text()} (${message.location().url})`);
  });
  page.on('request', (request) => {
    if (!request.url().startsWith(origin) && !request.url().startsWith('data:')) faults.push(`asked ${request.url()}`);
  });
  return { faults, consoleErrors };
}

/**
 * Opens a second tab of the same browser. Like a duplicated tab, it starts with a copy of the first one's login.
 *
 * @param {Page} page
 */
export async function duplicateTab(page) {
  const storage = await page.evaluate('JSON.stringify(sessionStorage)');
  const tab = await page.context().newPage();
  await tab.goto(new URL('settings.json', page.url()).href);
  await tab.evaluate(`Object.assign(sessionStorage, ${storage}) && 0`);
  await tab.goto(page.url());
  return tab;
}

/** Waits as a person who reads the screen. The page polls and redraws meanwhile. */
export const read = (seconds = 1.5) => sleep(seconds * 1000);

/**
 * Replaces the text of a field key by key, as a person does, and fails if the page loses any of it. Use `fill` only for
 * text that a person would paste.
 *
 * @param {Locator} field
 * @param {string} text
 * @param {number} [keyMs] The time between two keys.
 */
export async function type(field, text, keyMs = 15) {
  await field.press('ControlOrMeta+a');
  await field.press('Delete');
  const { keyboard } = field.page();
  for (const [at, line] of text.split('\n').entries()) {
    if (at > 0) await keyboard.press('Shift+Enter');
    await keyboard.type(line, { delay: keyMs });
  }
  const found = await field.inputValue();
  if (found !== text) throw new Error(`typed ${JSON.stringify(text)}, but the field has ${JSON.stringify(found)}`);
}

/**
 * Requests that the test answers may still be under way. Their failure would end this process, so it is ignored.
 *
 * @param {Page} page
 */
export async function closePage(page) {
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  await page.context().close();
}
