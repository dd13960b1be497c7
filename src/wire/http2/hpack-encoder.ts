/**
 * HPACK encoder. Source: RFC 7541.
 *
 * Repeated fields are inserted into the peer's dynamic table and never evicted. A field that no longer fits is sent as
 * a literal. So an entry stays valid, and its index changes only when another entry is inserted. A block that was
 * encoded earlier can be sent again as long as `generation` is the same. Strings are never Huffman-coded, because the
 * bytes saved are not worth the CPU time.
 */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { fieldOverheadBytes, staticCount, staticIndex } from './header-field.js';
import { headerTableBytesDefault } from './protocol.js';

export interface Header {
  readonly name: string;
  readonly value: string;
  /**
   * `passing` fields differ from call to call, so they are never inserted into the table. `secret` fields are also
   * marked as never indexed, so that no intermediary inserts them either.
   */
  readonly index?: 'repeated' | 'passing' | 'secret';
}

export class HpackEncoder {
  /** Incremented with each change of the table. A block from an older generation must be encoded again. */
  generation = 0;
  readonly #inserted = new Map<string, number>();
  #insertions = 0;
  #freeBytes = headerTableBytesDefault;
  #sizeUpdate = -1;

  #bytes: Bytes = new Uint8Array(256);
  #length = 0;

  /** Applies the peer's SETTINGS_HEADER_TABLE_SIZE. A table smaller than the default is not worth using. */
  limitTable(tableBytesMax: number): void {
    if (tableBytesMax >= headerTableBytesDefault || this.#freeBytes < 0) return;
    this.#inserted.clear();
    this.#freeBytes = -1;
    this.#sizeUpdate = 0;
    this.generation++;
  }

  /** Encodes a header block. New fields change the table, so it must be sent before any block encoded later. */
  encode(headers: readonly Header[]): Bytes {
    this.#length = 0;
    if (this.#sizeUpdate >= 0) {
      this.#integer(0x20, 0x1f, this.#sizeUpdate);
      this.#sizeUpdate = -1;
      this.generation++;
    }
    for (const header of headers) this.#header(header);
    return this.#bytes.slice(0, this.#length);
  }

  #header({ name, value, index = 'repeated' }: Header) {
    const key = `${name}\0${value}`;
    const staticMatch = staticIndex.get(key);
    if (staticMatch !== undefined) return this.#integer(0x80, 0x7f, staticMatch);
    const inserted = this.#inserted.get(key);
    if (inserted !== undefined) return this.#integer(0x80, 0x7f, staticCount + this.#insertions - inserted);
    const nameIndex = staticIndex.get(name) ?? 0;
    const sizeBytes = name.length + value.length + fieldOverheadBytes;
    if (index === 'repeated' && sizeBytes <= this.#freeBytes) {
      this.#integer(0x40, 0x3f, nameIndex);
      this.#inserted.set(key, this.#insertions++);
      this.#freeBytes -= sizeBytes;
      this.generation++;
    } else {
      this.#integer(index === 'secret' ? 0x10 : 0, 0x0f, nameIndex);
    }
    if (nameIndex === 0) this.#string(name);
    this.#string(value);
  }

  #integer(pattern: number, mask: number, value: number): void {
    this.#reserve(6);
    if (value < mask) {
      this.#bytes[this.#length++] = pattern | value;
      return;
    }
    this.#bytes[this.#length++] = pattern | mask;
    let rest = value - mask;
    while (rest >= 0x80) {
      this.#bytes[this.#length++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    this.#bytes[this.#length++] = rest;
  }

  #string(text: string): void {
    this.#integer(0, 0x7f, text.length);
    this.#reserve(text.length);
    for (let i = 0; i < text.length; i++) this.#bytes[this.#length++] = text.charCodeAt(i);
  }

  #reserve(length: number): void {
    if (this.#length + length <= this.#bytes.length) return;
    const larger = new Uint8Array((this.#length + length) * 2);
    larger.set(this.#bytes);
    this.#bytes = larger;
  }
}

/** A header block that is sent many times over one connection. It is encoded again only after the table has changed. */
export class RepeatedBlock {
  #bytes: Bytes = noBytes;
  #generation = -1;

  constructor(
    readonly encoder: HpackEncoder,
    readonly headers: readonly Header[],
  ) {}

  /** Returns the encoded block. It must be sent once, before any other block is encoded. */
  bytes(): Bytes {
    if (this.#generation === this.encoder.generation) return this.#bytes;
    const before = this.encoder.generation;
    const bytes = this.encoder.encode(this.headers);
    // Do not cache a block that inserts fields, because sending it again would insert them twice.
    if (this.encoder.generation !== before) return bytes;
    this.#generation = before;
    this.#bytes = bytes;
    return bytes;
  }
}
