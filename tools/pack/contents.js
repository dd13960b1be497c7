// @ts-check
/** Writes the built part of a package: its code, types, bundles and dashboard, and the licences of the code in it. */
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../run.js';
import { fileOf, writeCode } from './code.js';
import { markAsCommonJs, writeCommonJs } from './commonjs.js';
import { writeNotices } from './notices.js';
import { entriesOf, renamedIn } from './packages.js';
import { writeTypes } from './types.js';

/** The packages that the dashboard contains. Its build does not list them. */
const inPage = ['@preact/signals', '@preact/signals-core', 'cborg', 'diff', 'node-diff3', 'preact', 'uplot'];

/**
 * @param {typeof import('./packages.js').quorate | typeof import('./packages.js').client} wanted
 * @param {string} folder
 * @returns {Promise<void>}
 */
export async function writeContents(wanted, folder) {
  const included = await writeCode(wanted, folder);
  await writeCommonJs(
    entriesOf(wanted).map(([entry]) => `${fileOf(entry)}.js`),
    folder,
  );
  writeTypes(
    entriesOf(wanted).map(([, module]) => module),
    join(folder, 'types'),
    (/** @type {string} */ text) => renamedIn(wanted, text),
  );
  // A module can re-export CommonJS types, but not the other way round. With one copy, both see the same classes.
  markAsCommonJs(join(folder, 'types'));
  for (const [entry, module] of entriesOf(wanted))
    writeFileSync(join(folder, `${fileOf(entry)}.d.ts`), `export * from '../types/${module}.js';\n`);
  // Tests leave compiled code for the release's Node next to the bundles.
  const filter = (/** @type {string} */ path) =>
    !path.endsWith('.code') || path.endsWith(`-${process.version}-${process.arch}.code`);
  for (const [from, to] of Object.entries(wanted.folders))
    cpSync(join(root, from), join(folder, to), { recursive: true, filter });
  writeNotices([...new Set([...included, ...('dist/ui' in wanted.folders ? inPage : [])])], join(folder, 'NOTICE'));
}
