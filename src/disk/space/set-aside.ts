/** Measures the files that a repair has set aside. An operator may delete them to make room. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { asideFolderIn } from '../../member/repair/replacement.js';

/** The blocks that they take, because segments of the log are sparse. 0 if they cannot be read. */
export function setAsideBytesIn(memberFolder: string): number {
  const folder = asideFolderIn(memberFolder);
  try {
    const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
    return names.reduce((bytes, name) => bytes + 512 * statSync(join(folder, name)).blocks, 0);
  } catch {
    return 0;
  }
}
