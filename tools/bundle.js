/**
 * Creates the programs' bundles in `dist/bundle/` from the compiled modules, and V8's compiled code next to them,
 * unless both exist. See `src/cli/bundle.ts`. The modules stay for programs that embed Quorate.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { tmpdir } from 'node:os';
import { join, relative, resolve } from 'node:path';
import { build, buildSync } from 'esbuild';
import { compiledCodePath, openBundle, wrapBundle } from '../dist/cli/bundle.js';
import { renameNow } from '../dist/disk/platform.js';
import { staticImports } from './bundle-imports.js';
import { root } from './run.js';

/** The name of each part and its entry module. */
const entries = {
  'read-options': 'server/read-options',
  server: 'server/serve',
  quorateutl: 'utl/quorateutl',
  quoratectl: 'ctl/quoratectl',
  'etcd-files': 'migrate/etcd-files',
  'backup-reading': 'backup-reading',
  'quoratectl-v2': 'ctl-v2/quoratectl-v2',
};
const parts = Object.keys(entries);
const folder = join(root, 'dist', 'bundle');
/** These run for a moment, and most runs need few of Node's own modules. Loading `tls` alone takes 10 ms. */
const brief = new Set(['quoratectl', 'quoratectl-v2']);
/** A member needs these modules late or never, and on no hot path. Loading them takes 20 ms. */
const rare = ['child_process', 'dns/promises', 'fs/promises', 'stream/promises', 'tls', 'worker_threads', 'zlib'];
/** Bundles are built here and then renamed, so that an interrupted build is never run. */
const unfinished = `${folder}.part`;

const settings = {
  absWorkingDir: root,
  bundle: true,
  platform: 'node',
  format: 'cjs',
  target: 'node26',
  // These packages have native parts or are rarely needed.
  external: ['@node-rs/bcrypt', '@node-rs/crc32', 'fs-native-extensions', 'pprof-format', 'yaml'],
  define: { 'import.meta.url': 'moduleUrl' },
  logLevel: 'warning',
};
/** The scripts in `bin/` require this one, which has no wrapper that would tell its place. */
const banner = { js: "const moduleUrl = require('node:url').pathToFileURL(__filename).href;" };

if (parts.some((part) => openBundle(part) === undefined)) {
  rmSync(unfinished, { recursive: true, force: true });
  mkdirSync(unfinished);
  for (const part of parts) await bundle(part);
  const outfile = join(unfinished, 'open-bundle.cjs');
  const external = ['server', 'utl', 'ctl', 'ctl-v2'].map((program) => `../cli/${program}/*`);
  // An old Node must be able to parse this file, which tells it to stop.
  const versionCheck = { inject: ['bin/node-version.js'], target: 'node14' };
  buildSync({ ...settings, ...versionCheck, entryPoints: ['dist/cli/programs.js'], external, outfile, banner });
  rmSync(folder, { recursive: true, force: true });
  renameNow(unfinished, folder);
}
if (!parts.every((part) => existsSync(compiledCodePath(part)))) {
  const script = join(root, 'tools', 'compile-bundles.js');
  // Windows cannot delete the member's files while the script runs.
  const work = mkdtempSync(join(tmpdir(), 'quorate-build-'));
  const env = { ...process.env, TMPDIR: work, TEMP: work };
  const { status } = spawnSync(process.execPath, [script, ...parts], { stdio: 'inherit', env });
  rmSync(work, { recursive: true, force: true, maxRetries: 5 });
  // This step runs a member, which is not possible everywhere a build is.
  if (status !== 0) console.warn('could not store compiled code next to the programs: they start a little slower');
}

async function bundle(part) {
  const { outputFiles } = await build({
    ...settings,
    plugins: part === 'server' ? [staticImports] : [],
    entryPoints: [join('dist', 'cli', `${entries[part]}.js`)],
    outfile: join(unfinished, `${part}.cjs`),
    write: false,
    sourcemap: 'external',
    sourcesContent: false,
  });
  const [map, code] = ['.map', '.cjs'].map((end) => outputFiles.find(({ path }) => path.endsWith(end)).text);
  const foreign = /^.*[\u0080-\uffff].*/m.exec(code);
  if (foreign !== null) throw new Error(`bundles are read as Latin-1, so use \\u escapes in: ${foreign[0].trim()}`);
  writeFileSync(
    join(unfinished, `${part}.lines.json`),
    JSON.stringify(lineTable(JSON.parse(map), code.split('\n').length)),
  );
  const lazyNames = brief.has(part) ? '[^"]+' : rare.join('|');
  writeFileSync(join(unfinished, `${part}.cjs`), wrapBundle(withLazyModules(code, lazyNames)));
}

/**
 * Loads each of Node's modules whose name matches `names` when something in it is used.
 * The number of lines stays the same.
 */
function withLazyModules(code, names) {
  const load = 'let module; const load = () => (module ??= require(name));';
  const proxy = "return new Proxy({}, { get: (_, key) => (key === 'default' ? load() : load()[key]) });";
  const required = new RegExp(
    `^( *(?:var )?\\w+ = )(?:__toESM\\()?require\\(("node:(?:${names})")\\)(?:, 1\\))?;$`,
    'gm',
  );
  // The function comes last, because "use strict" must come first.
  return `${code.replace(required, '$1lazily($2);')}function lazily(name) { ${load} ${proxy} }`;
}

/** Creates a run for each place where the lines of the bundle and of a source file stop advancing together. */
function lineTable(map, lines) {
  const places = new SourceMap(map);
  const sources = new Map();
  const runs = [];
  let last;
  for (let line = 0; line < lines; line++) {
    const { originalSource, originalLine, generatedLine } = places.findEntry(line, Number.MAX_SAFE_INTEGER);
    // A line without code of its own continues the previous run.
    if (originalSource === undefined || generatedLine !== line) continue;
    const source = relative(root, resolve(folder, originalSource)).replaceAll('\\', '/');
    if (!sources.has(source)) sources.set(source, sources.size);
    const ahead = originalLine - line;
    if (last?.source !== source || last.ahead !== ahead) runs.push(line + 1, sources.get(source), originalLine + 1);
    last = { source, ahead };
  }
  return { sources: [...sources.keys()], runs };
}
