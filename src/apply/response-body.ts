/**
 * Builds the body of a response to a write or a transaction, as encoded fields in pieces.
 *
 *     | piece | piece | ... | tail, where new fields are written
 *
 * Earlier pieces are never copied, even to insert a length prefix, so a gigabyte response does not block the member. A
 * small response is one piece.
 */
import { type Bytes, noBytes } from '../base/bytes.js';
import { Slab } from '../base/collections/slab.js';
import type { RangeRequest } from '../wire/messages/kv-requests.js';
import { Writer } from '../wire/proto/writer.js';

/** The length of the parts in which a large response is sent. */
const pieceBytes = 1 << 16;

/** The key-values of a range, which are not read until they are about to be sent. */
export interface DeferredRange {
  readonly request: RangeRequest;
  /** The revision of the transaction. */
  readonly revision: number;
  /** The encoded size of the key-values. */
  readonly length: number;
  /** The protobuf tag to use, if the key-values are the `prev_kv` of a put or delete. */
  readonly prevKvTag?: number;
}

export type Piece = Bytes | DeferredRange;
export const isDeferred = (piece: Piece): piece is DeferredRange => 'request' in piece;

/** The position of a nested message whose length is not known yet. */
export interface BodyPosition {
  readonly piece: number;
  readonly at: number;
  readonly bytes: number;
}

export class ResponseBody {
  #pieces: Piece[] = [];
  #piecesBytes = 0;
  readonly #slab = new Slab();
  readonly #prefix = new Writer(32);
  /** New fields are written here. Callers must call `flush` regularly. */
  tail = new Writer(1024);

  /** The length so far. */
  get bytes(): number {
    return this.#piecesBytes + this.tail.at;
  }

  reset(): void {
    this.#pieces = [];
    this.#piecesBytes = 0;
    this.tail.reset();
  }

  /** Reserves up to `maxBytes` in `tail`. Returns how many fit into the current piece. */
  reserve(maxBytes: number): number {
    this.flush();
    const length = Math.min(maxBytes, pieceBytes - this.tail.at);
    this.tail.reserve(length);
    return length;
  }

  flush(): void {
    if (this.tail.at < pieceBytes) return;
    this.#add(this.tail.bytes.subarray(0, this.tail.at));
    this.tail = new Writer(pieceBytes);
  }

  /** Appends a deferred range. The caller must then use `takePieces` instead of `take`. */
  defer(range: DeferredRange): void {
    this.#add(this.tail.copy());
    this.tail.reset();
    this.#add(range);
  }

  #add(piece: Piece): void {
    this.#pieces.push(piece);
    this.#piecesBytes += piece.length;
  }

  position(): BodyPosition {
    return { piece: this.#pieces.length, at: this.tail.at, bytes: this.bytes };
  }

  /** Ends the nested message at `start`: inserts its length prefix, which `write` encodes. */
  close(start: BodyPosition, write: (head: Writer, length: number) => void): void {
    const head = this.#prefix;
    head.reset();
    write(head, this.bytes - start.bytes);
    if (start.piece === this.#pieces.length) this.#insertInTail(start.at, head);
    else this.#insertPiece(start, head.copy());
  }

  #insertInTail(at: number, head: Writer): void {
    const { tail } = this;
    tail.reserve(head.at);
    tail.bytes.copyWithin(at + head.at, at, tail.at);
    tail.bytes.set(head.bytes.subarray(0, head.at), at);
    tail.at += head.at;
  }

  #insertPiece({ piece, at }: BodyPosition, head: Bytes): void {
    const original = this.#pieces[piece] as Bytes;
    this.#pieces.splice(piece, 1, original.subarray(0, at), head, original.subarray(at));
    this.#piecesBytes += head.length;
  }

  /**
   * Returns the entire body, and starts an empty one. Small bodies are cut from a slab, because they are released at
   * about the same time.
   */
  take(): readonly Bytes[] {
    return this.takePieces() as readonly Bytes[];
  }

  takePieces(): readonly Piece[] {
    const { tail } = this;
    const pieces = this.#pieces;
    if (pieces.length === 0) {
      const copy = tail.at === 0 ? noBytes : this.#slab.allocate(tail.at);
      copy.set(tail.bytes.subarray(0, tail.at));
      this.reset();
      return [copy];
    }
    pieces.push(tail.bytes.subarray(0, tail.at));
    this.tail = new Writer(1024);
    this.reset();
    return pieces;
  }
}
