// Proves: every command and flag of quoratectl either gives the same output and errors in the dashboard's console, or
// is rejected there with its reason. The console keeps no password, and changes nothing while it is read-only.
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { after, before, type TestContext, test } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { readFlags } from '../../dist/cli/command-flags.js';
import { nameOf } from '../../dist/cli/command-help.js';
import { type Command, findCommand, flagsOf } from '../../dist/cli/command-tree.js';
import { quoratectl } from '../../dist/cli/ctl/quoratectl.js';
import { queue } from '../../dist/recipes/index.js';
import { ignoredFlags, reasons, shellCommands, shellFlags } from '../../ui/console/limits.ts';
import { closePage, openBrowser, openPage } from '../harness/browser.js';
import { createCluster } from '../harness/cluster.js';
import { freePort, type Member, startMember } from '../harness/member.js';
import { defer } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';
import { asAda, asRoot, besideLearner, type Comparison, withoutLogin } from './console/comparisons.ts';
import { consoleOf, inputOf, paste, shellAt, type Terminal, transcriptOf } from './console/terminals.ts';
import { clientOf } from './dashboard/cluster.js';
import { logIn } from './dashboard/visitor.js';

let browser: Browser;
before(async () => {
  browser = await openBrowser();
});
after(() => browser.close());

async function openConsole(t: TestContext, member: Member, user?: string): Promise<Page> {
  const { page, faults } = await openPage(browser, `${member.url}/ui/#/console`);
  defer(t, async () => {
    await closePage(page);
    deepEqual(faults, []);
  });
  if (user !== undefined) await logIn(page, user);
  return page;
}

const fullName = (path: readonly Command[]) => path.slice(1).map(nameOf).join(' ');

/** The paths of all commands in the real table, without those below a command that needs a shell. */
function* pathsBelow(path: readonly Command[]): Generator<readonly Command[]> {
  yield path;
  if (fullName(path) in shellCommands) return;
  for (const command of path.at(-1)?.commands ?? []) yield* pathsBelow([...path, command]);
}
const paths = [...pathsBelow([quoratectl])];

test('every command and flag is compared, unless the console rejects it', () => {
  const compared = new Set(['--endpoints']);
  for (const { line } of [...withoutLogin, ...asAda, ...asRoot]) {
    const { path, words } = findCommand(quoratectl, line.replace(/ <<.*/s, '').split(' '));
    const flags = readFlags(words, flagsOf(path));
    if (typeof flags === 'string' || flags.given.has('help')) continue;
    compared.add(fullName(path));
    for (const [at, command] of path.entries())
      for (const { name } of command.flags.filter((flag) => flags.given.has(flag.name)))
        compared.add(`${fullName(path.slice(0, at + 1))} --${name}`.trim());
  }
  const offered = paths
    .filter((path) => !(fullName(path) in shellCommands))
    .flatMap((path) => {
      const { run, flags } = path.at(-1) as Command;
      const names = flags
        .map(({ name }) => name)
        .filter((name) => !(name in shellFlags || ignoredFlags.includes(name)));
      return [...(run ? [fullName(path)] : []), ...names.map((name) => `${fullName(path)} --${name}`.trim())];
    });
  deepEqual(
    offered.filter((each) => !compared.has(each)),
    [],
  );
  for (const [name, { isExtension }] of Object.entries(shellCommands)) {
    const path = paths.find((each) => fullName(each) === name);
    ok(path, `${name} is a command`);
    equal(isExtension, path.at(-1)?.isExtension, `whether ${name} can be abbreviated`);
  }
});

interface Side {
  readonly member: Member;
  readonly run: Terminal;
}

