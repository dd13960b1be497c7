// @ts-check
/** Starts the system's Chromium, which `playwright-core` drives, and opens pages that record what goes wrong in them. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { chromium } from 'playwright-core';

/** @import { Browser, BrowserContextOptions, Page } from 'playwright-core' */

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
 * Requests that the test answers may still be under way. Their failure would end this process, so it is ignored.
 *
 * @param {Page} page
 */
export async function closePage(page) {
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  await page.context().close();
}
