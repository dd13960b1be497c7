/** Writes `docs/reference/flags.md` from the table of options. Run `npx tsc -b` first. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { flagsPage } from '../../dist/cli/server/help.js';
import { root } from '../run.js';

mkdirSync(join(root, 'docs'), { recursive: true });
writeFileSync(join(root, 'docs', 'reference', 'flags.md'), flagsPage());
