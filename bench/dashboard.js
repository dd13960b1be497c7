/**
 * `node bench/dashboard.js [--keys 1000000] [--rounds 7]`: measures the dashboard in Chromium, on three
 * members. Run `npm run build` first.
 *
 * Browsers run on other machines than members. So to see what ten open pages cost, their requests are recorded, and sent
 * again without the browser.
 */
import { get, request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { connect } from '../dist/client/index.js';
import { closePage, openBrowser, openPage } from '../tests/harness/browser.js';
import { startCluster } from '../tests/harness/cluster.js';
import { putCompany } from '../tests/harness/company-keys.js';
import { processScope } from '../tests/harness/scope.js';
import { generate, median } from './load.js';

const { values: options } = parseArgs({
  options: { keys: { type: 'string', default: '1000000' }, rounds: { type: 'string', default: '7' } },
});
const tenPages = 'live live live keys/config%2Fmail%2Fretry keys watch leases members slow configuration'.split(' ');
const seconds = 10;
const puts = { work: 'put', pace: 1000, clients: 100, connections: 10, keys: 1000, warmup: 1, seconds: seconds - 1 };

await measure(await startCluster(processScope));
process.exit(0);

async function measure(cluster) {
  const url = `http://${(await cluster.leader()).endpoint}`;
  const etcd = connect(url, { requestTimeoutMs: 180_000, dialTimeoutMs: 180_000, keepaliveTimeoutMs: 180_000 });
  await putCompany(etcd, Number(options.keys));
  await Promise.all(Array.from({ length: 20 }, (_, i) => etcd.lock(`locks/job-${i}`)));
  const browser = await openBrowser();
  await paint(browser, url);
  await scrollAndSearch(browser, url);
  const requests = await recordPages(browser, url);
  await browser.close();
  await comparePuts(cluster, requests);
  await etcd.close();
}

async function paint(browser, url) {
  const [paints, verdicts] = [[], []];
  for (let i = 0; i < 5; i++) {
    const { page } = await openPage(browser, `${url}/ui/`);
    const number = async (found) => (await page.waitForFunction(found)).jsonValue();
    verdicts.push(await number(() => document.querySelector('.lane') && performance.now()));
    paints.push(await number(() => performance.getEntriesByName('first-contentful-paint')[0]?.startTime));
    await closePage(page);
  }
  console.log(`first paint: ${median(paints).toFixed(0)} ms; with all members: ${median(verdicts).toFixed(0)} ms`);
}

async function scrollAndSearch(browser, url) {
  const { page } = await openPage(browser, `${url}/ui/#/keys/${encodeURIComponent('/registry/events/')}`);
  await page.getByRole('treeitem', { name: /events.*iB/ }).waitFor();
  const { frames, rows } = await page.getByRole('tree').evaluate(async (tree, ms) => {
    let count = 0;
    for (const endMs = performance.now() + ms; performance.now() < endMs; count++) {
      tree.scrollTop += 120;
      await new Promise(requestAnimationFrame);
    }
    return { frames: count, rows: Math.round(tree.scrollTop / 24) };
  }, seconds * 1000);
  console.log(`scrolling: ${(frames / seconds).toFixed(1)} frames/s over ${rows} rows`);
  // Both find only the last keys, so they look at all.
  for (const [mode, text] of Object.entries({ contains: 'search/timeouts', regex: '(mail|search)/t.*s$' })) {
    await page.getByRole('searchbox').fill('');
    await page.getByText(/^[\d,]+ keys$/).waitFor();
    await page.getByRole('button', { name: mode }).click();
    const beganMs = performance.now();
    await page.getByRole('searchbox').fill(text);
    await page.waitForFunction(() => document.querySelector('[title="config/search/timeouts"]'));
    console.log(`search, ${mode}: ${(performance.now() - beganMs).toFixed(0)} ms from the last letter`);
  }
  await closePage(page);
}

/** What open pages ask for in some seconds, and the watch that was begun before. */
async function recordPages(browser, url) {
  const requests = [];
  for (const hash of tenPages) {
    const { page } = await openPage(browser, 'about:blank');
    page.on('request', (asked) => requests.push({ atMs: performance.now(), url: asked.url(), body: asked.postData() }));
    await page.goto(`${url}/ui/#/${hash}`);
  }
  await sleep(3000);
  const beganMs = performance.now();
  await sleep(seconds * 1000);
  return requests
    .filter((each) => each.atMs >= beganMs || each.url.endsWith('/watch'))
    .map((each) => ({ ...each, atMs: Math.max(0, each.atMs - beganMs) }));
}

async function comparePuts(cluster, requests) {
  const p99With = async (some) => {
    const sent = Promise.all(some.map(repeat));
    const { p99Ms } = await generate(cluster.members, puts);
    for (const each of await sent) each.destroy();
    return p99Ms;
  };
  await p99With(requests);
  // The page Watch gets every put with its previous value, which costs what any such watcher costs.
  const isWatch = ({ url }) => url.endsWith('/watch');
  const cases = [
    { name: 'alone', some: [], p99s: [] },
    { name: 'with ten pages open', some: requests.filter((each) => !isWatch(each)), p99s: [] },
    { name: 'if one of them watches all these puts', some: requests, p99s: [] },
  ];
  // The order changes, so that nothing that members do regularly always meets the same case.
  for (let round = 0; round < Number(options.rounds); round++) {
    for (const i of cases.keys()) {
      const { some, p99s } = cases[(round + i) % cases.length];
      p99s.push(await p99With(some));
    }
  }
  for (const { name, p99s } of cases) {
    const ratio = (median(p99s) / median(cases[0].p99s)).toFixed(2);
    const all = p99s.map((ms) => ms.toFixed(1)).join(' ');
    console.log(`p99 of ${puts.pace} puts/s ${name}: ${median(p99s).toFixed(1)} ms, ${ratio} times (${all})`);
  }
}

async function repeat({ atMs, url, body }) {
  await sleep(atMs);
  const sent = body === null ? get(url) : request(url, { method: 'POST' }).end(body);
  return sent.on('response', (response) => {
    if (response.statusCode !== 200) throw new Error(`${url}: ${response.statusCode}`);
    response.resume();
  });
}
