// Proves: the packages install with pnpm and Yarn, work in Vitest and Jest and in bundles of Vite and esbuild, and pass
// publint and attw. The examples run from the installed package.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { after, before, test } from 'node:test';
import { build as esbuild } from 'esbuild';
import { build as vite } from 'vite';
import { freePort, startMember } from '../../harness/member.js';
import { pageOf } from '../../harness/page.js';
import { outputOf, run, TestProcess } from '../../harness/processes.js';
import { root } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { env, newProject, npmInstall, pack } from './project.js';
import { tools } from './tools.js';

const file = { after };
const archives = await pack(file);
const cwd = newProject(file, archives);
before(() => outputOf(npmInstall, { cwd, env }));

const node = process.execPath;
const registry = (await outputOf(['npm', 'config', 'get', 'registry'])).trim();
const cache = join(root, 'tmp', 'tools', 'cache');

/** `run` starts a program or a script of the project. */
const managers = {
  pnpm: {
    tool: tools.pnpm,
    install: ['install', `--store-dir=${join(cache, 'pnpm')}`],
    run: ['exec'],
  },
  'Yarn 1': {
    tool: tools.yarnClassic,
    prepare: omitOtherPlatforms,
    install: ['install', `--registry=${registry}`],
    run: ['--silent'],
  },
  "Yarn with Plug'n'Play": { tool: tools.yarn, prepare: omitOtherPlatforms, install: ['install'], run: [] },
};

for (const [name, manager] of Object.entries(managers)) {
  test(`installed with ${name}`, async (t) => {
    const cwd = newProject(t, archives);
    const tool = manager.tool();
    manager.prepare?.(cwd);
    const options = {
      cwd,
      env: { ...env, ...settingsOf(name, t), PATH: `${dirname(node)}${delimiter}${process.env.PATH}` },
    };
    await outputOf([...tool, ...manager.install], options);
    const command = (...words) => [...tool, ...manager.run, ...words];
    equal(await outputOf(command('node', 'all.mjs'), options), 'ok\n');
    equal(await outputOf(command('node', 'dependencies.cjs'), options), 'ok\n');

    const url = await startServer(t, command('quorate'), options);
    equal(await outputOf(command('node', 'client.mjs', url), options), 'ok\n');
    equal(
      await outputOf(command('quoratectl', `--endpoints=${url}`, 'user', 'add', 'a:b'), options),
      'User a created\n',
    );
    match(await (await fetch(`${url}/ui/`)).text(), /<script/);
  });
}

/**
 * Yarn looks up the native packages of all platforms, and some registries carry only those of the platform they serve.
 * An empty package stands in for the others.
 */
function omitOtherPlatforms(cwd) {
  const read = (file) => JSON.parse(readFileSync(file, 'utf8'));
  const others = Object.entries(read(join(root, 'package-lock.json')).packages)
    .filter(([place, { os, dev }]) => os !== undefined && !dev && !existsSync(join(root, place)))
    .map(([place]) => [place.split('node_modules/').at(-1), `link:${join(cwd, 'empty')}`]);
  mkdirSync(join(cwd, 'empty'));
  writeFileSync(join(cwd, 'empty', 'package.json'), '{ "name": "empty", "version": "0.0.0" }');
  const manifest = join(cwd, 'package.json');
  writeFileSync(manifest, JSON.stringify({ ...read(manifest), resolutions: Object.fromEntries(others) }));
}

/** Yarn does not read npm's settings. Each run has a cache of its own, because the archives keep their version. */
function settingsOf(manager, t) {
  if (manager === 'pnpm') return { pnpm_config_registry: registry };
  if (manager === 'Yarn 1') return { YARN_CACHE_FOLDER: tempDir(t) };
  return {
    YARN_NPM_REGISTRY_SERVER: registry,
    YARN_UNSAFE_HTTP_WHITELIST: new URL(registry).hostname,
    YARN_GLOBAL_FOLDER: tempDir(t),
    YARN_ENABLE_TELEMETRY: '0',
    YARN_ENABLE_IMMUTABLE_INSTALLS: '0',
  };
}

async function startServer(t, command, options) {
  const [port, peerPort] = [await freePort(), await freePort()];
  const [url, peerUrl] = [port, peerPort].map((number) => `http://127.0.0.1:${number}`);
  // A file, because reading it needs the package `yaml`.
  const settings = [`listen-client-urls: ${url}`, `advertise-client-urls: ${url}`, `listen-peer-urls: ${peerUrl}`];
  writeFileSync(join(options.cwd, 'member.yaml'), settings.join('\n'));
  const child = new TestProcess([...command, '--config-file=member.yaml'], { ...options, group: true });
  defer(t, () => child.stop());
  await waitFor('the member', async () => {
    ok(child.isRunning, child.tail);
    return (await pageOf(port, '/health', 60_000)) !== undefined;
  });
  return url;
}