/** Runs all the lines before it fails, so that one run shows every difference. */
async function compare(
  comparisons: readonly Comparison[],
  sides: readonly Side[],
  values: Record<string, string> = {},
) {
  const known = sides.map(() => ({ ...values }));
  const differences: string[] = [];
  for (const { line, has, varies } of comparisons) {
    const [inConsole = '', inShell = ''] = await Promise.all(
      sides.map(async ({ member, run }, at) => {
        const own = known[at] ?? {};
        const output = await run(line.replace(/\{(\w+)\}/g, (_, name: string) => own[name] ?? ''));
        own.member = /^Member +(\w+) added/.exec(output)?.[1] ?? own.member ?? '';
        return output
          .replaceAll(member.url, member.endpoint)
          .replaceAll(member.endpoint, 'ENDPOINT')
          .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z(\.\.\S+Z)?/g, 'TIME');
      }),
    );
    const steady = (output: string) => (varies === undefined ? output : output.replace(varies, ''));
    if (steady(inConsole) !== steady(inShell) || !inConsole.includes(has))
      differences.push(`$ ${line}\n--- console, which must have ${has}\n${inConsole}--- shell\n${inShell}`);
  }
  ok(differences.length === 0, differences.join('\n'));
}

async function fill(member: Member): Promise<void> {
  const { ask } = await clientOf(member.url);
  const put = (key: string | Buffer, value: string | Buffer, lease = 0) =>
    ask('kv/put', { key: Buffer.from(key).toString('base64'), value: Buffer.from(value).toString('base64'), lease });
  await put('config/db/host', '10.0.0.1');
  await put('config/db/port', '5432');
  await put('config/mail/host', 'mail');
  await put('config/name', 'ada');
  await put('odd/é/1', '\ufeffmarked');
  await put(Buffer.from('odd/\xff/1', 'latin1'), Buffer.of(0xff));
  await put(Buffer.from('odd/\xfe/1', 'latin1'), '<b>');
  const secret = { kind: 'Secret', apiVersion: 'v1', metadata: { name: 'b' }, data: { key: 'c2VjcmV0' } };
  await put('/registry/secrets/a/b', JSON.stringify(secret));
  for (const ID of [0x10, 0x20]) await ask('lease/grant', { ID, TTL: 3600 });
  await put('jobs/20', '', 0x20);
  await put('web/10.0.0.1:80', '{"Op":0,"Addr":"10.0.0.1:80","Metadata":null}', 0x20);
}

/** Comes after the comparisons of reads, because the keys of a queue have random names. */
async function fillQueue(member: Member): Promise<void> {
  const etcd = member.connect();
  const mails = queue(etcd, 'mails');
  for (const id of ['one', 'two']) {
    await mails.add('hello', { id });
    await (await mails.take()).fail(new Error('no such address'));
  }
  await etcd.close();
}

test('the console and quoratectl print the same', async (t) => {
  // The members get the same IDs, because those are derived from the peer URL.
  const options = { flags: ['--ui=on'], advertisedPeerPort: await freePort() };
  const members = await Promise.all([startMember(t, options), startMember(t, options)]);
  const [behindConsole, behindShell] = members;
  await Promise.all(members.map(fill));
  const sidesOf = async (user?: string): Promise<Side[]> => [
    { member: behindConsole, run: consoleOf(await openConsole(t, behindConsole, user)) },
    {
      member: behindShell,
      run: shellAt(`--endpoints=${behindShell.endpoint}`, ...(user ? [`--user=${user}:${user}`] : [])),
    },
  ];
  const sides = await sidesOf();
  const clients = await Promise.all(members.map(({ url }) => clientOf(url)));
  const askBoth = (path: string, body: object) => Promise.all(clients.map(({ ask }) => ask(path, body)));
  const [atQueue, atAlarm] = ['queue', 'alarm'].map((name) =>
    withoutLogin.findIndex(({ line }) => line.startsWith(name)),
  );

  await t.test('keys', () => compare(withoutLogin.slice(0, atQueue), sides));
  await Promise.all(members.map(fillQueue));
  const peer = `http://127.0.0.1:${await freePort()}`;
  await t.test('history, leases and members', () => compare(withoutLogin.slice(atQueue, atAlarm), sides, { peer }));
  const [{ header }] = await askBoth('maintenance/status', {});
  await askBoth('maintenance/alarm', { action: 'ACTIVATE', alarm: 'NOSPACE', memberID: header.member_id });
  await t.test('maintenance and accounts', () => compare(withoutLogin.slice(atAlarm), sides));
  await compare([{ line: 'auth enable', has: 'Authentication Enabled' }], sides);
  await t.test('as a user', async () => compare(asAda, await sidesOf('ada')));
  await t.test('as root', async () => compare(asRoot, await sidesOf('root'), { revision: header.revision }));
});

