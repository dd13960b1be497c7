// Proves: the commands that the dashboard's pages and dialogs show work in a shell, exactly as they are shown.
import { deepEqual, equal, match } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { shellWord } from '../../dist/base/text/shell-word.js';
import { freePorts } from '../../dist/net/fixtures/free-ports.js';
import { openBrowser, openPage, type } from '../harness/browser.js';
import { startMember } from '../harness/member.js';
import { commandOf, root } from '../harness/programs.js';
import { defer, tempDir } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';

const file = { after };
const dir = tempDir(file);
const flags = ['--ui=on', '--bcrypt-cost=4'];
const member = await startMember(file, { name: 'a', flags: [...flags, `--backup-to=${tempDir(file)}`] });
const etcd = member.connect();
const browser = await openBrowser();
defer(file, () => browser.close());
const { page } = await openPage(browser, `${member.url}/ui/`);
const dialog = page.locator('dialog');

for (const name of ['quorate', 'quoratectl'])
  writeFileSync(join(dir, name), `#!/bin/sh\nexec ${commandOf(name).map(shellWord).join(' ')} "$@"\n`, { mode: 0o755 });
const env = { PATH: `${dir}:${process.env.PATH}`, ETCDCTL_COMMAND_TIMEOUT: '60s', ETCDCTL_DIAL_TIMEOUT: '60s' };
const pasted = [];

function paste(line, input = '') {
  pasted.push(line);
  const child = spawn('bash', ['--norc', '-o', 'pipefail', '-c', line], { cwd: dir, env, detached: true });
  const shell = { output: '', closed: once(child, 'close'), stop: () => process.kill(-child.pid, 'SIGKILL') };
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (shell.output += chunk));
  child.stdin.on('error', () => {}).end(input);
  return shell;
}

/** The text of the command that contains `words`. */
const shown = (words, within = page) => within.locator('.command code', { hasText: words }).first().textContent();

/** Changes of the membership are rejected until the members have been connected for a while. */
function run(line, input) {
  return waitFor(line, async () => {
    const shell = paste(line, input);
    const [code] = await shell.closed;
    if (code !== 0 && /unhealthy cluster|in sync with leader/.test(shell.output)) return false;
    equal(code, 0, `${line}\n${shell.output}`);
    return shell;
  }).then(({ output }) => output);
}

/** Opens a dialog, fills it in, and runs its command instead of submitting it. */
async function runDialog(button, words, fields = {}, input = '') {
  await page.getByRole('button', { name: button }).first().click();
  for (const [label, value] of Object.entries(fields)) {
    const field = dialog.getByLabel(label, { exact: true });
    await ((await field.evaluate(({ tagName }) => tagName)) === 'SELECT'
      ? field.selectOption(value)
      : type(field, value));
  }
  const output = await run(await shown(words, dialog), input);
  await page.reload();
  return output;
}

async function open(hash, url = member.url) {
  await page.goto('about:blank');
  await page.goto(`${url}/ui/#/${hash}`);
}
const textOf = async (key) => (await etcd.get(key))?.text();

test('keys', async () => {
  const key = "app/it's a key";
  for (const value of ['one', 'two']) await etcd.put(key, value);
  await open(`keys/${encodeURIComponent(key)}`);
  match(await run(await shown(' get ')), /two/);
  await page.getByRole('button', { name: 'Edit' }).click();
  writeFileSync(join(dir, 'value'), 'three');
  await run(await shown('< value'));
  equal(await textOf(key), 'three');
  await page.reload();
  await page.getByRole('region', { name: 'History' }).getByRole('listitem').nth(2).getByRole('button').click();
  await runDialog('Restore this value…', 'jq');
  equal(await textOf(key), 'one');
  await runDialog('TTL…', 'lease grant 600', { 'Seconds from now': '600' });
  await runDialog('Make permanent…', '--ignore-value');
  await runDialog('Export…', 'export app/');
  await runDialog('Copy or rename…', / cp .* copy$/, { Destination: 'copy' });
  await runDialog('Copy or rename…', ' mv copy moved', { Action: 'move', Source: 'copy', Destination: 'moved' });
  equal(await textOf('moved'), 'one');
  await etcd.put('old folder/a', '');
  await runDialog('Delete folder…', ' del --prefix ', { Folder: 'old folder' });
  equal(await textOf('old folder/a'), undefined);
  await runDialog('Delete…', ' del ');
  equal(await textOf(key), undefined);
  await runDialog('Import…', ' import ');
  equal(await textOf(key), 'one');
});

