/** Starts Debian's Chromium, which `playwright-core` drives. */
import { chromium } from 'playwright-core';

const quiet = [
  '--headless',
  '--disable-gpu',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];
/** On a busy machine, a page may take this long. Whoever writes a check wants it to fail sooner. */
const patienceMs = Number(process.env.PATIENCE_MS ?? 180_000);

/** `names` are hosts that lead to this machine, as after DNS rebinding. */
export async function openBrowser(names = []) {
  const rules = names.map((name) => `MAP ${name} 127.0.0.1`).join(',');
  return chromium.launch({
    timeout: patienceMs,
    executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium',
    args: [
      ...quiet,
      ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
      ...(rules === '' ? [] : [`--host-resolver-rules=${rules}`]),
    ],
  });
}

/** Pages that share their storage, as in one person's browser. */
export async function openContext(browser, options = {}) {
  const context = await browser.newContext(options);
  context.setDefaultTimeout(patienceMs);
  return context;
}

/** Requests that the test answers may still be under way. Their failure would end this process. */
export async function closePage(page) {
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  await page.context().close();
}

/** A page whose errors, and whose requests to other hosts, are in `faults`. */
export async function openPage(browser, url, options = {}) {
  const context = await openContext(browser, {
    viewport: { width: 1440, height: 900 },
    colorScheme: 'dark',
    // Moving pictures cost more than all the rest.
    reducedMotion: 'reduce',
    locale: 'en-US',
    ...options,
  });
  const page = await context.newPage();
  const faults = [];
  const { origin } = new URL(url);
  page.on('pageerror', (error) => faults.push(`script: ${error.message}`));
  page.on('dialog', (dialog) => {
    faults.push(`a value ran as a script: ${dialog.message()}`);
    void dialog.dismiss();
  });
  page.on('console', (message) => {
    if (/Content Security Policy|TrustedHTML/.test(message.text())) faults.push(message.text());
  });
  page.on('request', (request) => {
    if (!request.url().startsWith(origin) && !request.url().startsWith('data:')) faults.push(`asked ${request.url()}`);
  });
  await page.goto(url);
  return { page, faults };
}
