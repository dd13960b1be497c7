/**
 * HPACK decoder. Source: RFC 7541.
 *
 * A client's requests to one method repeat the same few fields. Once these are in the dynamic table, a header block is
 * only a handful of index bytes, and it keeps its meaning until the table changes. So the decoder caches such blocks by
 * their bytes. A cached block also carries what higher layers have derived from it (`HeaderBlock.derived`).
 */
import type { Bytes } from '../../base/bytes.js';
import { fieldOverheadBytes, HeaderField, staticCount, staticTable } from './header-field.js';
import { decodeHuffman, latin1 } from './huffman.js';
import { headerTableBytesDefault } from './protocol.js';

export class HeaderBlock {
  readonly fields: HeaderField[] = [];
  /** RFC 9113, 6.5.2: uncompressed size of the header list. */
  listBytes = 0;
  /** The header list exceeds the limit. Further fields were decoded only to update the table, and then dropped. */
  tooLarge = false;
  /** The list is so large that decoding stopped early. The table is now out of sync, so the connection must end. */
  exceedsHardLimit = false;
  /** The block is known to be a well-formed request, and `contentLength` is set: -1 if the field is absent. */
  isValidRequest = false;
  contentLength = -1;
  /** What a higher layer derived from this block. All requests with the same block share it. */
  derived: unknown = undefined;
}

/**
 * Number of cached blocks, and maximum length of one. Only fully indexed blocks are cached. Our client and Go's send
 * one such block per method, of 5 to 12 bytes.
 */
const cachedBlocksMax = 16;
const cachedBytesMax = 48;

/** Decoding stops once a header list exceeds the limit by this factor, because that must be an attack. */
const hardLimitFactor = 4;

export class HpackDecoder {
  /** A ring buffer. The newest entry is at `#newest`. */
  #entries: (HeaderField | undefined)[] = new Array(16).fill(undefined);
  #newest = 0;
  #count = 0;
  #sizeBytes = 0;
  #sizeMax = headerTableBytesDefault;

  #cacheKeys: Bytes[] = [];
  #cachedBlocks: HeaderBlock[] = [];

  // Where `#integer` and `#string` stopped, and whether they found malformed input.
  #at = 0;
  #malformed = false;

  constructor(
    readonly listBytesMax: number,
    readonly tableBytesMax = headerTableBytesDefault,
  ) {}

