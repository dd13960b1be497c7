/** Reads the value store on a machine's disk from outside, and damages it as a failing disk would. */

import { byteView } from '../../base/byte-view.js';
import { type Bytes, concatBytes, equalBytes, noBytes, text, uint64Of, utf8 } from '../../base/bytes.js';
import { crc32c } from '../../base/hashes/crc32c.js';
import { Random } from '../../base/random.js';
import { blockHeaderBytes } from '../../disk/values/block-format.js';
import { manifestIn } from '../../disk/values/catalog-entries.js';
import { listedBlocks } from '../../disk/values/listed-blocks.js';
import { decodeHeader, headerBytes } from '../../disk/values/manifest-format.js';
import { readCatalog } from '../../disk/values/stopped-catalog.js';
import { valueFileName } from '../../disk/values/value-file.js';
import { appliedKey, buckets } from '../../mvcc/buckets.js';
import { unmetered, withMeter } from '../checkers/codec-work.js';
import { SimDisk } from './disk.js';
import { SimIo } from './io.js';

export const valuesFolder = '/data/member/snap/values';

export interface StoredBlock {
  readonly path: string;
  readonly offset: number;
  readonly end: number;
  /** The revisions of all its rows, and of those that are not dropped. A damaged block has none. */
  readonly rows: readonly string[];
  readonly liveRows: readonly string[];
}

export interface StoredState {
  readonly applied: number;
  readonly blocks: readonly StoredBlock[];
}

/** `flipped` changes one bit and keeps the stored checksum. `lost` zeroes the entire block. */
export type BlockDamage = 'flipped' | 'lost';

export class StoredFiles {
  /** What the catalog listed before it was damaged. */
  beforeCatalogDamage: StoredState | undefined;
  #damaged: (StoredBlock & { readonly damage: BlockDamage; readonly bytes: Bytes; readonly file: unknown })[] = [];

  constructor(private readonly disk: SimDisk) {}

  /** The committed state, or undefined if the catalog is missing or damaged. */
  read(): StoredState | undefined {
    return withMeter(unmetered, () => this.#read());
  }

  #read(): StoredState | undefined {
    // A second disk with the same files, so that these reads neither count nor fail.
    const random = new Random(1);
    const disk = new SimDisk(random);
    disk.tree.root = this.disk.tree.root;
    const io = new SimIo({ disk, random, nowMs: () => 0, scaled: (bytes) => bytes, onCall() {}, wake() {} });
    let applied = 0;
    const visit = (bucket: string, key: Bytes, value: Bytes) => {
      if (bucket === buckets.meta && equalBytes(key, appliedKey)) applied = uint64Of(value);
    };
    const blocks: StoredBlock[] = [];
    try {
      for (const file of readCatalog(valuesFolder, visit, undefined, io)) {
        const [path, dropped] = [`${valuesFolder}/${valueFileName(file.number)}`, new Set(file.dropped)];
        for (const { block, offset, end, rowsBefore } of listedBlocks(path, file, undefined, io)) {
          const rows: string[] = [];
          for (; block?.hasRow; block.next()) rows.push(`${block.main}/${block.sub}`);
          blocks.push({ path, offset, end, rows, liveRows: rows.filter((_, at) => !dropped.has(rowsBefore + at)) });
        }
      }
    } catch {
      return undefined;
    }
    return { applied, blocks };
  }

  /** The blocks that are still damaged, with the rows that they held before the damage. */
  get damagedBlocks(): readonly (StoredBlock & { readonly damage: BlockDamage })[] {
    // For a zeroed block, also compare the inode, because a new file of that name may have zero padding there.
    this.#damaged = this.#damaged.filter(
      (block) =>
        equalBytes(this.#bytesOf(block), block.bytes) &&
        (block.damage === 'flipped' || this.disk.tree.find(block.path) === block.file),
    );
    return this.#damaged;
  }

  #bytesOf({ path, offset, end }: StoredBlock): Bytes {
    return this.disk.peek(path)?.subarray(offset, end) ?? noBytes;
  }

  damageBlock(block: StoredBlock, damage: BlockDamage): void {
    const { path, offset } = block;
    if (damage === 'flipped') this.disk.corrupt(path, offset + blockHeaderBytes + 4, 1);
    else for (const [at, byte] of this.#bytesOf(block).entries()) this.disk.corrupt(path, offset + at, byte);
    this.#damaged.push({ ...block, damage, bytes: this.#bytesOf(block), file: this.disk.tree.find(path) });
  }

  /** Flips a bit in the synced part of the catalog, while no process runs. Returns false if already damaged. */
  damageCatalog(random: Random): boolean {
    const path = manifestIn(valuesFolder);
    const state = this.read();
    const { syncedBytes = 0 } = decodeHeader(this.disk.peek(path)?.subarray(0, headerBytes) ?? noBytes) ?? {};
    if (state === undefined) return false;
    this.beforeCatalogDamage = state;
    this.disk.corrupt(path, random.below(syncedBytes), 1 << random.below(8));
    return true;
  }

  /** Replaces a string in an uncompressed block with one of the same length, and fixes up the checksum. */
  tamper(block: StoredBlock, from: string, to: string): void {
    const old = this.#bytesOf(block);
    const { bytes, view } = byteView(old.slice());
    const at = String.fromCharCode(...old).indexOf(from);
    if (at >= 0) bytes.set(utf8(to), at);
    view.setUint32(0, crc32c(bytes, 4, bytes.length, 0), true);
    for (const [i, byte] of bytes.entries()) this.disk.corrupt(block.path, block.offset + i, byte ^ (old[i] ?? 0));
  }

  /** Whether all of these texts occur in the value files, which must not be compressed. */
  contain(texts: readonly string[]): boolean {
    const names = this.disk.peekNames(valuesFolder).filter((name) => name.endsWith('.values'));
    const all = text(concatBytes(names.map((name) => this.disk.peek(`${valuesFolder}/${name}`) ?? noBytes)));
    return texts.every((each) => all.includes(each));
  }
}
