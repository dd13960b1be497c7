/**
 * `InternalRaftRequest`, the payload of a normal entry: one request, copied unchanged from the client, and a header
 * with the proposal's id.
 *
 *     22 0a 0a 03 foo 12 03 bar | a2 06 0b 08 <id>      put foo=bar: field 4, then field 100 {ID}
 *
 * etcd no longer supports v2 requests. We put them in a field that etcd skips, after an empty range request, so an etcd
 * member applies such an entry as a no-op.
 *
 *     1a 00 | a2 06 0b 08 <id> | 82 e2 09 ...           field 3 for etcd, then field 100, then field `v2Field`
 */
import { type Bytes, concatBytes, noBytes } from '../../base/bytes.js';
import { type DecodeFailure, decodeFailure } from '../proto/failure.js';
import { encodeRawText } from '../proto/raw-text.js';
import { Reader, readRawString } from '../proto/reader.js';
import { varint64Size, varintSize, type Writer } from '../proto/writer.js';

const headerField = 100;
const headerTag = (headerField << 3) | 2;
export const v2Field = 20_000;
const emptyRange: Bytes = new Uint8Array([0x1a, 0x00]);
const reader = new Reader();

/** The origin of a proposal: an id under which the proposer waits for the result, and the user when auth is enabled. */
export class RequestHeader {
  idLo = 0;
  idHi = 0;
  username: Bytes = noBytes;
  authRevision = 0;

  setUser(name: string, authRevision: number): void {
    this.username = name === '' ? noBytes : encodeRawText(name);
    this.authRevision = authRevision;
  }

  contentSize(): number {
    let size = 0;
    if (this.idLo !== 0 || this.idHi !== 0) size += 1 + varint64Size(this.idLo, this.idHi);
    if (this.username.length > 0) size += 1 + varintSize(this.username.length) + this.username.length;
    if (this.authRevision !== 0) size += 1 + varintSize(this.authRevision);
    return size;
  }

  write(to: Writer): void {
    to.varint(headerTag);
    to.varint(this.contentSize());
    if (this.idLo !== 0 || this.idHi !== 0) {
      to.byte(0x08);
      to.varint64(this.idLo, this.idHi);
    }
    if (this.username.length > 0) to.bytesField(0x12, this.username, 0, this.username.length);
    to.int64Field(0x18, this.authRevision);
  }
}

/** The exact number of bytes that `writeRaftRequest` writes. `max-request-bytes` limits it. */
export function raftRequestSize(field: number, length: number, header: RequestHeader): number {
  const content = header.contentSize();
  const before = field === v2Field ? emptyRange.length : 0;
  return before + varintSize(field * 8 + 2) + varintSize(length) + length + 2 + varintSize(content) + content;
}

/** Writes `request[start, end)` as field `field`, together with the header, in field-number order. */
export function writeRaftRequest(
  to: Writer,
  field: number,
  request: { readonly bytes: Bytes; readonly start: number; readonly end: number },
  header: RequestHeader,
): void {
  if (field === v2Field) for (const byte of emptyRange) to.byte(byte);
  if (field > headerField) header.write(to);
  to.bytesField(field * 8 + 2, request.bytes, request.start, request.end);
  if (field < headerField) header.write(to);
}

/** A decoded entry. The request is `bytes[start, end)`, and `field` gives its message type. */
export class InternalRaftRequest {
  /** The field number of the request, or 0 when there is none. If there are several, the last one counts. */
  field = 0;
  bytes: Bytes = noBytes;
  start = 0;
  end = 0;
  /** The proposal's id, as two unsigned halves. It comes from the header, unless the legacy field 1 is set. */
  idLo = 0;
  idHi = 0;
  username = '';
  authRevision = 0;
  /** The field number of a request that only later versions know, or 0. */
  unknownField = 0;

  decode(bytes: Bytes, start: number, end: number): DecodeFailure {
    this.bytes = bytes;
    this.field = 0;
    this.start = this.end = start;
    this.idLo = this.idHi = this.authRevision = this.unknownField = 0;
    this.username = '';
    let legacyIdLo = 0;
    let legacyIdHi = 0;
    reader.open(bytes, start, end);
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (tag === headerTag) {
        this.#readHeader();
      } else if (tag === 0x08) {
        if (!reader.varint()) break;
        legacyIdLo = reader.lo;
        legacyIdHi = reader.hi;
      } else if (tag === methodTag) {
        this.unknownField = tag >>> 3;
        if (!startsWithLetter(reader.bytesField())) continue;
        this.field = v2Field;
        this.bytes = bytes;
        this.start = start;
        this.end = end;
        break;
      } else if ((tag & 7) === 2 && tag > methodTag && isRequestField(tag >>> 3)) {
        this.#setRequest(tag >>> 3, reader.bytesField(), reader.fieldStart);
      } else {
        if ((tag & 7) === 2) this.unknownField = tag >>> 3;
        reader.skip(tag);
      }
    }
    if (legacyIdLo !== 0 || legacyIdHi !== 0) {
      this.idLo = legacyIdLo;
      this.idHi = legacyIdHi;
    }
    return reader.failure;
  }

  #readHeader(): void {
    const outer = reader.enter();
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      switch (tag) {
        case 0x08:
          if (!reader.varint()) break;
          this.idLo = reader.lo;
          this.idHi = reader.hi;
          break;
        case 0x12:
          this.username = readRawString(reader);
          break;
        case 0x18:
          this.authRevision = reader.uint64();
          break;
        default:
          reader.skip(tag);
      }
    }
    reader.leave(outer);
  }

  #setRequest(field: number, stop: number, from: number): void {
    if (reader.failure !== decodeFailure.none) return;
    if (field === this.field) {
      // A repeated message field is merged by decoding both parts as one message.
      this.bytes = concatBytes([this.bytes.subarray(this.start, this.end), reader.bytes.subarray(from, stop)]);
      this.start = 0;
      this.end = this.bytes.length;
      return;
    }
    this.field = field;
    this.bytes = reader.bytes;
    this.start = from;
    this.end = stop;
  }
}

/**
 * Up to 3.5, etcd logged v2 requests directly, not wrapped in this message. Their `method` string has the same tag as
 * the nested v2 request, but only the string starts with a letter.
 */
const methodTag = 0x12;
const startsWithLetter = (stop: number): boolean => {
  const first = reader.fieldStart < stop ? (reader.bytes[reader.fieldStart] as number) : 0;
  return first >= 0x41 && first <= 0x5a;
};

/** Whether `field` is a request in etcd 3.7, or one of the v2 API. Other fields are unknown and skipped. */
function isRequestField(field: number): boolean {
  if (field <= 11) return field >= 3;
  return highRequestFields.has(field) || field === v2Field;
}

const highRequestFields: ReadonlySet<number> = new Set([
  1000, 1011, 1012, 1013, 1100, 1101, 1102, 1103, 1104, 1105, 1106, 1107, 1200, 1201, 1202, 1203, 1204, 1300, 1301,
  1302, 9900,
]);
