/**
 * Finds the coverage that other members have stored in a chain. Readers use only the newest file's coverage, so an
 * uploader must include what another one recorded while it was hung, or while both were writing.
 *
 * That can happen only around a takeover or a gap. At other times nothing is listed.
 */
import { coverageIn, newestFiles } from '../chain.js';
import { mergeCoverage, type Span } from '../coverage.js';
import { type ChangeSpan, changesName } from '../format/names.js';
import type { NamedChain, Repository } from '../repository.js';

/** How many uploads to keep checking for other uploaders, and how far back to look. */
const watchedFiles = 8;

export class OtherWriters {
  /** The highest sequence number seen in any file. */
  sequence = 0;
  readonly #repository: Repository;
  #own: ChangeSpan[];
  #known: ChangeSpan[];
  #looksLeft = watchedFiles;

  constructor(repository: Repository, head: ChangeSpan) {
    this.#repository = repository;
    this.#own = [head];
    this.#known = [head];
  }

  wrote(file: ChangeSpan): void {
    this.#own = [...this.#own, file].slice(-watchedFiles);
    this.#known = [...this.#known, file].slice(-watchedFiles * watchedFiles);
  }

  /**
   * Merges other uploaders' coverage into `own`. `hasGap` means that this member's recorded times do not fully cover
   * its next file.
   */
  async merge(chain: NamedChain, own: readonly Span[], hasGap: boolean): Promise<readonly Span[]> {
    if (hasGap) this.#looksLeft = watchedFiles;
    if (this.#looksLeft-- <= 0) return own;
    let coverage = own;
    for (const file of await newestFiles(this.#unknownFiles(chain))) {
      const theirs = await coverageIn(this.#repository, [file]);
      if (typeof theirs !== 'string') coverage = mergeCoverage(coverage, theirs);
      this.sequence = Math.max(this.sequence, file.sequence);
      this.#known.push(file);
    }
    return coverage;
  }

  async *#unknownFiles(chain: NamedChain) {
    const { index = 0, sequence = 0 } = this.#own[0] ?? {};
    const known = new Set(this.#known.map(changesName));
    for await (const file of this.#repository.changes(chain, index))
      if ((file.index > index || file.sequence >= sequence) && !known.has(changesName(file))) yield file;
  }
}
