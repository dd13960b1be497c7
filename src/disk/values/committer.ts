/**
 * Makes changes durable in the background.
 *
 *     blocks -> value files, synced -> records and updates in one transaction of the catalog, synced -> done
 *
 * The catalog transaction is the commit point. The next start truncates any bytes that a crash left uncommitted.
 *
 * Rule: one commit runs at a time. Those requested meanwhile are combined into the next.
 */
import type { DiskCounters } from '../../base/metrics/counters.js';
import type { Io } from '../io.js';
import type { DiskReserve } from '../space/disk-reserve.js';
import type { Catalog, SealedRecords } from './catalog.js';
import type { Changes, ValueFileUpdate } from './changes.js';
import { type UnwrittenBlock, writeBlocks } from './write-blocks.js';

/** Everything that one `commit` call makes durable. */
export interface Commit {
  readonly blocks: readonly UnwrittenBlock[];
  readonly updates: readonly ValueFileUpdate[];
  readonly records: SealedRecords;
  readonly done: () => void;
}

export interface CommitterDeps {
  readonly io: Io;
  readonly folder: string;
  readonly catalog: Catalog;
  readonly changes: Changes;
  readonly counters: DiskCounters;
  readonly reserve: DiskReserve | undefined;
  /** Called when a write or sync failed. There will be no more commits. */
  readonly onFatal: (error: unknown) => void;
  /** Does work that must not overlap with a commit. Called when none is running or requested. */
  readonly betweenCommits: () => Promise<void>;
}

export class Committer {
  readonly #deps: CommitterDeps;
  #pending: Commit[] = [];
  #isRunning = false;
  #isWoken = false;
  #hasFailed = false;
  #runWaiters: (() => void)[] = [];

  constructor(deps: CommitterDeps) {
    this.#deps = deps;
  }

  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** Whether a requested commit has not started yet. */
  get hasPending(): boolean {
    return this.#pending.length > 0;
  }

  commit(commit: Commit): void {
    this.#pending.push(commit);
    this.wake();
  }

  /** Runs `betweenCommits` at the next opportunity, even if no commit is requested. */
  wake(): void {
    this.#isWoken = true;
    if (!this.#isRunning && !this.#hasFailed) void this.#run();
  }

  /** Resolves when the current run ends, or the next one if none is active. Also resolves on a failure. */
  waitForRun(): Promise<void> {
    return new Promise((resolve) => {
      this.#runWaiters.push(resolve);
    });
  }

  fail(error: unknown): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#deps.onFatal(error);
    this.#notifyWaiters();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    try {
      do {
        const commits = this.#pending;
        this.#pending = [];
        this.#isWoken = false;
        if (commits.length > 0) await this.#commit(commits);
        for (const { done } of commits) done();
        if (!this.hasPending) await this.#deps.betweenCommits();
      } while (this.#isWoken && !this.#hasFailed);
    } catch (error) {
      this.fail(error);
    }
    this.#isRunning = false;
    this.#notifyWaiters();
  }

  #notifyWaiters(): void {
    for (const waiter of this.#runWaiters.splice(0)) waiter();
  }

  async #commit(commits: readonly Commit[]): Promise<void> {
    const { io, folder, catalog, changes, counters, reserve } = this.#deps;
    const startedMs = io.nowMs();
    const blocks = commits.flatMap((commit) => commit.blocks);
    if (blocks.length > 0) {
      await writeBlocks(blocks, reserve?.retryWrite.bind(reserve));
      // A block at offset 0 begins a new file, whose name must be durable before the catalog lists it.
      if (blocks.some(({ offset }) => offset === 0)) await io.syncFolder(folder);
      changes.onWritten(blocks);
    }
    const spillMs = io.nowMs();
    for (const { updates } of commits) for (const update of updates) catalog.writeUpdate(update);
    const spilledMs = io.nowMs();
    await catalog.commit(commits.map(({ records }) => records));
    counters.commitSpillSeconds.observe((spilledMs - spillMs) / 1000);
    counters.commitWriteSeconds.observe((io.nowMs() - spilledMs + spillMs - startedMs) / 1000);
  }
}
