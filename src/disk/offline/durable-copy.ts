import { constants, copyFileSync } from 'node:fs';
import { withFileNow } from '../io.js';
import { nodeIo } from '../node-io.js';

/** Copies a file into a folder that is not in use yet. The caller syncs that folder. */
export function copyDurably(from: string, to: string): void {
  copyFileSync(from, to, constants.COPYFILE_FICLONE);
  withFileNow(nodeIo, to, 'update', (file) => file.syncNow());
}
