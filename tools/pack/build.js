// @ts-check
/**
 * The last step of the build: writes `dist/package/`, unless it is newer than its inputs. The `exports` of
 * `package.json` point there, and it is all the built code that an installed `quorate` has.
 */
import { readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { renameNow } from '../../dist/disk/platform.js';
import { root } from '../run.js';
import { writeContents } from './contents.js';
import { quorate } from './packages.js';

const folder = join(root, 'dist', 'package');
/** The files are written here and then renamed, so that an interrupted build is never packed. */
const unfinished = `${folder}.part`;

/** @returns {boolean} */
function isCurrent() {
  const written = statSync(folder, { throwIfNoEntry: false });
  const folders = ['bin', 'tools/pack', ...Object.keys(quorate.folders)];
  const files = folders.flatMap((path) => readdirSync(join(root, path)).map((name) => join(path, name)));
  const inputs = ['package.json', 'package-lock.json', 'dist/.tsbuildinfo', ...files];
  return written !== undefined && inputs.every((path) => statSync(join(root, path)).mtimeMs < written.mtimeMs);
}

if (!isCurrent()) {
  rmSync(unfinished, { recursive: true, force: true });
  await writeContents(quorate, unfinished);
  rmSync(folder, { recursive: true, force: true });
  renameNow(unfinished, folder);
}
