/**
 * A bitmap set of revisions, sized for the millions that a compaction drops. It allocates no object per revision or
 * transaction.
 *
 *     firsts   one bit for each main: sub 0, which nearly all revisions have
 *     rows     one row of bits for each main with more changes, all rows in one array
 *
 * Both are kept in chunks of main revisions. A chunk exists only if it holds a revision. Each revision takes between an
 * eighth of a byte and about six bytes.
 */
const mainsPerChunk = 1 << 15;

export class RevisionSet {
  readonly #chunks = new Map<number, Chunk>();

  add(main: number, sub: number): void {
    const chunkIndex = Math.floor(main / mainsPerChunk);
    let chunk = this.#chunks.get(chunkIndex);
    if (chunk === undefined) {
      chunk = { subZeroBits: new Uint32Array(mainsPerChunk / 32), rows: undefined };
      this.#chunks.set(chunkIndex, chunk);
    }
    const at = main - chunkIndex * mainsPerChunk;
    if (sub === 0) {
      setBit(chunk.subZeroBits, at >>> 5, at);
      return;
    }
    chunk.rows ??= new BitRows();
    chunk.rows.add(at, sub);
  }

  has(main: number, sub: number): boolean {
    const chunkIndex = Math.floor(main / mainsPerChunk);
    const chunk = this.#chunks.get(chunkIndex);
    if (chunk === undefined) return false;
    const at = main - chunkIndex * mainsPerChunk;
    return sub === 0 ? hasBit(chunk.subZeroBits, at >>> 5, at) : chunk.rows?.has(at, sub) === true;
  }

  get sizeBytes(): number {
    let total = 0;
    for (const { subZeroBits, rows } of this.#chunks.values()) total += subZeroBits.byteLength + (rows?.sizeBytes ?? 0);
    return total;
  }
}

interface Chunk {
  readonly subZeroBits: Uint32Array;
  rows: BitRows | undefined;
}

/** Rows of bits in one array. A row's length in words is a power of two. A row that grows moves to the end. */
class BitRows {
  /** Start of each row in `#words`, times 32, plus the exponent of its length. 0 if the row does not exist. */
  readonly #locations = new Uint32Array(mainsPerChunk);
  #words = new Uint32Array(256);
  #used = 1;

  get sizeBytes(): number {
    return this.#locations.byteLength + this.#words.byteLength;
  }

  add(row: number, bit: number): void {
    let location = this.#locations[row] as number;
    if (location === 0 || bit >>> 5 >= 1 << (location & 31)) {
      location = this.#growRow(location, bit >>> 5);
      this.#locations[row] = location;
    }
    setBit(this.#words, (location >>> 5) + (bit >>> 5), bit);
  }

  has(row: number, bit: number): boolean {
    const location = this.#locations[row] as number;
    return (
      location !== 0 && bit >>> 5 < 1 << (location & 31) && hasBit(this.#words, (location >>> 5) + (bit >>> 5), bit)
    );
  }

  /** Moves the row at `location` to a new row that is long enough for `word`. Returns the new location. */
  #growRow(location: number, word: number): number {
    const power = 32 - Math.clz32(word);
    const start = this.#used;
    this.#used += 1 << power;
    if (this.#used > this.#words.length) {
      const larger = new Uint32Array(Math.max(this.#used, Math.ceil(this.#words.length * 1.5)));
      larger.set(this.#words);
      this.#words = larger;
    }
    if (location !== 0) this.#words.copyWithin(start, location >>> 5, (location >>> 5) + (1 << (location & 31)));
    return start * 32 + power;
  }
}

function setBit(words: Uint32Array, word: number, bit: number): void {
  words[word] = (words[word] as number) | (1 << (bit & 31));
}

function hasBit(words: Uint32Array, word: number, bit: number): boolean {
  return (((words[word] as number) >>> (bit & 31)) & 1) === 1;
}
