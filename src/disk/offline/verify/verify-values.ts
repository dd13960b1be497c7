/** Checks the value store of a stopped member: its catalog, then every block of every value file. */

import { closeSync, existsSync, fstatSync, openSync, readSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { equalBytes, uint64Of } from '../../../base/bytes.js';
import { errorText } from '../../../base/error-text.js';
import { DatabaseChecker } from '../../../member/snapshot/database-checker.js';
import { appliedKey, buckets } from '../../../mvcc/buckets.js';
import { checksum } from '../../checksum.js';
import { DamagedFile } from '../../damage.js';
import { catalogIn } from '../../values/catalog-entries.js';
import { type ListedBlock, listedBlocks } from '../../values/listed-blocks.js';
import { savedIndexPath } from '../../values/saved-index.js';
import { type ListedFile, StoppedCatalog } from '../../values/stopped-catalog.js';
import { valueFileName } from '../../values/value-file.js';
import type { Findings } from './findings.js';

export interface ValuesSummary {
  readonly applied: number;
  readonly revisions: number;
  /** The newest revision. */
  readonly revision: number;
}

const readBufferBytes = 1 << 20;
const anyIndex = Number.MAX_SAFE_INTEGER;

/** Verifies the value store. Returns undefined if the catalog is unreadable, because the other checks need it. */
export function verifyValues(folder: string, findings: Findings): ValuesSummary | undefined {
  const path = catalogIn(folder);
  if (!existsSync(path)) {
    findings.addDamage('values', path, 'the file is missing');
    return undefined;
  }
  try {
    const catalog = new StoppedCatalog(path);
    findings.advance(catalog.sizeBytes);
    try {
      return verifyStore(folder, catalog, findings);
    } finally {
      catalog.close();
    }
  } catch (cause) {
    findings.addDamage('values', path, cause instanceof DamagedFile ? cause.what : errorText(cause));
    return undefined;
  }
}

function verifyStore(folder: string, catalog: StoppedCatalog, findings: Findings): ValuesSummary {
  const path = catalogIn(folder);
  const checker = new DatabaseChecker(anyIndex);
  let applied = 0;
  const files = catalog.verify((bucket, key, value) => {
    if (bucket === buckets.meta && equalBytes(key, appliedKey)) applied = uint64Of(value);
    if (bucket !== buckets.local) checker.setRecord(bucket, key, value);
  });
  if (checker.error !== undefined) findings.addDamage('values', path, checker.error);
  const stale = checker.membershipError;
  if (stale !== undefined) findings.addHarmless('values', path, `${stale}; the next start repairs that`);
  let revisions = 0;
  let revision = 1;
  for (const file of files) {
    const check = new ValueFileCheck(folder, file, findings);
    check.run();
    revisions += check.rows - file.dropped.length;
    revision = Math.max(revision, check.lastMain);
  }
  const index = savedIndexPath(folder);
  if (existsSync(index) && !endsWithChecksum(index))
    findings.addHarmless('values', index, 'the saved index is damaged; the next start rebuilds it from the values');
  return { applied, revisions, revision };
}

class ValueFileCheck {
  readonly #file: ListedFile;
  readonly #path: string;
  readonly #findings: Findings;
  readonly #checker = new DatabaseChecker(anyIndex);
  rows = 0;
  lastMain = 0;
  #lastSub = -1;
  /** The current run of adjacent damaged blocks, which is reported as one finding. */
  #damagedRange: { readonly from: number; readonly to: number } | undefined;

  constructor(folder: string, file: ListedFile, findings: Findings) {
    this.#file = file;
    this.#path = join(folder, valueFileName(file.number));
    this.#findings = findings;
  }

  run(): void {
    const { index, length, rows, dropLists, dropListsFound, dropped } = this.#file;
    if (!existsSync(this.#path)) return this.#report(`the file is missing; it held ${length} bytes of values`);
    if (index.count === 0 && length > 0) this.#report('its blocks are missing from the catalog');
    const onBadDictionaryCopy = (from: number, to: number) =>
      this.#report(`bytes ${from} to ${to}, a copy of its dictionary, are damaged`);
    for (const block of listedBlocks(this.#path, this.#file, onBadDictionaryCopy)) this.#check(block);
    this.#flushDamagedRange();
    if (dropLists !== dropListsFound)
      this.#report(`the catalog has ${dropListsFound} of ${dropLists} lists of its dropped revisions`);
    if (dropped.some((row) => row >= rows))
      this.#report('the catalog lists dropped revisions that the file never contained');
  }

  #check({ offset, end, rowsBefore, block }: ListedBlock): void {
    this.#findings.advance(end - offset);
    if (block === undefined) {
      if (this.#damagedRange?.to !== offset) this.#flushDamagedRange();
      this.#damagedRange = { from: this.#damagedRange?.from ?? offset, to: end };
      return;
    }
    let problem: string | undefined;
    for (; block.hasRow; block.next()) {
      const { main, sub } = block;
      if (main < this.lastMain || (main === this.lastMain && sub <= this.#lastSub))
        problem ??= `revision ${main} follows revision ${this.lastMain}`;
      this.#checker.append(main, sub, block.isTombstone, block.value());
      this.lastMain = main;
      this.#lastSub = sub;
    }
    problem ??= this.#checker.error;
    this.#checker.error = undefined;
    if (problem !== undefined) this.#report(`at byte ${offset}: ${problem}`);
    this.rows = rowsBefore + block.position;
  }

  #flushDamagedRange(): void {
    const damaged = this.#damagedRange;
    this.#damagedRange = undefined;
    if (damaged === undefined) return;
    const { from, to } = damaged;
    const { size } = statSync(this.#path);
    this.#report(
      size < to ? `bytes ${size} to ${this.#file.length} are missing` : `bytes ${from} to ${to} are damaged`,
    );
  }

  #report(what: string): void {
    this.#findings.addDamage('values', this.#path, what);
  }
}

function endsWithChecksum(path: string): boolean {
  const stored = new Uint8Array(4);
  const descriptor = openSync(path, 'r');
  try {
    const end = fstatSync(descriptor).size - stored.length;
    const bytes = new Uint8Array(readBufferBytes);
    let found = 0;
    for (let at = 0; at < end;) {
      const read = readSync(descriptor, bytes, 0, Math.min(bytes.length, end - at), at);
      if (read === 0) break;
      found = checksum(bytes, 0, read, found);
      at += read;
    }
    readSync(descriptor, stored, 0, stored.length, Math.max(0, end));
    return new Uint32Array(stored.buffer)[0] === found;
  } finally {
    closeSync(descriptor);
  }
}
