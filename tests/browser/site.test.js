// Proves: `npm run docs` builds a site that works below a base path, with no other host: its links, navigation, search
// and dark mode, also on a phone. `SHOTS=DIR` saves screenshots.
import { deepEqual, equal, match, notEqual, ok, throws } from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { extname, join } from 'node:path';
import { test } from 'node:test';
import { root } from '../../tools/run.js';
import { pages, resolveLink, sitePathOf, textOf } from '../../tools/site/pages.js';
import { closePage, openBrowser, openPage } from '../harness/browser.js';
import { outputOf, run } from '../harness/processes.js';

const base = '/some/project';
const screens = { desktop: { width: 1440, height: 900 }, phone: { width: 375, height: 740 } };
const types = { '.html': 'text/html', '.js': 'text/javascript', '.css': 'text/css', '.svg': 'image/svg+xml' };
const build = ['npm', 'run', 'docs'];

test('source files are linked only if a repository is named', () => {
  const link = (target) => ({ page: 'docs/README.md', target });
  const env = { GITHUB_SERVER_URL: 'https://git.example', GITHUB_REPOSITORY: 'a/b' };
  equal(resolveLink(link('../LICENSE#L2'), env), 'https://git.example/a/b/blob/HEAD/LICENSE#L2');
  equal(resolveLink(link('../api/'), { ...env, GITHUB_SHA: 'abc' }), 'https://git.example/a/b/tree/abc/api/');
  equal(resolveLink(link('../LICENSE'), { GITHUB_REPOSITORY: 'a/b' }), undefined);
  throws(() => resolveLink(link('missing.md'), env), /does not exist/);
});

test('a URL is refused as the base path', async () => {
  const { code, stderr } = await run(build, { cwd: root, env: { SITE_BASE: 'https://docs.example/' } });
  equal(code, 2);
  match(stderr, /SITE_BASE must be a path/);
});

