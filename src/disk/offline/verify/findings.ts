/** The findings and the progress of verifying a stopped member's files. */

/**
 * Damage prevents startup or loses data. A harmless finding is repaired at the next start without loss, because the
 * data can be rebuilt or was never acknowledged.
 */
export type Severity = 'damage' | 'harmless';

/** The part of the data directory that a finding concerns. Each part is repaired differently. */
export type Part = 'log' | 'snapshots' | 'values' | 'database';

export interface Finding {
  readonly severity: Severity;
  readonly part: Part;
  readonly path: string;
  /** What is wrong, and where in the file. */
  readonly what: string;
}

/** Reports progress, in bytes. */
export type Progress = (done: number, total: number) => void;

export class Findings {
  readonly all: Finding[] = [];
  readonly #progress: Progress;
  #doneBytes = 0;
  /** The total size of the files to read. */
  totalBytes = 0;

  constructor(progress: Progress) {
    this.#progress = progress;
  }

  addDamage(part: Part, path: string, what: string): void {
    this.all.push({ severity: 'damage', part, path, what });
  }

  addHarmless(part: Part, path: string, what: string): void {
    this.all.push({ severity: 'harmless', part, path, what });
  }

  advance(bytes: number): void {
    this.#doneBytes += bytes;
    this.#progress(this.#doneBytes, this.totalBytes);
  }
}
