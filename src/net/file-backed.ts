/**
 * A value that is loaded from files, and reloaded when they change.
 *
 * A certificate and its key are replaced one after the other. The previous value stays in use until they match again.
 */
import { readFileSync, statSync } from 'node:fs';
import { type Bytes, plainBytes, utf8 } from '../base/bytes.js';

/** The path of a file, or the content itself: bytes, or text in PEM. */
export type FileOrContent = string | Uint8Array;

export class FileBacked<T> {
  readonly #files: readonly (FileOrContent | undefined)[];
  readonly #load: (contents: readonly (Bytes | undefined)[]) => T;
  readonly #onError: (cause: unknown) => void;
  /** The files' inodes, sizes and timestamps at the last read. */
  #fingerprint: string;
  #value: T;

  /**
   * Throws if the value cannot be loaded. Later failures are passed to `onError`, once for each change of the files.
   * `load` gets the contents in the order of `files`.
   */
  constructor(
    files: readonly (FileOrContent | undefined)[],
    load: (contents: readonly (Bytes | undefined)[]) => T,
    onError: (cause: unknown) => void,
  ) {
    this.#files = files;
    this.#load = load;
    this.#onError = onError;
    // Stat before reading, so that the next check detects a change made during the read.
    this.#fingerprint = fingerprintOf(files);
    this.#value = load(files.map(contentOf));
  }

  /** Returns the value, and reloads it first if the files have changed. The check costs a few microseconds. */
  get value(): T {
    const fingerprint = fingerprintOf(this.#files);
    if (fingerprint === this.#fingerprint) return this.#value;
    this.#fingerprint = fingerprint;
    try {
      this.#value = this.#load(this.#files.map(contentOf));
    } catch (cause) {
      this.#onError(cause);
    }
    return this.#value;
  }
}

/** Returns `file` if it is a path, or undefined if it is inline content. */
export function pathOf(file: FileOrContent | undefined): string | undefined {
  return typeof file === 'string' && !file.includes('-----BEGIN ') ? file : undefined;
}

function contentOf(file: FileOrContent | undefined): Bytes | undefined {
  const path = pathOf(file);
  if (path !== undefined) return plainBytes(readFileSync(path));
  return typeof file === 'string' ? utf8(file) : file && plainBytes(file);
}

function fingerprintOf(files: readonly (FileOrContent | undefined)[]): string {
  return files.map((file) => fileFingerprint(pathOf(file))).join();
}

function fileFingerprint(path: string | undefined): string {
  if (path === undefined) return '';
  try {
    const { ino, size, mtimeMs, ctimeMs } = statSync(path);
    return `${ino} ${size} ${mtimeMs} ${ctimeMs}`;
  } catch {
    return 'unreadable';
  }
}
