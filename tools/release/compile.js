// @ts-check
/**
 * `node compile.js FOLDER`: stores V8's compiled code next to the bundles in a folder, for the Node that runs this.
 *
 * The usual build stores what a sample run has compiled, which differs each time. This compiles every function.
 */
import { readdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';

const [folder = ''] = process.argv.slice(2);
const { openBundle, compiledCodePath } = createRequire(import.meta.url)(join(folder, 'open-bundle.cjs'));
const suffix = '.lines.json';

for (const file of readdirSync(folder).sort()) {
  if (!file.endsWith(suffix)) continue;
  const name = file.slice(0, -suffix.length);
  setFlagsFromString('--no-lazy');
  const { script } = openBundle(name, folder);
  // V8 accepts compiled code only under the flags that it was stored with.
  setFlagsFromString('--lazy');
  writeFileSync(compiledCodePath(name, folder), script.createCachedData());
}
