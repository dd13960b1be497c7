/** Finds how to run `quoratectl` from another terminal. It is not on the PATH in a clone, archive or local install. */
import { existsSync, realpathSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { shellWord } from '../base/text/shell-word.js';

const name = 'quoratectl';

/** Returns the shell command that starts `quoratectl`. */
export function ctlInvocation(): string {
  // Ignore `node_modules` entries, which npm adds to PATH only while it runs a script.
  const folders = (process.env.PATH ?? '').split(delimiter).filter((folder) => !folder.includes('node_modules'));
  if (folders.some((folder) => existsSync(join(folder, name)))) return name;
  const [, program = ''] = process.argv;
  if (!existsSync(program)) return name;
  const sibling = join(dirname(realpathSync(program)), name);
  if (existsSync(sibling)) return shellWord(sibling);
  return existsSync(`${sibling}.js`) ? `node ${shellWord(`${sibling}.js`)}` : name;
}
