/** Compresses snapshots as a series of gzip members, which `gunzip` reads as one file. */
import { pipeline, Readable } from 'node:stream';
import { createGunzip, gzipSync } from 'node:zlib';
import { errorText } from '../../base/error-text.js';
import { Damage } from '../errors.js';
import type { Pieces } from '../store/object-store.js';

const chunkSize = 256 << 10;
/** After an incompressible piece, this many are stored uncompressed, because such data is the slowest to compress. */
const piecesToSkip = 15;

/** Compresses synchronously, so that it does not occupy the thread pool that writes the WAL. */
export async function* gzip(pieces: Pieces): AsyncIterable<Uint8Array> {
  let skipsLeft = 0;
  for await (const piece of pieces) {
    const member = gzipSync(piece, { level: skipsLeft > 0 ? 0 : 2 });
    if (skipsLeft > 0) skipsLeft--;
    else if (member.length > 0.9 * piece.length) skipsLeft = piecesToSkip;
    yield member;
  }
}

/** Throws `Damage` if the data is invalid or unpacks to more than `bytesMax`. Errors of `stored` pass through. */
export async function* gunzip(path: string, stored: Pieces, bytesMax: number): AsyncIterable<Uint8Array> {
  let bytes = 0;
  try {
    for await (const piece of pipeline(Readable.from(stored), createGunzip({ chunkSize }), () => {})) {
      bytes += piece.length;
      if (bytes > bytesMax) throw new Damage(path, 'is damaged: it exceeds the size in its file name');
      yield piece;
    }
  } catch (cause) {
    const isInvalid = cause instanceof Error && 'code' in cause && /^Z_(DATA|BUF)_ERROR$/.test(String(cause.code));
    throw isInvalid ? new Damage(path, `is damaged: ${errorText(cause)}`) : cause;
  }
}
