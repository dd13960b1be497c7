/**
 * The body of a transaction's response, without its header: field 2 `succeeded`, field 3 `responses`.
 *
 * As in etcd, each operation's `ResponseHeader` holds only the revision, and a nested transaction's is empty. Each head
 * function writes the tag and length that precede a large result, so that its body can follow separately. A nested
 * transaction's head is written last, once its length is known.
 */
import type { Bytes } from '../../base/bytes.js';
import { bytesFieldSize, int64Size, varintSize, type Writer } from '../proto/writer.js';

const responsesTag = 0x1a;
const rangeTag = 0x0a;
const putTag = 0x12;
const deleteRangeTag = 0x1a;
const txnTag = 0x22;

export function writeSucceeded(to: Writer, succeeded: boolean): void {
  to.boolField(0x10, succeeded);
}

export function writeOpPut(to: Writer, revision: number, prevKv: Bytes | undefined): void {
  const op = to.open(responsesTag);
  const put = to.open(putTag);
  writeRevisionHeader(to, revision);
  if (prevKv !== undefined) to.bytesField(0x12, prevKv, 0, prevKv.length);
  to.close(put);
  to.close(op);
}

/** Begins a put's response. The previous key-value must follow: `prevKvBytes`, including tag and length. */
export function writeOpPutHead(to: Writer, revision: number, prevKvBytes: number): void {
  writeOpHead(to, putTag, revisionHeaderSize(revision) + prevKvBytes);
  writeRevisionHeader(to, revision);
}

/** Writes the response of an operation without a result. */
export function writeOpEmpty(to: Writer): void {
  to.close(to.open(responsesTag));
}

/** Begins a range's response. `bodyBytes` bytes must follow: key-values, `more` and `count`. */
export function writeOpRangeHead(to: Writer, revision: number, bodyBytes: number): void {
  writeOpHead(to, rangeTag, revisionHeaderSize(revision) + bodyBytes);
  writeRevisionHeader(to, revision);
}

/** Begins a delete's response. `prevKvsBytes` bytes of `writeDeletedKv` output must follow. */
export function writeOpDeleteRangeHead(to: Writer, revision: number, deleted: number, prevKvsBytes: number): void {
  writeOpHead(to, deleteRangeTag, revisionHeaderSize(revision) + deletedSize(deleted) + prevKvsBytes);
  writeRevisionHeader(to, revision);
  writeDeleted(to, deleted);
}

/** Writes the number of deleted keys, which follows the header in a `DeleteRangeResponse`. */
export function writeDeleted(to: Writer, deleted: number): void {
  to.int64Field(0x10, deleted);
}

export function writeDeletedKv(to: Writer, prevKv: Bytes): void {
  to.bytesField(0x1a, prevKv, 0, prevKv.length);
}

/** Writes the head of a nested transaction. `length` is the size of everything from `writeNestedHeader` on. */
export function writeOpTxnHead(to: Writer, length: number): void {
  writeOpHead(to, txnTag, length);
}

export function writeNestedHeader(to: Writer, succeeded: boolean): void {
  to.byte(0x0a);
  to.byte(0);
  writeSucceeded(to, succeeded);
}

function writeOpHead(to: Writer, tag: number, length: number): void {
  to.byte(responsesTag);
  to.varint(bytesFieldSize(length));
  to.byte(tag);
  to.varint(length);
}

const deletedSize = (deleted: number): number => (deleted === 0 ? 0 : 1 + int64Size(deleted));

const revisionHeaderSize = (revision: number): number => (revision === 0 ? 2 : 3 + varintSize(revision));

function writeRevisionHeader(to: Writer, revision: number): void {
  to.byte(0x0a);
  if (revision === 0) {
    to.byte(0);
    return;
  }
  to.byte(1 + varintSize(revision));
  to.byte(0x18);
  to.varint(revision);
}
