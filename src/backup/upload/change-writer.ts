/**
 * Appends the entries that the member has applied to a chain, as change files.
 *
 * Each file also stores marks, which say when the member reached an index, and the chain's coverage: the periods to
 * which it can be restored. See `coverage.ts`.
 */
import { requestField } from '../../apply/request-field.js';
import { noBytes } from '../../base/bytes.js';
import { entryRef } from '../../member/applying/entry-ref.js';
import { InternalRaftRequest } from '../../wire/messages/raft-request.js';
import { type Entry, entryType } from '../../wire/raftpb/types.js';
import { extendCoverage, isTimed, type Span, type TimedMark, untimed } from '../coverage.js';
import type { Anchor, ChangeSpan } from '../format/names.js';
import type { Position } from '../member/source.js';
import { decodeMarks } from '../member/timeline.js';
import type { ChainInfo, NamedChain } from '../repository.js';
import type { UploadResult } from '../uploader/protocol.js';
import type { EntryReader, UploadDeps } from './deps.js';
import { anchorAfter } from './log-reader.js';
import { OtherWriters } from './other-writers.js';

const fileBytesMax = 4 << 20;
const throttledFileBytesMax = 512 << 10;
const sliceBytes = 64 << 10;
/** How long to wait for the leader's confirmation. Applied entries are saved even without it. */
const confirmTimeoutMs = 500;

export class ChangeWriter {
  readonly chain: string;
  /** The chain's `chain.json`, as last read. */
  info: ChainInfo | undefined;
  /** The newest file. */
  head: ChangeSpan;
  /** The chain restores nothing before this entry, so older coverage is dropped. */
  oldestIndex = 0;
  #coverage: readonly Span[];
  /** The position to reach, while the entries up to it take more than one file. */
  #backlog: { readonly position: Position; readonly marks: readonly TimedMark[] } | undefined;
  /** The promise of the latest `save`, which the next one waits for. */
  #saving: Promise<unknown> = Promise.resolve();
  readonly #deps: UploadDeps;
  readonly #others: OtherWriters;
  readonly #reader: EntryReader;
  readonly #request = new InternalRaftRequest();
  /** The values of `--skip-entries`, by index. */
  readonly #skipped: ReadonlyMap<number, string>;

  constructor(deps: UploadDeps, { name, info }: NamedChain, head: ChangeSpan, coverage: readonly Span[]) {
    this.#deps = deps;
    this.chain = name;
    this.info = info;
    this.head = head;
    this.#coverage = coverage;
    this.#others = new OtherWriters(deps, head);
    this.#reader = deps.readLog(head.index);
    this.#skipped = new Map(deps.settings.skipped.map((ref) => [Number.parseInt(ref, 10), ref]));
  }

  /** Whether this writer has recently sent or checked the file. */
  knows(file: ChangeSpan): boolean {
    return this.#others.knows(file);
  }

  /** Saves the next file. Calls are serialized. After one fails, all later calls fail with the same error. */
  save(evenIfIdle: boolean): Promise<UploadResult> {
    const saving = this.#saving.then(() => this.#save(evenIfIdle));
    this.#saving = saving;
    return saving;
  }

  async #save(evenIfIdle: boolean): Promise<UploadResult> {
    const position = this.#backlog?.position ?? (await this.#deps.member.position(confirmTimeoutMs));
    const marks = this.#backlog?.marks ?? decodeMarks(position.marks);
    const { entries, anchor } = await this.#read(position);
    const hasWritten = (entries.length > 0 || evenIfIdle) && (await this.#write(entries, anchor, marks));
    const savedIndex = this.head.index;
    const hasMore = savedIndex < position.index;
    this.#backlog = hasMore ? { position, marks } : undefined;
    const { index: timedIndex = 0, timeMs: timedMs = 0 } = this.#coverage.at(-1)?.to ?? {};
    return {
      kind: 'saved',
      hasMore,
      hasWritten,
      savedIndex,
      timedIndex,
      timedMs,
      completeMs: hasMore ? 0 : position.confirmedMs,
    };
  }

  /** Reads the next file's entries from the log, and strips the data of those that are omitted. */
  async #read(position: Position): Promise<{ readonly entries: Entry[]; readonly anchor: Anchor }> {
    const slicesPerFile = (this.#deps.canThrottle() ? throttledFileBytesMax : fileBytesMax) / sliceBytes;
    const entries: Entry[] = [];
    let { anchor } = this.head;
    let slices = 0;
    let bytes = 0;
    const fileHasSpace = () => slices < slicesPerFile && bytes < fileBytesMax;
    for (; fileHasSpace() && this.#reader.index < position.index; slices++) {
      const slice = this.#reader.read(position, position.index, sliceBytes);
      anchor = anchorAfter(anchor, slice);
      for (const entry of slice) {
        entries.push(this.#isOmitted(entry) ? { ...entry, data: noBytes } : entry);
        bytes += entry.data.length;
      }
      await this.#deps.pause();
    }
    return { entries, anchor };
  }

  /** Writes a change file. Returns false if it would add nothing. */
  async #write(entries: readonly Entry[], anchor: Anchor, timeline: readonly TimedMark[]): Promise<boolean> {
    const { repository, settings } = this.#deps;
    const { head } = this;
    const [first, index] = [head.index + 1, head.index + entries.length];
    const candidates = timeline.filter((mark) => mark.index <= index);
    // Drop the spans that end before the oldest snapshot. The last span stays, because new marks extend it.
    const kept = this.#coverage.filter(({ to }, at, all) => to.index >= this.oldestIndex || at === all.length - 1);
    const { spans, added } = extendCoverage(kept, candidates);
    if (entries.length === 0 && added.size === 0) return false;
    const endMark = timeline.find((mark) => mark.index >= index);
    const coverage = await this.#others.merge({ name: this.chain, info: this.info }, spans);
    // Only a mark that extends the coverage is stored with its period. The other marks of these entries are stored
    // without one, so that a restore can still compare its revision with theirs.
    const marks = candidates
      .filter((mark) => added.has(mark) || mark.index >= first)
      .map((mark) => (added.has(mark) ? mark : untimed(mark)));
    const appliedMs = (endMark ?? head).timeMs;
    const span = {
      first,
      index,
      revision: Math.max(head.revision, marks.at(-1)?.revision ?? 0),
      timeMs:
        added.size === 0 ? appliedMs : marks.filter(isTimed).reduce((ms, { untilMs }) => Math.max(ms, untilMs), 0),
      anchor,
      sequence: added.size === 0 ? 0 : Math.max(head.sequence, this.#others.sequence) + 1,
    };
    // Record the file before the upload. If the store saves it and only the response is lost, `knows` must still
    // recognize it. Otherwise a later search could not tell it from a copy's file, once the log has dropped its
    // entries.
    this.#others.recordWrite(span);
    await repository.putChanges(this.chain, span, { settings: settings.apply, entries, marks }, coverage);
    this.head = span;
    this.#coverage = coverage;
    return true;
  }

  /**
   * Whether to store an entry without its data. That applies to the entries of `--skip-entries`, and to logins, which
   * change no stored data and contain a live token.
   */
  #isOmitted(entry: Entry): boolean {
    if (entry.type !== entryType.normal) return false;
    if (this.#skipped.has(entry.index) && this.#skipped.get(entry.index) === entryRef(entry)) return true;
    this.#request.decode(entry.data, 0, entry.data.length);
    return this.#request.field === requestField.authenticate;
  }
}
