/** Checks the catalog while it is in use. Its frames never change once they are synced. */
import { noBytes } from '../../base/bytes.js';
import type { Manifest } from '../values/manifest.js';
import {
  damagedAt,
  decodeHeader,
  frameBytesOf,
  frameHeaderBytes,
  headerBytes,
  isValidFrame,
} from '../values/manifest-format.js';
import type { StoredValues } from '../values/stored-values.js';
import { type FileCheck, type ReadFile, sliceBytes } from './file-check.js';

export function* catalogChecks(values: StoredValues): Generator<FileCheck> {
  const { manifest } = values;
  if (manifest !== undefined)
    yield {
      path: manifest.path,
      isInUse: () => values.manifest === manifest,
      run: (read) => checkFrames(manifest, read),
    };
}

async function checkFrames(manifest: Manifest, read: ReadFile): Promise<string | undefined> {
  const { salt, syncedBytes } = manifest;
  // Ignore a bad header if the catalog has grown meanwhile, because each commit rewrites the header.
  if (decodeHeader(await read(0, headerBytes))?.salt !== salt && manifest.length === syncedBytes) return damagedAt(0);
  let bytes = noBytes;
  for (let at = headerBytes; at < syncedBytes;) {
    const length = bytes.length < frameHeaderBytes ? frameHeaderBytes : frameBytesOf(bytes);
    if (at + length > syncedBytes) return damagedAt(at);
    if (bytes.length < length) {
      bytes = await read(at, Math.max(length, Math.min(sliceBytes, syncedBytes - at)));
      if (bytes.length < length) return `bytes ${at + bytes.length} to ${syncedBytes} are missing`;
    } else if (isValidFrame(bytes.subarray(0, length), at, salt)) {
      bytes = bytes.subarray(length);
      at += length;
    } else return damagedAt(at);
  }
  return undefined;
}
