/**
 * The base64 password hash in a log entry. A client may supply that text, and etcd and Quorate decode it differently:
 *
 *                    etcd       Quorate
 *     line breaks    skipped    rejected
 *     the digit _    rejected   accepted
 *
 * Released versions have logged and applied such entries, so `decodeEntryHash` must never change. Instead, a member
 * proposes only texts on which both agree.
 */
import { base64Decode } from '@bufbuild/protobuf/wire';
import type { Bytes } from '../base/bytes.js';

const validHashPattern = /^(?:[\w+/]{4})*(?:[\w+/]{2}==|[\w+/]{3}=)?$/;

/** Returns undefined if the text is not encoded correctly. */
export function decodeEntryHash(encoded: string): Bytes | undefined {
  return validHashPattern.test(encoded) ? base64Decode(encoded) : undefined;
}

/** Rewrites `encoded` so that every member decodes it as etcd would. `_` becomes `!`, which all decoders reject. */
export function normalizeHash(encoded: string): string {
  return encoded.replace(/[\r\n]/g, '').replaceAll('_', '!');
}

/** Whether only one of etcd and Quorate accepts this text in an entry. */
export function isAmbiguousHash(encoded: string): boolean {
  return validHashPattern.test(encoded) !== validHashPattern.test(normalizeHash(encoded));
}
