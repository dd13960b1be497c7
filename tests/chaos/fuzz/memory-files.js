// @ts-check
/** Serves an input as a file to parsers that read their files themselves. Writing a million real ones would be slow. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';

const folder = 'fuzz-input';
const descriptor = -7;
let name = '';
/** @type {Buffer} */
let content = Buffer.alloc(0);

/**
 * Makes `bytes` the only file of a folder, and returns its path. A name in `/proc` stands for that file.
 *
 * @param {string} fileName
 * @param {Uint8Array} bytes
 */
export function asFile(fileName, bytes) {
  [name, content] = [fileName, Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)];
  return join(folder, name);
}

const isOurs = (/** @type {unknown} */ file) =>
  file === descriptor ||
  file === folder ||
  (file === name && name.startsWith('/proc/')) ||
  (typeof file === 'string' && file.startsWith(folder) && join(file) === join(folder, name));

/** @type {Record<string, (...args: any[]) => unknown>} */
const standIns = {
  readFileSync: (encoding) => (encoding === undefined ? content : content.toString()),
  readdirSync: () => [name],
  openSync: () => descriptor,
  fstatSync: () => ({ size: content.length }),
  readSync: (into, at, length, position) => content.subarray(position, position + length).copy(into, at),
  closeSync() {},
};
for (const [call, standIn] of Object.entries(standIns)) {
  const real = Reflect.get(fs, call);
  /** @type {(file: unknown, ...rest: unknown[]) => unknown} */
  const either = (file, ...rest) => (isOurs(file) ? standIn(...rest) : real(file, ...rest));
  Reflect.set(fs, call, either);
}
syncBuiltinESMExports();
