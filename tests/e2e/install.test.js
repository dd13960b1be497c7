// Proves: from a fresh clone, the README's commands work, and `npm run pack`, `npm pack` and a git URL each give a
// package whose programs, dashboard, imports and types work in an empty project.
import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { after, before, test } from 'node:test';
import { freePorts } from '../../dist/net/fixtures/free-ports.js';
import { freePort } from '../harness/member.js';
import { pageOf } from '../harness/page.js';
import { outputOf, run, TestProcess } from '../harness/processes.js';
import { root } from '../harness/programs.js';
import { defer, tempDir } from '../harness/scope.js';
import { pasted } from '../harness/shells.js';
import { waitFor } from '../harness/wait.js';
import { pathWith } from './packages/tools.js';

// The gate uses bash and this machine's npm. The suite `installs` uses zsh and the newest npm.
const shell = process.env.TEST_ALL_INSTALLS ? 'zsh' : 'bash';
if (process.env.TEST_ALL_INSTALLS) process.env.PATH = pathWith('npm12');

const work = join(tempDir({ after }), 'with space');
const repository = join(work, 'repository');
const prefix = join(work, 'global');
const env = {
  npm_config_prefer_offline: 'true',
  npm_config_prefix: prefix,
  // `npm run --silent` passes this on, which would hide the errors that the tests read.
  npm_config_loglevel: undefined,
  // Otherwise a `node --test` in a project would report to this test runner.
  NODE_TEST_CONTEXT: undefined,
};
/** Servers often have this setting, under which npm leaves out the tools that the build needs. */
const production = { ...env, NODE_ENV: 'production' };
const pageTimeoutMs = 60_000;

/** The files of the package, for each way that has installed one. */
const fileLists = new Map();

before(async () => {
  const listed = await git(root, 'ls-files', '-z', '--cached', '--others', '--exclude-standard');
  const paths = listed.split('\0').filter((path) => path !== '' && existsSync(join(root, path)));
  for (const path of paths) cpSync(join(root, path), join(repository, path));
  await git(repository, 'init');
  await git(repository, 'add', '--all', '--force');
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  await git(repository, ...author, 'commit', '--no-gpg-sign', '--message=working tree');
});

test('the programs of a clone say that it is not built yet', async () => {
  for (const name of ['quorate', 'quoratectl', 'quorateutl']) {
    const { code, stderr } = await run([process.execPath, `bin/${name}.js`, 'version'], { cwd: repository });
    equal(code, 1);
    match(stderr, /^Quorate is not built yet\. Run "npm run build"/);
  }
});

test('a package that was made without scripts says so', async (t) => {
  const cwd = tempDir(t);
  const tarball = await outputOf(['npm', 'pack', '--ignore-scripts', repository], { cwd, env });
  await outputOf(['tar', '-xzf', tarball.trim()], { cwd });
  const { code, stderr } = await run([process.execPath, 'package/bin/quorate.js', '--version'], { cwd });
  equal(code, 1);
  match(stderr, /is not built: .*--ignore-scripts/);
});

test('a global install from a git URL, which only npm 12 can do, is refused with a way out', async () => {
  const PATH = Number.parseInt(await outputOf(['npm', '--version']), 10) < 12 ? process.env.PATH : pathWith('npm11');
  const { code, stderr } = await run(['npm', 'install', '--global', `git+file://${repository}`], {
    cwd: work,
    env: { ...env, PATH },
  });
  notEqual(code, 0);
  match(stderr, /cannot install Quorate globally from a git URL/);
});

test('package.json denies the install script of every dependency', () => {
  const read = (name) => JSON.parse(readFileSync(join(root, name), 'utf8'));
  const { allowScripts } = read('package.json');
  const allowed = Object.entries(read('package-lock.json').packages)
    .filter(([, { hasInstallScript }]) => hasInstallScript)
    .map(([place]) => place.split('node_modules/').at(-1))
    .filter((name) => allowScripts[name] !== false);
  deepEqual(allowed, []);
});