test('beside a learner, they print the same, and the console changes no setting of only one member', async (t) => {
  const cluster = await createCluster(t, { programs: ['quorate', 'quorate'], flags: ['--ui=on'] });
  const [learner] = cluster.members.splice(1) as [Member];
  await cluster.boot();
  const voter = await cluster.leader();
  const { ask, put } = await clientOf(voter.url);
  await put('a', '1');
  await waitFor('an addition', () => ask('cluster/member/add', { peerURLs: [learner.peerUrl], isLearner: true }));
  cluster.join(learner);
  const sidesAt = async (member: Member) => [
    { member, run: consoleOf(await openConsole(t, member)) },
    { member, run: shellAt(`--endpoints=${member.endpoint}`) },
  ];
  await waitFor('the learner', async () => (await ask('cluster/member/list', {})).members.every(({ name }) => name));
  // A learner's page links to a voter's console, so only the shell can ask it.
  await t.test('on it', async () => {
    const shell = shellAt(`--endpoints=${learner.endpoint}`);
    for (const line of ['get a', "get --glob '*'"]) match(await shell(`${line} --consistency=s`), /^1$/m, line);
    for (const line of [
      ...['get a', "get --glob '*'", 'get a --time "0s ago" --consistency=s', 'history a', 'undo a --rev=1'],
      ...['config get', 'config set log-level=warn'],
    ])
      match(await shell(line), /Hint: the endpoint is a learner/, line);
  });
  const sides = await sidesAt(voter);
  await t.test('beside it', () => compare(besideLearner, sides));
  match(await sides[0].run('config set log-level=warn'), /^Error: .* other members .* Use quoratectl in a shell/);
  match(await sides[1].run('config get log-level'), /log-level +info +all/);
});

test('what needs a shell says so', async (t) => {
  const member = await startMember(t, { flags: ['--ui=on'] });
  const run = consoleOf(await openConsole(t, member));
  const rejection = (what: string, reason: keyof typeof reasons) =>
    `Error: ${what} does not work in the console, because ${reasons[reason]}. Use quoratectl in a shell.\n`;
  const help = await run('help');
  for (const [name, { reason }] of Object.entries(shellCommands)) {
    equal(await run(`${name} x --some-flag`), rejection(name, reason));
    if (!name.includes(' ')) match(help, new RegExp(`need a shell.*\\n  ${name} `, 's'));
  }
  equal(await run('snap save x'), rejection('snapshot', 'files'));
  const lineWith = (flag: string) => {
    const path = paths.find((each) => each.at(-1)?.run && flagsOf(each).some(({ name }) => name === flag)) ?? [];
    const type = flagsOf(path).find(({ name }) => name === flag)?.type;
    return `${fullName(path)} a --${flag}=${type === 'bool' ? 'true' : '9s'}`;
  };
  for (const [flag, reason] of Object.entries(shellFlags))
    equal(await run(lineWith(flag)), rejection(`--${flag}`, reason));
  for (const flag of ignoredFlags)
    equal(await run(lineWith(flag)), `Warning: --${flag} is ignored, because the browser makes the connection.\n`);
  equal(await run(`get a --endpoints=${member.url}`), '');
  match(await run('ETCDCTL_ENDPOINTS=other etcdctl put a 1'), /^Error: ETCDCTL_ENDPOINTS does not work/);
  member.pause();
  match(await run('get a --command-timeout=300ms'), /Error: context deadline exceeded\n$/);
  member.resume();
});

