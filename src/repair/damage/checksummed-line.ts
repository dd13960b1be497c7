/** The record format of the repair state files: a CRC-32C in hex, a space, JSON and a newline. */
import { type Bytes, text, utf8 } from '../../base/bytes.js';
import { crc32c } from '../../base/hashes/crc32c.js';
import { type JsonOut, jsonText, parseJson } from '../../base/text/json.js';
import { type Disk, DiskFailure } from '../../formats/wal/disk.js';

const crcLength = 8;
const newline = 0x0a;

const crcOf = (bytes: Bytes): string => crc32c(bytes).toString(16).padStart(crcLength, '0');

export function encodeLine(value: JsonOut): Bytes {
  const json = jsonText(value);
  return utf8(`${crcOf(utf8(json))} ${json}\n`);
}

/** Decodes the first line of `bytes`, or returns undefined if it is damaged. */
export function decodeLine(bytes: Bytes): unknown {
  const end = bytes.indexOf(newline);
  if (end <= crcLength) return undefined;
  const json = bytes.subarray(crcLength + 1, end);
  return text(bytes.subarray(0, crcLength)) === crcOf(json) ? parseJson(text(json)) : undefined;
}

/** Reads a file. Returns undefined if it does not exist, and an empty array if it keeps failing with EIO. */
export function readSmallFile(disk: Disk, path: string, attempts = 3): Bytes | undefined {
  try {
    const { bytes, length } = disk.read(path);
    return bytes.subarray(0, length);
  } catch (cause) {
    if (!(cause instanceof DiskFailure)) throw cause;
    if (cause.code === 'ENOENT') return undefined;
    if (cause.code === 'EIO') return attempts > 1 ? readSmallFile(disk, path, attempts - 1) : new Uint8Array(0);
    throw cause;
  }
}