  /** Decodes a header block. Undefined if malformed: the table is then out of sync, so the connection must end. */
  decode(bytes: Bytes, start: number, end: number): HeaderBlock | undefined {
    const cached = this.#findCached(bytes, start, end);
    if (cached !== undefined) return cached;
    const block = new HeaderBlock();
    let indexedOnly = true;
    this.#at = start;
    this.#malformed = false;
    while (this.#at < end && !block.exceedsHardLimit) {
      const byte = bytes[this.#at] as number;
      if (byte >= 0x80) {
        const field = this.#field(this.#integer(bytes, end, 0x7f));
        if (field === undefined) return undefined;
        this.#add(block, field);
        continue;
      }
      indexedOnly = false;
      if (byte >= 0x40) {
        const field = this.#literal(bytes, end, 0x3f);
        if (field === undefined) return undefined;
        this.#insert(field);
        this.#add(block, field);
      } else if (byte >= 0x20) {
        const sizeMax = this.#integer(bytes, end, 0x1f);
        if (this.#malformed || sizeMax > this.tableBytesMax || block.fields.length > 0) return undefined;
        this.#resize(sizeMax);
      } else if (block.tooLarge) {
        // The block will be rejected, and this field does not change the table.
        const from = this.#at;
        if (!this.#skipLiteral(bytes, end)) return undefined;
        this.#drop(block, this.#at - from + fieldOverheadBytes);
      } else {
        const field = this.#literal(bytes, end, 0x0f);
        if (field === undefined) return undefined;
        this.#add(block, field);
      }
    }
    if (this.#malformed) return undefined;
    if (indexedOnly && !block.tooLarge) this.#addToCache(bytes, start, end, block);
    return block;
  }

  #add(block: HeaderBlock, field: HeaderField): void {
    if (block.listBytes + field.sizeBytes > this.listBytesMax) return this.#drop(block, field.sizeBytes);
    block.listBytes += field.sizeBytes;
    block.fields.push(field);
  }

  #drop(block: HeaderBlock, sizeBytes: number): void {
    block.listBytes += sizeBytes;
    block.tooLarge = true;
    block.exceedsHardLimit = block.listBytes > this.listBytesMax * hardLimitFactor;
  }

  #findCached(bytes: Bytes, start: number, end: number): HeaderBlock | undefined {
    const keys = this.#cacheKeys;
    const length = end - start;
    for (let i = 0; i < keys.length; i++) {
      const key = keys[i] as Bytes;
      if (key.length !== length) continue;
      let same = 0;
      while (same < length && key[same] === bytes[start + same]) same++;
      if (same === length) return this.#cachedBlocks[i];
    }
    return undefined;
  }

  #addToCache(bytes: Bytes, start: number, end: number, block: HeaderBlock): void {
    if (end - start > cachedBytesMax || this.#cacheKeys.length === cachedBlocksMax) return;
    this.#cacheKeys.push(bytes.slice(start, end));
    this.#cachedBlocks.push(block);
  }

  #clearCache(): void {
    if (this.#cacheKeys.length === 0) return;
    this.#cacheKeys = [];
    this.#cachedBlocks = [];
  }

  #field(index: number): HeaderField | undefined {
    if (index <= staticCount) return this.#malformed ? undefined : staticTable[index];
    const back = index - staticCount - 1;
    if (back >= this.#count) return undefined;
    return this.#entries[(this.#newest - back) & (this.#entries.length - 1)];
  }

  #literal(bytes: Bytes, end: number, mask: number): HeaderField | undefined {
    const index = this.#integer(bytes, end, mask);
    let name: string | undefined;
    if (index === 0) name = this.#string(bytes, end);
    else name = this.#field(index)?.name;
    if (name === undefined || this.#malformed) return undefined;
    const value = this.#string(bytes, end);
    if (value === undefined) return undefined;
    return new HeaderField(name, value);
  }

  #skipLiteral(bytes: Bytes, end: number): boolean {
    const indexed = this.#integer(bytes, end, 0x0f) !== 0;
    return (indexed || this.#skipString(bytes, end)) && this.#skipString(bytes, end);
  }

  #skipString(bytes: Bytes, end: number): boolean {
    if (this.#at >= end) return false;
    const length = this.#integer(bytes, end, 0x7f);
    this.#at += length;
    return !this.#malformed && this.#at <= end;
  }

  /** Decodes an integer (RFC 7541, 5.1). More than four continuation bytes count as malformed. */
  #integer(bytes: Bytes, end: number, mask: number): number {
    let value = (bytes[this.#at++] as number) & mask;
    if (value < mask) return value;
    for (let shift = 0; shift <= 21; shift += 7) {
      if (this.#at >= end) break;
      const byte = bytes[this.#at++] as number;
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    this.#malformed = true;
    return 0;
  }

  #string(bytes: Bytes, end: number): string | undefined {
    if (this.#at >= end) return undefined;
    const isHuffman = (bytes[this.#at] as number) >= 0x80;
    const length = this.#integer(bytes, end, 0x7f);
    const start = this.#at;
    if (this.#malformed || length > end - start) return undefined;
    this.#at = start + length;
    return isHuffman ? decodeHuffman(bytes, start, this.#at) : latin1(bytes, start, this.#at);
  }

  #insert(field: HeaderField): void {
    this.#clearCache();
    this.#evictTo(this.#sizeMax - field.sizeBytes);
    if (field.sizeBytes > this.#sizeMax) return; // RFC 7541, 4.4: a field this large only empties the table.
    if (this.#count === this.#entries.length) this.#grow();
    this.#newest = (this.#newest + 1) & (this.#entries.length - 1);
    this.#entries[this.#newest] = field;
    this.#count++;
    this.#sizeBytes += field.sizeBytes;
  }

  #resize(sizeMax: number): void {
    this.#clearCache();
    this.#sizeMax = sizeMax;
    this.#evictTo(sizeMax);
  }

  #evictTo(sizeBytes: number): void {
    while (this.#count > 0 && this.#sizeBytes > sizeBytes) {
      const oldest = (this.#newest - this.#count + 1) & (this.#entries.length - 1);
      this.#sizeBytes -= this.#entries[oldest]?.sizeBytes ?? fieldOverheadBytes;
      this.#entries[oldest] = undefined;
      this.#count--;
    }
  }

  #grow(): void {
    const entries: (HeaderField | undefined)[] = new Array(this.#entries.length * 2).fill(undefined);
    for (let back = 0; back < this.#count; back++) {
      entries[this.#count - 1 - back] = this.#entries[(this.#newest - back) & (this.#entries.length - 1)];
    }
    this.#entries = entries;
    this.#newest = this.#count - 1;
  }
}
