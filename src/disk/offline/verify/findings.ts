/** What a check of a stopped member's files has found, and how far it is. */

/**
 * `damage` keeps a member from starting, or would make it lose data. `harmless` is what the next start repairs by
 * itself without a loss: the member could have made it anew, or nobody was ever told that it was written.
 */
export type Severity = 'damage' | 'harmless';

/** The parts of a data directory, because each is repaired in its own way. */
export type Part = 'log' | 'snapshots' | 'values' | 'database';

export interface Finding {
  readonly severity: Severity;
  readonly part: Part;
  readonly path: string;
  /** What is wrong, and where in the file. */
  readonly what: string;
}

/** Called while long work proceeds, with the bytes that are done and those that there are. */
export type Progress = (done: number, total: number) => void;

export class Findings {
  readonly all: Finding[] = [];
  readonly #progress: Progress;
  #doneBytes = 0;
  /** Bytes of all files that will be read. */
  totalBytes = 0;

  constructor(progress: Progress) {
    this.#progress = progress;
  }

  damage(part: Part, path: string, what: string): void {
    this.all.push({ severity: 'damage', part, path, what });
  }

  harmless(part: Part, path: string, what: string): void {
    this.all.push({ severity: 'harmless', part, path, what });
  }

  read(bytes: number): void {
    this.#doneBytes += bytes;
    this.#progress(this.#doneBytes, this.totalBytes);
  }
}