test('the site', async (t) => {
  await outputOf(build, { cwd: root, env: { SITE_BASE: base, GITHUB_REPOSITORY: '' } });
  const home = await serve(t);
  const browser = await openBrowser();
  t.after(() => browser.close());

  await t.test('its settings pass the type checker', () =>
    outputOf(['npx', '--no-install', 'tsc', '-p', 'site'], { cwd: root }),
  );

  for (const [screen, viewport] of Object.entries(screens))
    await t.test(`navigation, search and dark mode work on a ${screen}`, async () => {
      const { page, faults } = await openPage(browser, home, { viewport, colorScheme: 'light' });
      const shot = (name) =>
        process.env.SHOTS && page.screenshot({ path: join(process.env.SHOTS, `site-${name}-${screen}.png`) });
      await page.waitForFunction(() => document.querySelector('#app').__vue_app__);
      await shot('home');
      equal(
        await page.locator('.VPSidebar').evaluate((bar) => bar.scrollWidth - bar.clientWidth),
        0,
        'clipped sidebar',
      );

      if (screen === 'phone') await page.getByRole('button', { name: 'Menu' }).click();
      await page.locator('.VPSidebar').getByText('Replace etcd', { exact: true }).click();
      await page.locator('.VPSidebar').getByText('Migrate, and go back').click();
      await page.locator('h1', { hasText: 'Migrate from etcd' }).waitFor();
      await shot('guide');

      const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
      const light = await background();
      await page.emulateMedia({ colorScheme: 'dark' });
      await page.locator('html.dark').waitFor();
      notEqual(await background(), light);

      await page.getByRole('button', { name: 'Search' }).click();
      const result = (place) => page.locator(`.VPLocalSearchBox a.result[href*="${place}"]`).first();
      await page.locator('#localsearch-input').fill('collection');
      await result('client-reference.html').waitFor();
      await page.locator('#localsearch-input').fill('raise quota');
      await result('maintenance.html#raise-the-quota').waitFor();
      await shot('search');
      await result('maintenance.html#raise-the-quota').click();
      await page.locator('main #raise-the-quota').waitFor();
      deepEqual(faults, []);
      await closePage(page);
    });

  await t.test('a pasted error leads to its remedy', async () => {
    const { page } = await openPage(browser, home, { viewport: screens.desktop });
    await page.waitForFunction(() => document.querySelector('#app').__vue_app__);
    for (const [error, remedy] of [
      ['Error: etcdserver: mvcc: database space exceeded', /Free space/],
      [
        'rpc error: code = OutOfRange desc = etcdserver: mvcc: required revision has been compacted',
        /keep more history/,
      ],
      ['listen tcp 127.0.0.1:2379: bind: address already in use', /Stop the program/],
      ['Error: context deadline exceeded', /doctor/],
      ['tls: failed to verify certificate: x509: certificate signed by unknown authority', /--cacert/],
      ['member 8e9e05c52164694d has already been bootstrapped', /Replace a member/],
    ]) {
      await page.getByRole('button', { name: 'Search' }).click();
      await page.locator('#localsearch-input').fill(error);
      const first = page.locator('.VPLocalSearchBox li:first-child a.result', { hasText: error.slice(-14) });
      const [, id] = (await first.getAttribute('href')).split('#');
      await first.click();
      match(await page.locator(`main [id="${id}"]`).textContent(), remedy);
    }
    await closePage(page);
  });

  await t.test(
    'every page is linked, fits a phone, shows its tables whole on a laptop, and has working links and images',
    async () => {
      const { page, faults } = await openPage(browser, home, { viewport: screens.phone, javaScriptEnabled: false });
      const visited = new Map();
      for (const source of pages) {
        const url =
          home +
          sitePathOf(source)
            .replace(/\/index\.md$/, '/')
            .replace(/\.md$/, '.html')
            .slice(1);
        ok((await page.goto(url)).ok(), url);
        if (textOf(source).includes('\n| ')) {
          await page.setViewportSize({ width: 1400, height: 900 });
          const isCut = () =>
            [...document.querySelectorAll('table')].some((table) => table.scrollWidth > table.clientWidth + 1);
          if (await page.evaluate(isCut)) faults.push(`${url}: a table is cut off`);
          await page.setViewportSize(screens.phone);
        }
        visited.set(url, await page.evaluate(inspectPage));
      }
      for (const [url, { links, problems }] of visited) {
        faults.push(...problems.map((problem) => `${url}: ${problem}`));
        if (!visited.get(home).links.includes(url)) faults.push(`${url} is not in the navigation`);
        for (const link of links) {
          const [target, anchor] = decodeURI(link).split('#');
          const ids = visited.get(target)?.ids;
          if (!ids || (anchor && !ids.includes(anchor))) faults.push(`${url}: broken link to ${link}`);
        }
      }
      deepEqual(faults, []);
    },
  );
});

/** Runs in the browser. */
function inspectPage() {
  const { scrollWidth, clientWidth } = document.documentElement;
  const problems = [...document.images].filter((image) => image.naturalWidth === 0).map(({ src }) => `no image ${src}`);
  if (scrollWidth > clientWidth) problems.push(`${scrollWidth} pixels wide`);
  if (!document.querySelector('main h1')) problems.push('no title');
  for (const code of document.querySelectorAll('code')) code.remove();
  if (/<!--|<br|<\/\w+>/.test(document.querySelector('main').textContent)) problems.push('HTML is shown as text');
  return {
    problems,
    ids: [...document.querySelectorAll('[id]')].map(({ id }) => id),
    links: [...document.links].filter(({ origin }) => origin === location.origin).map(({ href }) => href),
  };
}

/** Serves files as the plainest static host does, with no fallbacks. Returns the URL of the first page. */
async function serve(t) {
  const server = createServer(async (request, response) => {
    const path = new URL(request.url, 'http://localhost').pathname.replace(/\/$/, '/index.html');
    const file = join(root, 'dist', 'site', path.slice(base.length));
    const body = path.startsWith(`${base}/`) ? await readFile(file).catch(() => undefined) : undefined;
    const type = types[extname(path)] ?? 'application/octet-stream';
    response.writeHead(body ? 200 : 404, { 'content-type': type, 'cache-control': 'max-age=600' }).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return `http://127.0.0.1:${server.address().port}${base}/`;
}
