/** Appends the entries that the member has applied to a chain. */
import { requestField } from '../../apply/request-field.js';
import { noBytes } from '../../base/bytes.js';
import { entryMark } from '../../member/entry-mark.js';
import { InternalRaftRequest } from '../../wire/messages/raft-request.js';
import { type Entry, entryType } from '../../wire/raftpb/types.js';
import type { ChangeSpan } from '../format/names.js';
import { marksIn } from '../member/timeline.js';
import { anchorAfter, type LogReader } from './log-reader.js';
import type { UploadParts } from './parts.js';

const fileBytes = 4 << 20;
/** Without a quorum, what the member has applied is saved all the same. */
const confirmMs = 500;

export class ChangeWriter {
  readonly chain: string;
  /** The newest file. */
  head: ChangeSpan;
  readonly #parts: UploadParts;
  readonly #reader: LogReader;
  readonly #request = new InternalRaftRequest();
  readonly #skipped: ReadonlyMap<number, string>;

  /** `reader` is at the end of `head`. */
  constructor(parts: UploadParts, chain: string, head: ChangeSpan, reader: LogReader) {
    this.#parts = parts;
    this.chain = chain;
    this.head = head;
    this.#reader = reader;
    this.#skipped = new Map(parts.settings.skipped.map((mark) => [Number.parseInt(mark, 10), mark]));
  }

  /**
   * Saves all that is applied, and calls `saved` after each file. Returns the time up to which the chain now has all of
   * the cluster's writes, or 0 if that is not known. After a failure, the writer must not be used again.
   */
  async save(saved: () => void): Promise<number> {
    const { member, repository, settings } = this.#parts;
    const position = await member.position(this.head.index, confirmMs);
    const marks = marksIn(position.marks);
    while (this.head.index < position.index) {
      const entries = this.#reader.read(position, position.index, fileBytes);
      const [first, index] = [this.head.index + 1, this.#reader.index];
      const inside = marks.filter((mark) => first <= mark.index && mark.index <= index);
      const span = {
        first,
        index,
        revision: (inside.at(-1) ?? this.head).revision,
        timeMs: (marks.find((mark) => mark.index >= index) ?? position).timeMs,
        anchor: anchorAfter(this.head.anchor, entries),
      };
      const stored = entries.map((entry) => (this.#isLeftOut(entry) ? { ...entry, data: noBytes } : entry));
      await repository.putChanges(this.chain, span, { settings: settings.apply, entries: stored, marks: inside });
      this.head = span;
      saved();
    }
    return position.confirmedMs;
  }

  /** A login changes nothing that is stored, and its entry contains a token that is valid in the running cluster. */
  #isLeftOut(entry: Entry): boolean {
    if (entry.type !== entryType.normal) return false;
    if (this.#skipped.has(entry.index) && this.#skipped.get(entry.index) === entryMark(entry)) return true;
    this.#request.decode(entry.data, 0, entry.data.length);
    return this.#request.field === requestField.authenticate;
  }
}
