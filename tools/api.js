// @ts-check
/**
 * `node tools/api.js [CHECKOUT]`: adds what the project offers now to the snapshot of its public API in `api/`. It never
 * removes an entry. Build the project first. `CHECKOUT` is the folder of another built version.
 */
import { resolve } from 'node:path';
import { programsOf, routesOf } from './api/programs.js';
import { addToSnapshot } from './api/snapshot.js';
import { Declarations } from './api/types.js';
import { root } from './run.js';

const checkout = resolve(process.argv[2] ?? root);
const declarations = new Declarations(checkout);
const types = declarations.surface();
declarations.close();
const surfaces = { types, programs: await programsOf(checkout), routes: await routesOf(checkout) };
for (const [name, surface] of Object.entries(surfaces))
  console.log(`api/${name}.txt: ${addToSnapshot(name, surface).length} new entries`);