const timeoutMs = 120_000;
const runners = {
  Vitest: () => [...tools.vitest(), 'run', '--globals', `--testTimeout=${timeoutMs}`, 'modules.test.mjs'],
  'Vitest, in threads': () => [...runners.Vitest(), '--pool=threads'],
  'Vitest, in VM contexts': () => [...runners.Vitest(), '--pool=vmForks'],
  Jest: () => [node, ...jest('**/jest.test.cjs')],
  'Jest, with modules': () => [node, '--experimental-vm-modules', ...jest('**/modules.test.mjs')],
};
const jest = (pattern) => [tools.jest()[1], '--no-cache', `--testTimeout=${timeoutMs}`, `--testMatch=${pattern}`];

for (const [name, command] of Object.entries(runners)) {
  test(`tests in ${name}`, async () => {
    const { code, stdout, stderr } = await run(command(), { cwd, env });
    equal(code, 0, stdout + stderr);
    match(stdout + stderr, /Tests:? +4 passed/);
  });
}

/** Each writes one file, and returns the warnings. Neither is told anything about Quorate. */
const bundlers = {
  async esbuild(entry, format, outfile) {
    const options = { bundle: true, minify: true, platform: 'node', logLevel: 'silent' };
    return (await esbuild({ ...options, entryPoints: [entry], format, outfile })).warnings.map(({ text }) => text);
  },
  async Vite(entry, format, outfile) {
    const warnings = [];
    const output = { format, entryFileNames: outfile.slice(dirname(outfile).length + 1) };
    const rolldownOptions = { output, onwarn: ({ message }) => warnings.push(message) };
    const build = { ssr: entry, outDir: dirname(outfile), emptyOutDir: false, rolldownOptions };
    await vite({ root: cwd, configFile: false, logLevel: 'silent', ssr: { noExternal: true }, build });
    return warnings;
  },
};

/** About 3 % above today's sizes. Vite does not minify, so its size also counts the length of names. */
const clientBytesMax = { esbuild: 400_000, Vite: 808_000 };

for (const [name, bundle] of Object.entries(bundlers)) {
  for (const [format, extension] of Object.entries({ esm: 'mjs', cjs: 'cjs' })) {
    test(`the clients, bundled by ${name} as ${format}, need no installed package`, async (t) => {
      const { url } = await startMember(t);
      for (const entry of ['client.mjs', 'own-client.mjs']) {
        const outfile = join(tempDir(t), `bundle.${extension}`);
        deepEqual(await bundle(join(cwd, entry), format, outfile), []);
        equal(await outputOf([node, outfile, url], { env }), 'ok\n');
        t.diagnostic(`${entry}: ${statSync(outfile).size} bytes`);
        ok(!/book\.lmdb|became leader/.test(readFileSync(outfile, 'utf8')), 'the bundle has parts of the server');
        ok(statSync(outfile).size < clientBytesMax[name], 'the bundle has grown');
      }
    });

    test(`a member, bundled by ${name} as ${format}, runs next to the installed package`, async (t) => {
      const outfile = join(cwd, `${name}-${format}`, `bundle.${extension}`);
      deepEqual(await bundle(join(cwd, 'all.mjs'), format, outfile), []);
      equal(await outputOf([node, outfile], { cwd, env }), 'ok\n');
      const elsewhere = tempDir(t);
      cpSync(dirname(outfile), elsewhere, { recursive: true });
      const { stderr } = await run([node, `bundle.${extension}`], { cwd: elsewhere, env });
      match(stderr, /Error: a bundle that runs a member needs the package "quorate" installed next to it/);
    });
  }
}

for (const [name, archive] of Object.entries(archives)) {
  test(`${name} passes publint`, async () => {
    match(await outputOf([...tools.publint(), 'run', archive, '--strict', '--level=warning'], { env }), /All good/);
  });

  test(`${name} passes attw`, async () => {
    match(await outputOf([...tools.attw(), archive, '--no-definitely-typed'], { env }), /No problems found/);
  });
}

test('the examples run from the installed package', async (t) => {
  const folder = join('node_modules', 'quorate', 'examples');
  const names = readdirSync(join(root, 'examples')).filter((name) =>
    existsSync(join(root, 'examples', name, 'demo.js')),
  );
  ok(names.length >= 6);
  for (const name of names) {
    await t.test(name, async () => {
      const { code, stdout, stderr } = await run([node, join(folder, name, 'demo.js')], {
        cwd,
        env: { ...env, ETCD: undefined },
      });
      deepEqual([code, stderr], [0, ''], stdout);
      ok(stdout.split('\n').length > 3, stdout);
    });
  }
});
