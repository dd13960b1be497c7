/**
 * Makes sure that a transaction of the catalog finds its disk space, because LMDB cannot go on after a failed one.
 *
 * The file is kept longer than its last page, with zeroes that LMDB then overwrites. Where that reserves nothing, because
 * the file system copies on write, the free space is checked instead.
 */
import { closeSync, fstatSync, openSync } from 'node:fs';
import { type Room, writeFullyNow } from '../space/room.js';
import { withDescriptor } from '../spare-descriptors.js';

/** What a transaction writes or removes. */
export interface Writes {
  readonly entries: number;
  readonly bytes: number;
}

export interface CatalogPages {
  readonly pageBytes: number;
  readonly usedBytes: number;
  /** The end of the last page, used or free. */
  readonly endBytes: number;
}

const stepBytes = 64 << 10;
/** For the roots, the summary and the list of free pages. */
const fixedPages = 16;
/** The name and the header of an entry. */
const entryBytes = 64;

/** Each entry may copy a path of pages, but no page is copied twice. New pages may be filled by a third only. */
const neededBytes = ({ entries, bytes }: Writes, { pageBytes, usedBytes }: CatalogPages): number =>
  Math.min(usedBytes, entries * 4 * pageBytes) + 3 * (bytes + entries * entryBytes) + fixedPages * pageBytes;

export class CatalogRoom {
  readonly #path: string;
  readonly #room: Room;
  #fileBytes = 0;

  constructor(path: string, room: Room) {
    this.#path = path;
    this.#room = room;
  }

  /** Waits if the reserve is used up. No transaction may be running. */
  async provide(writes: Writes, pages: CatalogPages): Promise<void> {
    const take = () => this.#take(neededBytes(writes, pages), pages);
    try {
      take();
    } catch (cause) {
      await this.#room.repeat(cause, stepBytes, take);
    }
  }

  /** Throws instead of waiting. */
  provideNow(writes: Writes, pages: CatalogPages): void {
    const take = () => this.#take(neededBytes(writes, pages), pages);
    try {
      take();
    } catch (cause) {
      this.#room.repeatOptional(cause, stepBytes, take);
    }
  }

  #take(bytes: number, { endBytes }: CatalogPages): void {
    if (!this.#room.overwritesInPlace) return this.#room.demand(bytes);
    if (this.#fileBytes >= endBytes + bytes) return;
    const file = withDescriptor(() => openSync(this.#path, 'r+'));
    try {
      const zeroes = new Uint8Array(stepBytes);
      let length = fstatSync(file).size;
      for (; length < endBytes + bytes; length += stepBytes) writeFullyNow(file, zeroes, length);
      this.#fileBytes = length;
    } finally {
      closeSync(file);
    }
  }
}
