/** A v2 request in the log: `etcdserverpb.Request`, without the fields of requests that are never logged. */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { decodeFailure } from '../proto/failure.js';
import { encodeRawText, hasRawBytes } from '../proto/raw-text.js';
import { Reader, readInternedString, readRawString } from '../proto/reader.js';
import type { Writer } from '../proto/writer.js';

export interface V2Request {
  /** `SYNC` deletes nodes that have expired at `time`. */
  readonly method: string;
  readonly path: string;
  /** UTF-8. After decoding, it is a view of the entry, and was not checked. */
  readonly value: Bytes;
  readonly isDirectory: boolean;
  readonly recursive: boolean;
  /** Empty: any value. */
  readonly prevValue: string;
  /** 0: any index. */
  readonly prevIndex: bigint;
  readonly prevExist: boolean | undefined;
  readonly isRefresh: boolean;
  /** Unix nanoseconds; 0 if the node never expires. */
  readonly expiration: bigint;
  /** Unix nanoseconds. */
  readonly time: bigint;
  /** True if an old etcd logged the request. Only etcd sets the `ID` field. */
  readonly isFromEtcd: boolean;
}

/** A request without conditions. */
export const defaultV2Request: V2Request = {
  method: 'PUT',
  path: '',
  value: noBytes,
  isDirectory: false,
  recursive: false,
  prevValue: '',
  prevIndex: 0n,
  prevExist: undefined,
  isRefresh: false,
  expiration: 0n,
  time: 0n,
  isFromEtcd: false,
};

const tag = {
  id: 0x08,
  method: 0x12,
  path: 0x1a,
  value: 0x22,
  isDirectory: 0x28,
  prevValue: 0x32,
  prevIndex: 0x38,
  prevExist: 0x40,
  expiration: 0x48,
  recursive: 0x60,
  time: 0x78,
  isRefresh: 0x88,
} as const;

const methods = ['PUT', 'POST', 'DELETE'];
const reader = new Reader();

/** Writes a string field that may contain invalid UTF-8. Only text from etcd's log entries does. */
function writeRawText(writer: Writer, fieldTag: number, raw: string): void {
  if (!hasRawBytes(raw)) return writer.stringField(fieldTag, raw);
  const bytes = encodeRawText(raw);
  writer.bytesField(fieldTag, bytes, 0, bytes.length);
}

export function writeV2Request(writer: Writer, request: V2Request): void {
  writer.reset();
  writer.stringField(tag.method, request.method);
  writeRawText(writer, tag.path, request.path);
  if (request.value.length > 0) writer.bytesField(tag.value, request.value, 0, request.value.length);
  writer.boolField(tag.isDirectory, request.isDirectory);
  writeRawText(writer, tag.prevValue, request.prevValue);
  writer.int64Field(tag.prevIndex, BigInt.asIntN(64, request.prevIndex));
  if (request.prevExist !== undefined) {
    writer.varint(tag.prevExist);
    writer.byte(Number(request.prevExist));
  }
  writer.int64Field(tag.expiration, request.expiration);
  writer.boolField(tag.recursive, request.recursive);
  writer.int64Field(tag.time, request.time);
  writer.boolField(tag.isRefresh, request.isRefresh);
}

/** Returns undefined if the bytes are not a request. */
export function decodeV2Request(bytes: Bytes, start: number, end: number): V2Request | undefined {
  const request: { -readonly [Field in keyof V2Request]: V2Request[Field] } = { ...defaultV2Request, method: '' };
  reader.open(bytes, start, end);
  for (let next = reader.tag(); next !== 0; next = reader.tag()) {
    switch (next) {
      case tag.id:
        request.isFromEtcd = reader.bool();
        break;
      case tag.method:
        request.method = readInternedString(reader, methods);
        break;
      case tag.path:
        request.path = readRawString(reader);
        break;
      case tag.value:
        request.value = reader.view();
        break;
      case tag.isDirectory:
        request.isDirectory = reader.bool();
        break;
      case tag.prevValue:
        request.prevValue = readRawString(reader);
        break;
      case tag.prevIndex:
        request.prevIndex = reader.unsignedBigint();
        break;
      case tag.prevExist:
        request.prevExist = reader.bool();
        break;
      case tag.expiration:
        request.expiration = reader.signedBigint();
        break;
      case tag.recursive:
        request.recursive = reader.bool();
        break;
      case tag.time:
        request.time = reader.signedBigint();
        break;
      case tag.isRefresh:
        request.isRefresh = reader.bool();
        break;
      default:
        reader.skip(next);
    }
  }
  return reader.failure === decodeFailure.none ? request : undefined;
}
