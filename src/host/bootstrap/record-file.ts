/** A small file in the data directory, in which one start leaves a fact for the next. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { utf8 } from '../../base/bytes.js';
import { AtomicFile } from '../../disk/os/atomic-file.js';

export class RecordFile {
  constructor(readonly path: string) {}

  /** Returns the text, if an earlier start has recorded one. */
  read(): string | undefined {
    return existsSync(this.path) ? readFileSync(this.path, 'utf8') : undefined;
  }

  write(text: string): void {
    const file = new AtomicFile(this.path, '.tmp');
    try {
      file.write(utf8(text));
      file.finish();
    } finally {
      file.discard();
    }
  }

  remove(): void {
    rmSync(this.path, { force: true });
  }
}
