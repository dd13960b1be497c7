/**
 * Answers questions about the write history: from this member's own records, and where those have a gap, from the other
 * members'. They answer from their own records only.
 */

import type { Bytes } from '../../base/bytes.js';
import type { Init, Method } from '../../base/message-table.js';
import { Usage } from '../../base/metrics/usage.js';
import type { Slices, TaskQueue } from '../../base/tasks/task-queue.js';
import type { Work } from '../../base/tasks/work.js';
import { preciseMsMax, widthMsOf, writesRequest } from '../../base/write-times.js';
import type { MembershipStore } from '../../cluster/store.js';
import { historyService, type RevisionAtResponse, type WriteInfo, WriteInfoAuthor } from '../../gen/api.js';
import type { Call } from '../../wire/grpc/service.js';
import { encode, tryDecode } from '../../wire/proto/table-codec.js';
import type { Mode } from '../ports/mode.js';
import { fanOut, type Peers } from '../ports/peers.js';
import type { ConfirmingRead } from '../time/confirming-read.js';
import { type Author, leaseEnded } from './run-codecs.js';
import { searchTime, type TimeSearch } from './time-search.js';
import type { WriteHistory } from './write-history.js';
import type { WriteTimeRecorder } from './write-time-recorder.js';

export const peerWritesPath = '/quorate/history/writes';
export const peerRevisionAtPath = '/quorate/history/revision-at';

/** Long enough for the peer to compare its clock first. */
const peerTimeoutMs = 1500;

/** A record has up to 340 runs, and takes about 0.1 ms to decode. */
const recordsPerSlice = 16;

/** The call that a lookup is charged to. The lookup stops when that call ends. */
export type LookupCaller = Pick<Call, 'usage' | 'ended'>;

export interface HistoryLookupDeps {
  readonly taskQueue: Pick<TaskQueue, 'start' | 'pauses'>;
  readonly member: { nowMs(): number };
  readonly history: WriteHistory;
  readonly timeRecorder: Pick<WriteTimeRecorder, 'settle' | 'checkOrder'>;
  readonly store: { readonly compactedRevision: number };
  readonly confirmingRead: Pick<ConfirmingRead, 'read'>;
  readonly members: Pick<MembershipStore, 'list'>;
  readonly peers: Pick<Peers, 'request' | 'activeSinceMs' | 'supports'>;
  readonly mode: Pick<Mode, 'current'>;
  readonly boundary: { run<Result>(action: () => Result): Result | undefined };
}

const noTime = { notBeforeMs: 0, notAfterMs: 0 };
const notFound: TimeSearch = { revision: 0, certainty: 'unknown' };

export class HistoryLookup {
  readonly #deps: HistoryLookupDeps;
  readonly #peersUsage = new Usage('peers');

  constructor(deps: HistoryLookupDeps) {
    this.#deps = deps;
  }

  /**
   * Returns the caller for a peer's lookup. All peers count as one client, and each gives up after its timeout. If
   * these lookups ran as the member's own work, any user could starve its compactions through another member.
   */
  peerCaller(): LookupCaller {
    const { member } = this.#deps;
    const untilMs = member.nowMs() + peerTimeoutMs;
    return {
      usage: this.#peersUsage,
      get ended() {
        return member.nowMs() > untilMs;
      },
    };
  }