test('watches and leases', async () => {
  await open('watch');
  const watch = paste(await shown(' watch '));
  await waitFor('an event', async () => (await etcd.put('watched', '')) && watch.output.includes('watched'));
  watch.stop();
  await open('leases');
  await runDialog('Revoke…', 'lease revoke');
  match(await run(await shown('lease grant')), /granted/);
});

test('maintenance', async () => {
  await open('maintenance');
  await runDialog(/^Defragment/, ' defrag');
  for (const words of [/compaction [1-9]/, 'defrag --cluster', 'alarm disarm', 'snapshot save', 'backup snapshot'])
    await run(await shown(words));
  // A migration needs an older etcd, so the page is only told of one.
  await page.route('**/quorate/cluster*', async (route) => {
    const found = await (await route.fetch()).json();
    found.members[0].view.keptVersion = '3.6';
    await route.fulfill({ json: found });
  });
  await run(await shown('migrate finalize'));
  await page.unrouteAll({ behavior: 'ignoreErrors' });
});

test('the checks of the overview', async () => {
  const { revision } = await etcd.put('later', '');
  await open('live');
  await shown(`compaction ${revision}`);
  for (const line of new Set(await page.locator('.checks .command code').allTextContents()))
    if (line.startsWith('quoratectl')) await run(line);
});

test('users and roles', async () => {
  await open('users');
  const password = 'secret\nsecret\n';
  await runDialog('Add user…', 'user add ada', { Name: 'ada' }, password);
  await runDialog('Add role…', 'role add app', { Name: 'app' });
  await runDialog('Grant… app', '--prefix app/', { Key: 'app/*' });
  await runDialog('Roles… ada', 'grant-role ada app', { Role: 'app' });
  await runDialog('Roles… ada', 'revoke-role ada app', { Role: 'app' });
  await runDialog('Password… ada', 'user passwd', {}, password);
  await runDialog('Revoke… app/', 'revoke-permission');
  await runDialog('Delete… app', 'role delete');
  await runDialog('Add user…', 'user add root', { Name: 'root' }, password);
  await runDialog('Roles… root', 'grant-role root root', { Role: 'root' });
  await page.getByRole('button', { name: 'Enable authentication…' }).click();
  await run(await shown('auth enable', dialog));
  await page.keyboard.press('Escape');
  const logIn = async (name) => {
    const form = page.getByRole('dialog', { name: 'Log in' });
    await type(form.getByLabel('Name'), name);
    await type(form.getByLabel('Password'), 'secret');
    await form.getByRole('button', { name: 'Log in' }).click();
  };
  await logIn('ada');
  await page.getByText('Authentication is enabled.').waitFor();
  await run(await shown('user get ada'), 'secret\n');
  await page.getByRole('button', { name: 'Log out' }).click();
  await logIn('root');
  await runDialog('Delete… ada', 'user delete', {}, 'secret\n');
  await runDialog('Disable authentication…', 'auth disable', {}, 'secret\n');
  await page.getByRole('button', { name: 'Log out' }).click();
});

test('members', async (t) => {
  const port = await freePorts(2);
  const fill = async () => {
    await open('members');
    await page.getByRole('columnheader', { name: 'a' }).waitFor();
    await type(page.getByLabel('Name'), 'b');
    await type(page.getByLabel('Peer URL'), `http://127.0.0.1:${port + 1}`);
    await type(page.getByLabel('Client URL'), `http://127.0.0.1:${port}`);
  };
  await fill();
  await run(await shown(`member add b --learner --peer-urls=http://127.0.0.1:${port + 1}`));
  await runDialog(/^Remove (?!a…)/, 'member remove');
  await fill();
  await page.getByRole('button', { name: 'Add as learner' }).click();
  const added = paste(await shown('--initial-cluster='));
  defer(t, () => added.stop());
  await page.getByRole('cell', { name: `http://127.0.0.1:${port}`, exact: true }).waitFor();
  await runDialog('Promote b…', 'member promote');
  match(await runDialog('Make b the leader…', 'move-leader'), /transferred/);
});

test("the console's help", async () => {
  match(await run('quoratectl options'), /--endpoints/);
});

test('no command in the source of the pages is left out', () => {
  const sources = readdirSync(join(root, 'ui'), { recursive: true })
    .filter((name) => /\.tsx?$/.test(name) && !/\.test\.|chinese/.test(name))
    .map((name) => readFileSync(join(root, 'ui', name), 'utf8').replace(/^\s*(\/\/|\/?\*).*$/gm, ''));
  const names = new Set(sources.flatMap((text) => text.match(/(?<=['"`]quoratectl)( [a-z][a-z-]*)+/g) ?? []));
  equal(names.size > 25, true, `only ${names.size} commands were found`);
  deepEqual(
    [...names].filter((name) => !pasted.some((line) => line.includes(name))),
    [],
  );
});
