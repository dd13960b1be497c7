/**
 * Builds the dashboard from `ui/` into `dist/ui/`, unless it is newer than its sources, and compresses it. The
 * server sends the compressed files as they are.
 */
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { constants, gzipSync } from 'node:zlib';
import { build } from 'vite';
import { root } from './run.js';

/** What every visit loads. The console, the translations and the decoder of Kubernetes objects are loaded when they are needed. */
const bytesMax = 120 * 1024;
const [sources, built] = [join(root, 'ui'), join(root, 'dist', 'ui')];
const files = (folder) => readdirSync(folder, { recursive: true }).map((name) => join(folder, name));
const newest = (paths) => Math.max(...paths.map((path) => statSync(path).mtimeMs));
const done = statSync(join(built, 'index.html.gz'), { throwIfNoEntry: false });
// The dashboard also imports from `src/`. The compiler rewrites `.tsbuildinfo` after each change there.
const inputs = [sources, ...files(sources), join(root, 'package-lock.json'), join(root, 'dist', '.tsbuildinfo')];

if (done === undefined || done.mtimeMs < newest(inputs)) {
  await build({ configFile: join(sources, 'vite.config.js') });
  const page = readFileSync(join(built, 'index.html'), 'utf8');
  let [total, first] = [0, 0];
  // `index.html` comes last, because its time says that the build is complete.
  for (const path of files(built).sort((a, b) => Number(a.endsWith('.html')) - Number(b.endsWith('.html')))) {
    const small = gzipSync(readFileSync(path), { level: constants.Z_BEST_COMPRESSION });
    total += small.length;
    if (page.includes(basename(path))) first += small.length;
    writeFileSync(`${path}.gz`, small);
    rmSync(path);
  }
  const shown = (bytes) => `${(bytes / 1024).toFixed(1)} KiB`;
  console.log(`built the dashboard: ${shown(total)} compressed, ${shown(first)} of it for the first load`);
  if (first > bytesMax) throw new Error(`the first load of the dashboard must have at most ${bytesMax / 1024} KiB`);
}
