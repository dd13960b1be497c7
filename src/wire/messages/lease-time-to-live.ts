/**
 * `LeaseTimeToLiveResponse`: the remaining time of a lease. A lease may have a million keys, so they are never decoded,
 * only copied into the response to the client.
 */
import { type Bytes, concatBytes, noBytes } from '../../base/bytes.js';
import type { LeaseId } from '../../base/ids.js';
import { type DecodeFailure, decodeFailure } from '../proto/failure.js';
import { Reader } from '../proto/reader.js';
import type { Writer } from '../proto/writer.js';

/** The tag in `LeaseInternalResponse`, the message that members use among themselves. */
const innerTag = 0x0a;
const idTag = 0x10;
const headerTag = 0x0a;
const ttlTag = 0x18;
const grantedTag = 0x20;
const keyTag = 0x2a;
const reader = new Reader();

/** The remaining time of a lease, and its keys as encoded fields of this message. */
type RemainingTtl = { readonly ttlSeconds: number; readonly grantedSeconds: number; readonly keys: Bytes };

export class LeaseTimeToLiveResponse {
  id = 0n as LeaseId;
  ttlSeconds = 0;
  grantedSeconds = 0;
  /** The lease's keys, still encoded as repeated protobuf fields. */
  keys: Bytes = noBytes;

  decode(bytes: Bytes, start: number, end: number): DecodeFailure {
    this.id = 0n as LeaseId;
    this.ttlSeconds = this.grantedSeconds = 0;
    const runs: Bytes[] = [];
    let from = 0;
    let to = -1;
    reader.open(bytes, start, end);
    for (let at = start, tag = reader.tag(); tag !== 0; at = reader.at, tag = reader.tag()) {
      if (tag === idTag) this.id = reader.signedBigint() as LeaseId;
      else if (tag === ttlTag) this.ttlSeconds = reader.int64();
      else if (tag === grantedTag) this.grantedSeconds = reader.int64();
      else reader.skip(tag);
      if (tag !== keyTag) continue;
      // Usually all keys are adjacent, and form a single run.
      if (at !== to) {
        if (to > from) runs.push(bytes.subarray(from, to));
        from = at;
      }
      to = reader.at;
    }
    if (to > from) runs.push(bytes.subarray(from, to));
    this.keys = runs.length === 1 ? (runs[0] as Bytes) : concatBytes(runs);
    return reader.failure;
  }
}

/** Reads the response inside a `LeaseInternalResponse`. Undefined if there is none. */
export function readInternalTimeToLive(body: Bytes): LeaseTimeToLiveResponse | undefined {
  const outer = new Reader();
  outer.open(body, 0, body.length);
  const end = outer.tag() === innerTag ? outer.bytesField() : 0;
  const response = new LeaseTimeToLiveResponse();
  const isComplete = outer.failure === decodeFailure.none && end > 0;
  return isComplete && response.decode(body, outer.fieldStart, end) === decodeFailure.none ? response : undefined;
}

export function writeInternalTimeToLive(to: Writer, id: LeaseId, remaining: RemainingTtl): void {
  const start = to.open(innerTag);
  // etcd leaves this header empty.
  to.bytesField(headerTag, noBytes, 0, 0);
  writeLeaseTimeToLive(to, id, remaining);
  to.close(start);
}

export function writeLeaseKey(to: Writer, key: Bytes): void {
  to.bytesField(keyTag, key, 0, key.length);
}

/** Writes everything except the header, which must come first. */
export function writeLeaseTimeToLive(
  to: Writer,
  id: LeaseId,
  { ttlSeconds, grantedSeconds, keys }: RemainingTtl,
): void {
  to.int64Field(idTag, id);
  to.int64Field(ttlTag, ttlSeconds);
  to.int64Field(grantedTag, grantedSeconds);
  to.raw(keys, 0, keys.length);
}