test('a read-only console reads, and changes nothing', async (t) => {
  const member = await startMember(t);
  await fill(member);
  const run = consoleOf(await openConsole(t, member));
  const shell = shellAt(`--endpoints=${member.endpoint}`);
  const state = () => Promise.all(["get --prefix '' -w json", 'config get', 'user list', 'lease list'].map(shell));
  const atStart = await state();
  for (const line of [
    ...['put a 1', 'del config/name', 'mv config/name a', 'undo config/ --rev=2 --yes', 'compaction 2'],
    ...['lease revoke 10', 'lease keep-alive 10 --once', 'user add a --no-password', 'auth disable', 'defrag'],
    ...['config set log-level=warn', 'config limit ip:192.0.2.1 1', 'config reset --all', 'downgrade enable 3.6'],
  ]) {
    const output = await run(line);
    match(output, /the dashboard is read-only/, line);
    doesNotMatch(output, /rpc error|may or may not/, line);
  }
  deepEqual(await state(), atStart);
  for (const line of ['history config/name', 'get config/name --time "0s ago"', 'export config/name'])
    match(await run(line), /ada/);
  match(await run('config get log-level'), /info/);
  for (const line of ['del config/name --dry-run', 'undo config/ --rev=2 --dry-run', 'downgrade validate 3.6'])
    doesNotMatch(await run(line), /read-only/, line);
});

test('a password stays neither on the screen nor in the history', async (t) => {
  const member = await startMember(t, { flags: ['--ui=on'] });
  const page = await openConsole(t, member);
  await paste(page, 'get harmless');
  for (const line of [
    'user add a:hunter2',
    "etcdctl user add 'b:hun'ter2 --debug",
    'user add c --new-user-password hunter2',
    'user add d --interactive=false <<EOF\nhunter2\nEOF',
    'user passwd d <<EOF\nhunter2\nhunter2\nEOF',
    'user passwd d hunter2',
    'user passwd d:hunter2 <<EOF\nx\nx\nEOF',
    'user e:hunter2',
    'user add e -hunter2',
    'user add "e:hunter2',
    'echo hunter2 | etcdctl user add e --interactive=false',
    '--user root:hunter2 --debug get a',
    'get a --user=root --password=hunter2',
    'get a --endpoints=http://root:hunter2@localhost',
    'ETCDCTL_PASSWORD=hunter2 etcdctl get a',
    'make-mirror --dest-user=a:hunter2 b',
    'put\nuser add f:hunter2',
  ]) {
    doesNotMatch(await paste(page, line), /ter2/, line);
    await page.keyboard.press('ControlOrMeta+z');
    doesNotMatch(await inputOf(page).inputValue(), /ter2/, `undoing ${line}`);
    await inputOf(page).fill('');
    await page.keyboard.press('ArrowUp');
    equal(await inputOf(page).inputValue(), 'get harmless', line);
  }
  match(await transcriptOf(page), /\$ quoratectl user add a:\*\*\*\nUser a created/);
  const { ask } = await clientOf(member.url);
  await ask('auth/user/add', { name: 'root', password: 'root' });
  await ask('auth/user/grant', { user: 'root', role: 'root' });
  await ask('auth/enable', {});
  for (const name of 'abcd') ok((await ask('auth/authenticate', { name, password: 'hunter2' })).token);
});

test('an undo that is stopped says how far it got', async (t) => {
  const member = await startMember(t, { flags: ['--ui=on'] });
  const { put, get } = await clientOf(member.url);
  await put('a', '1');
  await put('a', '2');
  const page = await openConsole(t, member);
  await page.route('**/v3/kv/txn', async (route) => {
    if (route.request().postData()?.includes('requestPut')) await page.keyboard.press('Escape');
    await route.continue();
  });
  match(await paste(page, 'undo a --rev=2 --yes'), /Undid 1 of 1 key.\nTo undo this, run: .*--rev=3.*Stopped/s);
  equal(await get('a'), '1');
});

test('a command that prints line by line does not draw the transcript for each', async (t) => {
  const member = await startMember(t);
  const client = member.connect();
  await Promise.all(Array.from({ length: 400 }, (_, at) => client.put(`h/${at}`, '1')));
  const page = await openConsole(t, member);
  const devtools = await page.context().newCDPSession(page);
  await devtools.send('Performance.enable');
  match(await paste(page, 'history --prefix h/'), /h\/399/);
  const layouts = (await devtools.send('Performance.getMetrics')).metrics.find(({ name }) => name === 'LayoutCount');
  ok(Number(layouts?.value) < 200, `${layouts?.value} layouts`);
});