test('npm run pack, as the README has it', async (t) => {
  // The gate has just built its own clone, and has no time for a second build.
  const cwd = process.env.TEST_ALL_INSTALLS ? await freshClone('readme') : root;
  const changes = await git(cwd, 'status', '--porcelain');
  for (const command of readmeCommands('Install it')) await outputOf(pasted(shell, command), { cwd, env, group: true });
  match(await outputOf([join(prefix, 'bin', 'quoratectl'), 'version']), /^quoratectl version: /);
  ok(existsSync(join(cwd, 'dist', 'quorate-client.tgz')));
  await t.test('the README runs a member', (t) => checkReadmeRun(t, cwd));
  equal(await git(cwd, 'status', '--porcelain'), changes);
  await checkInstall(t, '--ignore-scripts', join(cwd, 'dist', 'quorate.tgz'));
});

test('the package has no tests, simulator or sources', () => {
  const [first] = fileLists.values();
  const unwanted = /\.test\.(d\.ts|[cm]?js)$|\.map$|(^|\/)(src|sim|tests|tools)\/|(?<!\.d)\.ts$/;
  deepEqual(
    first.filter((file) => unwanted.test(file)),
    [],
  );
});

// Each way builds the whole project, which takes too long for the gate. The suite `installs` sets this.
if (process.env.TEST_ALL_INSTALLS) {
  const ways = {
    async 'npm pack'(t) {
      const cwd = await freshClone('pack');
      const printed = await outputOf(['npm', 'pack'], { cwd, env: production });
      match(printed, /^quorate-\S+\.tgz\n$/);
      equal(await git(cwd, 'status', '--porcelain'), '');
      await checkInstall(t, '--ignore-scripts', join(cwd, printed.trim()));
    },
    'a git URL': (t) => checkInstall(t, '--omit=dev', '--allow-git=all', `git+file://${repository}`),
  };
  for (const [name, check] of Object.entries(ways)) test(name, check);

  test('all ways give the same files', () => {
    ok(fileLists.size >= 2, 'fewer than two ways have installed a package');
    const [first] = fileLists.values();
    for (const files of fileLists.values()) deepEqual(files, first);
  });
}

function git(cwd, ...args) {
  return outputOf(['git', ...args], { cwd });
}

async function freshClone(name) {
  await git(work, 'clone', repository, name);
  return join(work, name);
}

/** The commands below a heading of the README. */
function readmeCommands(heading) {
  const sections = readFileSync(join(repository, 'README.md'), 'utf8').split(/^## /m);
  const blocks = sections.find((text) => text.startsWith(`${heading}\n`)).matchAll(/^```sh\n(.*?)\n```$/gms);
  return [...blocks].flatMap(([, block]) => block.split('\n'));
}

/** The ports come from the environment, so the commands run as they are printed. */
async function checkReadmeRun(t, cwd) {
  const [server, ...clients] = readmeCommands('Run it');
  const { port } = await startServer(t, pasted(shell, server), cwd);
  const options = { cwd, env: { ETCDCTL_ENDPOINTS: `127.0.0.1:${port}` }, group: true };
  equal(await outputOf(pasted(shell, clients.join('\n')), options), 'OK\ngreeting\nhello\n');
}

/** Starts a program that stops with the test, and waits until it is healthy on `port`. */
async function start(t, command, { port, ...options }) {
  const child = new TestProcess(command, { group: true, ...options });
  defer(t, () => child.stop());
  await waitFor(command.join(' '), async () => {
    ok(child.isRunning, `${command.join(' ')} has ended:\n${child.tail}`);
    return (await pageOf(port, '/health', pageTimeoutMs)) !== undefined;
  });
}

async function startServer(t, command, cwd) {
  const [port, peerPort] = [await freePort(), await freePort()];
  const [url, peerUrl] = [port, peerPort].map((number) => `http://127.0.0.1:${number}`);
  const urls = {
    ETCD_DATA_DIR: tempDir(t),
    ETCD_LISTEN_CLIENT_URLS: url,
    ETCD_ADVERTISE_CLIENT_URLS: url,
    ETCD_LISTEN_PEER_URLS: peerUrl,
    ETCD_INITIAL_ADVERTISE_PEER_URLS: peerUrl,
    ETCD_INITIAL_CLUSTER: `default=${peerUrl}`,
  };
  await start(t, command, { port, cwd, env: { ...env, ...urls } });
  return { port, url };
}

/** Installs a package in an empty project, and uses all of it there. */
async function checkInstall(t, ...installArgs) {
  const cwd = join(work, `project for ${t.name.replace(/\W+/g, ' ')}`);
  mkdirSync(cwd);
  writeFileSync(join(cwd, 'package.json'), '{ "type": "module" }');
  await outputOf(['npm', 'install', ...installArgs], { cwd, env });
  fileLists.set(t.name, filesOf(join(cwd, 'node_modules', 'quorate')));
  cpSync(join(root, 'tests', 'e2e', 'packages', 'tour', 'project'), cwd, { recursive: true });
  const program = (name, ...args) => [join(cwd, 'node_modules', '.bin', name), ...args];
  const project = { cwd, program };

  await t.test('a member, its tools and its dashboard', async (t) => {
    const { port, url } = await startServer(t, program('quorate', '--enable-v2'), cwd);
    await checkTools(project, url);
    await checkProxies(t, project, port);
    await checkDashboard(port);
  });
  await t.test('quorate dev', async (t) => {
    const port = await freePorts(6);
    await start(t, program('quorate', 'dev', '--members=3', `--base-port=${port}`), { port, cwd });
    const members = await outputOf(program('quoratectl', `--endpoints=127.0.0.1:${port}`, 'member', 'list'));
    equal(members.trimEnd().split('\n').length, 3);
  });
  await t.test('imports', async () => {
    const files = ['member.test.mjs', 'imports.test.mjs'];
    match(await outputOf([process.execPath, '--test', '--test-reporter=tap', ...files], { cwd, env }), /^# pass 4$/m);
  });
  await t.test('types', () => checkTypes(cwd));
}

function filesOf(folder) {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)))
    .sort();
}

