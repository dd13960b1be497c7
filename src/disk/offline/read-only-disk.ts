/**
 * A read-only disk for tools that inspect a stopped member. A log opens as it does at startup, but a torn tail is only
 * reported, not truncated.
 */
import type { DiskFile, Done } from '../../formats/wal/disk.js';
import { NodeDisk } from '../os/node-disk.js';

export class ReadOnlyDisk extends NodeDisk {
  override open(path: string): DiskFile {
    const sizeBytes = this.io.statNow(path)?.sizeBytes ?? 0;
    const succeedLater = (done: Done) => this.defer(() => done(undefined));
    return {
      path,
      sizeBytes,
      write: (_bytes, _length, _offset, done) => succeedLater(done),
      truncate: (_sizeBytes, done) => succeedLater(done),
      writeNow() {},
      truncateNow() {},
      syncNow() {},
      close() {},
    };
  }

  override makeDirectoryNow(): void {}
  override renameNow(): void {}
  override removeNow(): void {}
  override syncDirectoryNow(): void {}

  override rename(_from: string, _to: string, done: Done): void {
    this.defer(() => done(undefined));
  }

  override remove(_path: string, done: Done): void {
    this.defer(() => done(undefined));
  }

  override syncDirectory(_path: string, done: Done): void {
    this.defer(() => done(undefined));
  }
}
