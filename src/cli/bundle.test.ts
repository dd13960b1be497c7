// Proves: a start opens few files and compiles nothing that the build has already compiled; log lines name the sources
// when the code runs from a bundle; and a bundle older than the modules is not used.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { compiledCodePath, openBundle, wrapBundle } from './bundle.js';
import { Program } from './fixtures/launched-program.js';

const dir = mkdtempSync(join(tmpdir(), 'quorate-bundle-'));
after(() => rmSync(dir, { recursive: true, force: true }));

const parts = ['read-options', 'server', 'quorateutl'];

/** Makes a process print which modules it loaded, by `import` and by `require`. */
const telling = `data:text/javascript,${encodeURIComponent(`
  import { _cache, register } from 'node:module';
  import { writeSync } from 'node:fs';
  register('data:text/javascript,' + encodeURIComponent(\`
    import { writeSync } from 'node:fs';
    export function load(url, context, next) {
      if (url.startsWith('file:')) writeSync(2, 'loaded ' + url + '\\\\n');
      return next(url, context);
    }\`));
  process.on('exit', () => { for (const path of Object.keys(_cache)) writeSync(2, 'loaded ' + path + '\\n'); });
`)}`;

const loadedBy = (...words: string[]): string[] => loadedByProgram('quorate.js', ...words);

function loadedByProgram(name: string, ...words: string[]): string[] {
  const binary = fileURLToPath(new URL(`../../bin/${name}`, import.meta.url));
  const { stderr } = spawnSync(process.execPath, ['--import', telling, binary, ...words], {
    encoding: 'utf8',
    env: {},
  });
  return [...new Set([...stderr.matchAll(/^loaded (.*)$/gm)].map(([, place]) => basename(place as string)))];
}

test('the bundles exist: `npm run build` makes them, `tsc -b` alone does not', () => {
  for (const part of parts) ok(openBundle(part) !== undefined, part);
});

test('V8 accepts the compiled code that lies next to the bundles', () => {
  const names = [...parts, 'quoratectl', 'quoratectl-v2'];
  for (const name of names) ok(existsSync(compiledCodePath(name)), name);
  // This needs a new process, because V8 ignores the stored code for a script that it has compiled already.
  const opener = JSON.stringify(fileURLToPath(new URL('../bundle/open-bundle.cjs', import.meta.url)));
  const script = `${JSON.stringify(names)}.filter((name) => require(${opener}).openBundle(name).script.cachedDataRejected).join()`;
  equal(spawnSync(process.execPath, ['-p', script], { encoding: 'utf8' }).stdout, '\n');
});

const always = ['quorate.js', 'open-bundle.cjs'];

test('--version and --help load two small files', () => {
  deepEqual(loadedBy('--version'), always);
  deepEqual(loadedBy('--help'), always);
});

test('quoratectl is two files, because it starts again and again in scripts', () => {
  deepEqual(loadedByProgram('quoratectl.js', 'version'), ['quoratectl.js', 'open-bundle.cjs']);
});

test('a start loads none of its own modules one by one, and only those third-party modules that have native parts', () => {
  // The address is refused only after everything has been loaded.
  const loaded = loadedBy(`--data-dir=${join(dir, 'start')}`, '--listen-peer-urls=http://192.0.2.1:1');
  deepEqual(loaded.slice(0, always.length), always);
  ok(loaded.length < 30, loaded.join('\n'));
});

test('log lines name the sources', async () => {
  const program = new Program(join(dir, 'lines'));
  const { caller } = await program.line('ready to serve client requests');
  await program.stop();
  match(`${caller}`, /^[\w-]+\/[\w-]+\.ts:\d+$/);
});

test('modules that were compiled after a bundle are loaded instead of it', () => {
  const folder = join(dir, 'dist', 'bundle');
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'part.cjs'), wrapBundle('module.exports = { answer: 42 };'));
  deepEqual(openBundle('part', folder)?.run(), { answer: 42 });
  const modules = join(dir, 'dist', '.tsbuildinfo');
  writeFileSync(modules, '');
  utimesSync(modules, new Date('2000-01-01'), new Date('2000-01-01'));
  ok(openBundle('part', folder) !== undefined);
  utimesSync(modules, new Date('2100-01-01'), new Date('2100-01-01'));
  equal(openBundle('part', folder), undefined);
});
