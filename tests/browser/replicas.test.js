// Proves: the dashboard names a read replica in both languages, offers no promotion for it, running or stopped, and its
// console checks the limit of learners.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { openBrowser, openContext, type } from '../harness/browser.js';
import { startWithReplicas } from '../harness/replicas.js';
import { defer } from '../harness/scope.js';

test('a replica on the dashboard', async (t) => {
  const { voters, replicas } = await startWithReplicas(t, { programs: ['quorate'], replicas: 1, flags: ['--ui=on'] });
  const browser = await openBrowser();
  defer(t, () => browser.close());
  const page = await (await openContext(browser)).newPage();
  const cell = (name) => page.getByRole('cell', { name, exact: true }).waitFor();
  const promotions = () => page.getByRole('button', { name: /^Promote/ }).count();

  await page.goto(`${voters[0].url}/ui/#/members`);
  await cell('replica');
  await page.getByRole('button', { name: 'Remove m2' }).waitFor();
  equal(await promotions(), 0);
  await page.getByRole('button', { name: '中文' }).click();
  await cell('只读副本');
  await page.reload();
  await cell('只读副本');
  await page.getByRole('button', { name: 'English' }).click();

  await page.goto(`${voters[0].url}/ui/#/console`);
  await type(
    page.getByRole('textbox', { name: 'quoratectl' }),
    'member add r --peer-urls=http://127.0.0.1:1 --replica',
  );
  await page.getByRole('button', { name: 'Run' }).click();
  await page.getByRole('log').filter({ hasText: 'm2 has 2' }).waitFor();

  replicas[0].pause();
  await page.goto(`${voters[0].url}/ui/#/members`);
  await cell('not responding');
  const times = page.getByRole('row', { name: /^Response time/ }).getByRole('cell');
  equal(await times.last().textContent(), '–');
  equal(await promotions(), 0);
});