  /** Reports what is known about each revision, including its author. The caller decides who may see that. */
  writes(revisions: readonly number[], caller: LookupCaller, done: (writes: readonly WriteInfo[]) => void): void {
    this.localWrites(revisions, caller, (own) => {
      const gaps = own.filter((write) => hasGap(write) && this.#isRetained(write.revision));
      if (gaps.length === 0 || caller.ended) return done(own);
      const request = writesRequest(gaps.map(({ revision }) => revision));
      this.#askPeers(peerWritesPath, historyService.writes, request, (responses) => {
        const peersWrites = responses.map(({ writes }) => new Map(writes.map((write) => [write.revision, write])));
        done(own.map((write) => peersWrites.reduce((best, each) => merged(best, each.get(write.revision)), write)));
      });
    });
  }

  localWrites(revisions: readonly number[], caller: LookupCaller, done: (writes: readonly WriteInfo[]) => void): void {
    const { history } = this.#deps;
    const sorted = revisions.filter((revision) => this.#isRetained(revision)).sort((a, b) => a - b);
    function* steps() {
      return [yield* history.times.valuesOf(sorted), yield* history.authorsOf(sorted)] as const;
    }
    this.#read(steps, caller, (found) => {
      const [times, authors] = found ?? [];
      const positions = new Map(sorted.map((revision, at) => [revision, at]));
      done(
        revisions.map((revision) => {
          const at = positions.get(revision) ?? -1;
          return { revision, ...(times?.[at] ?? noTime), ...authorFields(authors?.[at]) };
        }),
      );
    });
  }

  revisionAt(timeMs: number, caller: LookupCaller, done: (found: RevisionAtResponse) => void): void {
    this.localRevisionAt(timeMs, caller, (own) => {
      if (own.revision > 0 || caller.ended) return done(own);
      this.#askPeers(peerRevisionAtPath, historyService.revisionAt, { timeMs }, (responses) => {
        const newest = (field: 'revision' | 'minRevision') =>
          Math.max(own[field], ...responses.map((each) => each[field]));
        const [revision, minRevision] = [newest('revision'), newest('minRevision')];
        done({ revision: revision > 0 ? minRevision : 0, minRevision });
      });
    });
  }

  /** `timeMs` must not be in the future. */
  localRevisionAt(timeMs: number, caller: LookupCaller, done: (found: RevisionAtResponse) => void): void {
    const report = (revision: number, isCertain: boolean) =>
      done({ revision: isCertain ? revision : 0, minRevision: revision });
    this.#search(timeMs, caller, (first) => {
      if (first.certainty !== 'latest') return report(first.revision, first.certainty === 'certain');
      this.#deps.confirmingRead.read((isConfirmed) => {
        if (!isConfirmed) return report(first.revision, false);
        this.#search(timeMs, caller, ({ revision, certainty }) => report(revision, certainty !== 'unknown'));
      });
    });
  }

  #search(timeMs: number, caller: LookupCaller, done: (found: TimeSearch) => void): void {
    const { history, timeRecorder, store } = this.#deps;
    // Later revisions may have no time yet when the search runs.
    const latest = history.revision;
    function* steps() {
      if (!timeRecorder.checkOrder()) return notFound;
      const stored = { oldest: Math.max(1, store.compactedRevision), latest };
      return yield* searchTime(history.times, timeMs, stored);
    }
    this.#read(steps, caller, (found) => done(found ?? notFound));
  }

  /** Records the pending times, and then runs the steps as a task of the caller. Reports undefined if that is cut off. */
  #read<Result>(steps: () => Work<Result>, caller: LookupCaller, done: (found: Result | undefined) => void): void {
    this.#deps.timeRecorder.settle(() => this.#deps.taskQueue.start(this.#slices(steps(), caller, done), caller.usage));
  }

  *#slices<Result>(steps: Work<Result>, caller: LookupCaller, done: (found: Result | undefined) => void): Slices {
    const { mode, boundary, taskQueue } = this.#deps;
    const { pauses } = taskQueue;
    for (let count = 0; ; count++) {
      // Even the first record waits for a slice, because one comparison of clocks can release hundreds of calls.
      if (count % recordsPerSlice === 0) yield;
      // A snapshot may have begun to replace the records during a wait.
      const isIntact = mode.current === 'running' && taskQueue.pauses === pauses;
      const step = isIntact && !caller.ended ? boundary.run(() => steps.next()) : undefined;
      if (step === undefined || step.done === true) return done(step?.value);
    }
  }

  #isRetained(revision: number): boolean {
    return revision > 1 && revision >= this.#deps.store.compactedRevision;
  }

  #askPeers<Request, Response>(
    path: string,
    method: Method<Request, Response>,
    message: Init<Request>,
    done: (responses: readonly Response[]) => void,
  ): void {
    const { members, peers } = this.#deps;
    const body: Bytes = encode(method.request, message);
    const request = { method: 'POST', path, headers: {}, body, timeoutMs: peerTimeoutMs } as const;
    const asked = members
      .list()
      .filter(({ id }) => peers.activeSinceMs(id) !== undefined && peers.supports(id, 'history'));
    fanOut<(typeof asked)[number], Response | undefined>(
      asked,
      ({ id }, onResult) =>
        peers.request(id, request, (response) =>
          onResult(response?.status === 200 ? tryDecode(method.response, response.body) : undefined),
        ),
      (results) => done([...results.values()].filter((each) => each !== undefined)),
    );
  }
}

const hasGap = (write: WriteInfo): boolean =>
  write.author === WriteInfoAuthor.UNKNOWN || widthMsOf(write) > preciseMsMax;

function authorFields(author: Author | undefined): Pick<WriteInfo, 'author' | 'user'> {
  if (author === undefined) return { author: WriteInfoAuthor.UNKNOWN, user: '' };
  if (author === leaseEnded) return { author: WriteInfoAuthor.LEASE_ENDED, user: '' };
  return { author: WriteInfoAuthor.USER, user: author };
}

/** Takes both bounds from one member, because those of different clocks may contradict each other. */
function merged(own: WriteInfo, other: WriteInfo | undefined): WriteInfo {
  if (other === undefined) return own;
  const { notBeforeMs, notAfterMs } = own.notAfterMs === 0 || widthMsOf(other) < widthMsOf(own) ? other : own;
  const { author, user } = own.author === WriteInfoAuthor.UNKNOWN ? other : own;
  return { revision: own.revision, notBeforeMs, notAfterMs, author, user };
}
