/**
 * Answers to serializable reads, for clients that ask the same again.
 *
 * An answer is dropped when somebody writes one of its keys through this proxy, reads it with a guarantee or is told of a
 * change, and after a second at the latest, because others write as well. An answer that was asked for before that is not
 * even kept. No answer outlives the connection that brought it, because the next one may lead to a restored cluster.
 */
import type { Bytes } from '../../../base/bytes.js';
import type { Span } from '../span.js';

const entriesMax = 2048;
/** A larger answer costs more to keep than to ask for. */
const answerBytesMax = 16_384;
const freshMs = 1_000;

/** An answer of the cluster. */
export interface Answer {
  readonly bytes: Bytes;
  /** The connection that it came on. */
  readonly source: { readonly open: boolean };
}

export interface Entry {
  readonly name: string;
  readonly span: Span;
  /** Missing while the cluster is asked. */
  answer: Answer | undefined;
  askedMs: number;
}

export class RangeCache {
  hits = 0;
  misses = 0;
  /** The longest unused first. */
  readonly #entries = new Map<string, Entry>();
  /** Entries of one key, by the name of its span. */
  readonly #ofKeys = new Map<string, Set<Entry>>();
  readonly #ofRanges = new Set<Entry>();

  get size(): number {
    return this.#entries.size;
  }

  /** `name` says who asks what. */
  find(name: string, nowMs: number): Bytes | undefined {
    const entry = this.#entries.get(name);
    if (entry?.answer?.source.open !== true || nowMs - entry.askedMs > freshMs) {
      this.misses++;
      return undefined;
    }
    this.hits++;
    this.#entries.delete(name);
    this.#entries.set(name, entry);
    return entry.answer.bytes;
  }

  /** The cluster is asked. */
  ask(name: string, span: Span, nowMs: number): Entry {
    const known = this.#entries.get(name);
    if (known !== undefined) this.#drop(known);
    const entry: Entry = { name, span, answer: undefined, askedMs: nowMs };
    this.#entries.set(name, entry);
    if (span.isOneKey) {
      const others = this.#ofKeys.get(span.name) ?? new Set();
      this.#ofKeys.set(span.name, others.add(entry));
    } else this.#ofRanges.add(entry);
    if (this.#entries.size > entriesMax)
      for (const oldest of this.#entries.values()) return this.#drop(oldest) ?? entry;
    return entry;
  }

  answered(entry: Entry, answer: Answer | undefined): void {
    if (this.#entries.get(entry.name) !== entry) return;
    if (answer === undefined || answer.bytes.length > answerBytesMax) this.#drop(entry);
    else entry.answer = { bytes: answer.bytes.slice(), source: answer.source };
  }

  /** What is known about these keys may be out of date. */
  invalidate(span: Span): void {
    if (this.#entries.size === 0) return;
    if (span.isOneKey) for (const entry of this.#ofKeys.get(span.name) ?? []) this.#drop(entry);
    else for (const entry of this.#entries.values()) if (entry.span.touches(span)) this.#drop(entry);
    for (const entry of this.#ofRanges) if (entry.span.touches(span)) this.#drop(entry);
  }

  clear(): void {
    this.#entries.clear();
    this.#ofKeys.clear();
    this.#ofRanges.clear();
  }

  #drop(entry: Entry): undefined {
    this.#entries.delete(entry.name);
    this.#ofRanges.delete(entry);
    const others = this.#ofKeys.get(entry.span.name);
    others?.delete(entry);
    if (others?.size === 0) this.#ofKeys.delete(entry.span.name);
  }
}