async function checkTools({ cwd, program }, url) {
  const ctl = (args, env) => outputOf(program('quoratectl', `--endpoints=${url}`, ...args), { cwd, env });
  equal(await ctl(['put', 'greeting', 'hello']), 'OK\n');
  equal(await ctl(['set', '/old', 'style'], { ETCDCTL_API: '2' }), 'style\n');
  // A worker thread hashes the password. Its file is loaded by path, and it needs a native dependency.
  equal(await ctl(['user', 'add', 'ada:secret']), 'User ada created\n');
  await ctl(['snapshot', 'save', 'backup.db']);
  const status = await outputOf(program('quorateutl', 'snapshot', 'status', 'backup.db', '-w', 'json'), { cwd });
  equal(JSON.parse(status).revision, 2);
  match(await outputOf(program('quorate', 'discovery', 'new', '--size=3', `--endpoints=${url}`)), /--discovery-token/);
}

async function checkProxies(t, { cwd, program }, memberPort) {
  for (const kind of ['grpc-proxy', 'gateway']) {
    const port = await freePort();
    const flags = [`--listen-addr=127.0.0.1:${port}`, `--endpoints=127.0.0.1:${memberPort}`];
    await start(t, program('quorate', kind, 'start', ...flags), { port, cwd });
    equal(
      await outputOf(program('quoratectl', `--endpoints=127.0.0.1:${port}`, 'get', 'greeting')),
      'greeting\nhello\n',
    );
  }
}

/** Fetches the page and all that it refers to, including the scripts that its scripts import. */
async function checkDashboard(port) {
  const names = new Set(['']);
  for (const name of names) {
    const text = await pageOf(port, `/ui/${name}`, pageTimeoutMs);
    ok(text, `/ui/${name} is missing`);
    for (const [, asset] of text.matchAll(/["'`]\.\/([\w-]+\.(?:js|css|svg))["'`]/g)) names.add(asset);
  }
  const built = readdirSync(join(root, 'dist', 'ui'));
  equal(names.size, built.length, `fetched ${[...names]}, but the build has ${built}`);
}

async function checkTypes(cwd) {
  const tsc = [process.execPath, join(root, 'node_modules', 'typescript', 'bin', 'tsc')];
  const strict = '--noEmit --strict --exactOptionalPropertyTypes --target esnext --ignoreConfig'.split(' ');
  const nodeTypes = ['--types', 'node', '--typeRoots', join(root, 'node_modules', '@types')];
  for (const modules of ['--module nodenext', '--module esnext --moduleResolution bundler'])
    await outputOf([...tsc, ...strict, ...nodeTypes, ...modules.split(' '), 'types.ts'], { cwd });
}
