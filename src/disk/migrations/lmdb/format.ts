/**
 * The file format of LMDB, data version 2, as the library `lmdb` writes it. LMDB uses the native byte order. This code
 * assumes little-endian.
 *
 *     file      meta | meta | pages ...
 *     page      id 8 | txid 8 | pad 2 | flags 2 | lower 2 | upper 2 | offsets 2 each | free | nodes
 *     meta      magic 4 | version 4 | address 8 | map size 8 | free tree 48 | main tree 48 | last page 8 | txid 8 | boot 8
 *     tree      pad 4 | flags 2 | depth 2 | branch pages 8 | leaf pages 8 | overflow pages 8 | entries 8 | root 8
 *     node      size or child, low 2 | high 2 | flags 2 | key size 2 | key | value
 *
 * Offsets count from the end of the page's header. In the header of an overflow page, the number of its pages replaces
 * `lower` and `upper`. The main tree holds the named trees.
 */
import type { Bytes } from '../../../base/bytes.js';

export const pageFlag = { branch: 0x01, leaf: 0x02, overflow: 0x04, meta: 0x08 } as const;
export const nodeFlag = { overflow: 0x01, tree: 0x02 } as const;
export const pageHeaderBytes = 24;
export const nodeHeaderBytes = 8;
export const treeBytes = 48;
export const metaBytes = 144;
/** The root of an empty tree. */
export const noPage = 0xffff_ffff_ffff_ffffn;

const magic = 0xbeefc0de;
const version = 2;
/** Set if transactions become visible before they are synced to disk. */
export const lateSyncFlag = 0x1000;
/** The flags of the free tree, which double as the file's: MDB_INTEGERKEY and MDB_NOSUBDIR. */
export const fileFlags = 0x4008;

/** The file is damaged. Names the page and what is wrong with it. */
export class LmdbError extends Error {
  override readonly name = 'LmdbError';

  constructor(
    readonly page: number,
    readonly reason: string,
  ) {
    super(`page ${page}: ${reason}`);
  }
}

export interface Tree {
  /** How keys are compared and stored. 0 is the default: unique keys in byte order. */
  readonly flags: number;
  readonly depth: number;
  readonly branchPages: number;
  readonly leafPages: number;
  readonly overflowPages: number;
  readonly entries: number;
  /** Undefined if the tree is empty. */
  readonly root: number | undefined;
}

export interface Meta {
  readonly pageBytes: number;
  readonly free: Tree;
  readonly main: Tree;
  readonly lastPage: number;
  readonly txid: bigint;
  /** The OS boot ID at the time that the meta page was written, or 0 if it is unavailable. */
  readonly bootId: bigint;
  readonly isSyncedLate: boolean;
}

export function readTree(bytes: Bytes, at: number): Tree {
  const view = new DataView(bytes.buffer, bytes.byteOffset + at, treeBytes);
  const root = view.getBigUint64(40, true);
  return {
    flags: view.getUint16(4, true),
    depth: view.getUint16(6, true),
    branchPages: Number(view.getBigUint64(8, true)),
    leafPages: Number(view.getBigUint64(16, true)),
    overflowPages: Number(view.getBigUint64(24, true)),
    entries: Number(view.getBigUint64(32, true)),
    root: root === noPage ? undefined : Number(root),
  };
}

export function readMeta(bytes: Bytes): Meta {
  const view = new DataView(bytes.buffer, bytes.byteOffset, metaBytes);
  return {
    pageBytes: view.getUint32(24, true),
    free: readTree(bytes, 24),
    main: readTree(bytes, 72),
    lastPage: Number(view.getBigUint64(120, true)),
    txid: view.getBigUint64(128, true),
    bootId: view.getBigUint64(136, true),
    isSyncedLate: (view.getUint16(28, true) & lateSyncFlag) !== 0,
  };
}

/** Returns the error in the header of a meta page, or undefined. */
export function checkMetaPage(page: Bytes, id: number): string | undefined {
  const view = new DataView(page.buffer, page.byteOffset, pageHeaderBytes + 8);
  if (view.getBigUint64(0, true) !== BigInt(id)) return `says that it is page ${view.getBigUint64(0, true)}`;
  if (view.getUint16(18, true) !== pageFlag.meta) return 'is not a meta page';
  if (view.getUint32(pageHeaderBytes, true) !== magic) return 'does not begin like an LMDB file';
  const found = view.getUint32(pageHeaderBytes + 4, true) & 0xffff;
  return found === version ? undefined : `has version ${found} instead of ${version}`;
}
