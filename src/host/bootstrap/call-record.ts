/**
 * Remembers that a cluster has called a member without data. A supervisor restarts such a member again and again, and
 * one of those starts may come while all its peers are down. It must not found an empty cluster then.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { utf8 } from '../../base/bytes.js';
import { callRecordIn } from '../../disk/data-dir/layout.js';
import { AtomicFile } from '../../disk/os/atomic-file.js';

export class CallRecord {
  readonly #path: string;

  constructor(dataDir: string) {
    this.#path = callRecordIn(dataDir);
  }

  /** Returns the description of the caller, if an earlier start has recorded one. */
  read(): string | undefined {
    return existsSync(this.#path) ? readFileSync(this.#path, 'utf8') : undefined;
  }

  write(caller: string): void {
    const file = new AtomicFile(this.#path, '.tmp');
    try {
      file.write(utf8(caller));
      file.finish();
    } finally {
      file.discard();
    }
  }

  remove(): void {
    rmSync(this.#path, { force: true });
  }
}
