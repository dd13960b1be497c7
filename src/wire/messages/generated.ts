/** Decodes the less frequent messages with the generated codecs, and returns errors instead of throwing them. */
import { type DescMessage, fromBinary, type MessageShape } from '@bufbuild/protobuf';
import { configureTextEncoding, getTextEncoding } from '@bufbuild/protobuf/wire';
import type { Bytes } from '../../base/bytes.js';
import { type DecodeFailure, decodeFailure } from '../proto/failure.js';
import { dropMistypedFields } from '../proto/mistyped-fields.js';
import { decodeRawText, encodeRawText } from '../proto/raw-text.js';

export type DecodeResult<Schema extends DescMessage> =
  | { readonly ok: true; readonly message: MessageShape<Schema> }
  | { readonly ok: false; readonly failure: DecodeFailure };

/** Decodes a copy of `bytes[start, end)`, because the connection may reuse its buffer. */
export function decodeGenerated<Schema extends DescMessage>(
  schema: Schema,
  bytes: Bytes,
  start: number,
  end: number,
): DecodeResult<Schema> {
  // This comes first, because the generated codecs misread some fields with the wrong wire type.
  const cleaned = dropMistypedFields(schema, bytes, start, end);
  try {
    const isUnchanged = cleaned === undefined || cleaned.length === end - start;
    const message = fromBinary(schema, isUnchanged ? bytes.slice(start, end) : cleaned);
    return cleaned === undefined ? { ok: false, failure: decodeFailure.malformed } : { ok: true, message };
  } catch (cause) {
    // The strict text decoder throws a TypeError. All other errors concern the wire format.
    return { ok: false, failure: cause instanceof TypeError ? decodeFailure.invalidUtf8 : decodeFailure.malformed };
  }
}

/**
 * While `run` runs, the generated codecs read and write strings as `raw-text.ts` does. Use it for data that etcd has
 * already logged or stored. Client requests must be UTF-8, as in etcd 3.7.
 */
export function withRawText<Result>(run: () => Result): Result {
  const strict = getTextEncoding();
  const encodeUtf8 = (raw: string) => new Uint8Array(encodeRawText(raw));
  configureTextEncoding({ checkUtf8: () => true, decodeUtf8: decodeRawText, encodeUtf8 });
  try {
    return run();
  } finally {
    configureTextEncoding(strict);
  }
}
