/**
 * The rules that all checkers share. A simple model executes the log, and every response is compared with it.
 *
 *     an acknowledged write     is in the log, once, with the outcome that the model computes
 *     a rejected write           is in the log with that outcome, or never
 *     revisions                 a response is no older than the state when the request was sent, and not from the future
 *     leases                    no lease ends before the time last promised for it, or is renewed once it has ended
 *
 * The subclasses decide where the log comes from: `solo-checker.ts`, `cluster-checker.ts`.
 */
import type { Bytes } from '../../base/bytes.js';
import type { InternalRaftRequest } from '../../gen/etcdserverpb/raft_internal_pb.js';
import type { Fact, NaiveRange } from '../../server/fixtures/naive-store.js';
import { errors } from '../../wire/errors.js';
import { Reader } from '../../wire/proto/reader.js';
import type { SimCall } from '../clients/calls.js';
import type { SimHost } from '../machine/host.js';
import { authChangeOf } from './auth-model.js';
import { fullRange, Model, rangeLine } from './model.js';

export class Violation extends Error {
  override readonly name = 'Verdict';
}

export function assert(holds: boolean, message: () => string): void {
  if (!holds) throw new Violation(message());
}

export function assertEq(what: string, found: string, expected: string): void {
  assert(found === expected, () => `${what}: found ${found}, wanted ${expected}`);
}

/** The protobuf field in which clients number their requests. It is unknown to etcd, so it reaches the log intact. */
export const requestNumberField = 15_000;

export type KeysRead = Pick<NaiveRange, 'key' | 'end' | 'revision' | 'limit'>;

export abstract class Checker {
  readonly model = new Model();
  /** The newest revision that any client has seen. */
  seenRevision = 1;
  /** The time before which each lease must not end. */
  readonly leaseEndsMs = new Map<bigint, number>();
  /** The first hash reported for each pair of revision and compacted revision. */
  readonly hashes = new Map<string, number>();
  /** The number of leases that the member has expired. */
  expired = 0;
  /** Whether a disk has been filled, and the cluster has not recovered from that yet. */
  mayLackSpace = false;
  noSpaceErrors = 0;
  readonly nowMs: () => number;
  protected readonly indexByRequest = new Map<number, number>();
  readonly #rejected = new Map<number, string>();
  readonly #appliedAtSend = new Map<number, number>();

  constructor(nowMs: () => number) {
    this.nowMs = nowMs;
  }

  abstract get lastIndex(): number;

  /** Applies everything that `host` has applied. Must be called before its responses are checked. */
  abstract catchUp(host: SimHost): void;

  /** Whether to trust a response from `term`. `requestTerm` was the newest term when the request was sent. */
  isAuthoritative(_term: number, _requestTerm: number): boolean {
    return true;
  }

  /** The newest term that has a leader. */
  get term(): number {
    return 0;
  }

  get revision(): number {
    return this.model.store.revision;
  }

  /** How long a lease of `seconds` is guaranteed to live, whichever clock measures it. */
  leaseMs(seconds: number): number {
    return seconds * 1000;
  }

  /** The oldest revision at which a request sent now may be served. */
  get revisionMin(): number {
    return this.seenRevision;
  }

  /** The revision that a process has reached. Its responses must not be older. */
  revisionOn(host: SimHost): number {
    return this.model.revisionAt(host.assembled.member.applied);
  }

  /** Called with the call of a write, before its request is sent. */
  onCallOpened(_number: number, _host: SimHost, _call: SimCall): void {}

  /** Called when a write is sent. Its entry must follow everything applied so far. */
  onWriteSent(number: number): void {
    this.#appliedAtSend.set(number, this.model.applied);
  }

  /** Checks a write whose response is formatted as `line`. */
  checkWrite(number: number, line: string): void {
    const index = this.indexByRequest.get(number);
    if (line.endsWith(errors.noSpace.text)) {
      assert(this.mayLackSpace, () => `request ${number} is refused for space, although every disk has room`);
      this.noSpaceErrors++;
    }
    if (index === undefined && line.startsWith('refused')) {
      this.#rejected.set(number, line);
      return;
    }
    assert(
      index !== undefined && index <= this.model.applied,
      () => `${line} answers what is not in the log: ${number}`,
    );
    assertEq(`request ${number}`, line, this.outcomeOf(number));
    this.seenRevision = Math.max(this.seenRevision, Number(/@(\d+)$/.exec(line)?.[1] ?? 0));
  }

  outcomeOf(number: number): string {
    return this.model.outcomes[this.indexByRequest.get(number) ?? 0] ?? '';
  }

  /** Checks a response's revision. `revisionMin` is the newest revision known when the request was sent. */
  checkRevision(revision: number, revisionMin: number): void {
    assert(revision >= revisionMin, () => `revision ${revision} is from before ${revisionMin}`);
    assert(revision <= this.revision, () => `revision ${revision} is not there yet`);
    this.seenRevision = Math.max(this.seenRevision, revision);
  }

  /** Checks a range that was read at a revision named by the response or the request. */
  checkRange(range: KeysRead, line: string): void {
    const { key, end, revision } = range;
    const expected = this.model.store.range({ ...fullRange, ...range });
    // The revision may have been compacted right after the read.
    if (expected === 'compacted') return;
    assert(expected !== 'futureRevision', () => `revision ${revision} is not there yet`);
    if (expected !== 'futureRevision')
      assertEq(`range ${key} to ${end} at ${revision}`, line, rangeLine(expected.kvs, expected.count));
  }

  /** Returns the events that a watch on `[key, end)` must deliver for revisions `from` to `to`. */
  events(key: string, end: string | undefined, from: number, to: number): Fact[] {
    const { history } = this.model.store;
    const events: Fact[] = [];
    for (let at = positionOf(history, from); at < history.length; at++) {
      const change = history[at] as Fact;
      if (change.main > to) break;
      const inside = end === undefined ? change.key === key : change.key >= key && (end === '' || change.key < end);
      if (inside) events.push(change);
    }
    return events;
  }

  /** Returns the previous change of the same key, or undefined if that was a deletion. */
  previousChange({ key, main, sub }: Fact): Fact | undefined {
    const { history } = this.model.store;
    let at = positionOf(history, main) + sub - 1;
    while (at >= 0 && history[at]?.key !== key) at--;
    return history[at]?.value === undefined ? undefined : history[at];
  }

  /**
   * Checks that equal states have equal hashes. If no key is alive, etcd's hash includes tombstones that a running
   * compaction has not dropped yet, so it changes and cannot be compared.
   */
  checkHash(revision: number, compacted: number, hash: number): void {
    if (this.model.store.keysOf('', '', revision).length === 0) return;
    const place = `${revision} compacted ${compacted}`;
    const before = this.hashes.get(place) ?? hash;
    this.hashes.set(place, before);
    assertEq(`hash at ${place}`, String(hash), String(before));
  }

  /** Records a request that has entered the log, written at `atMs`. */
  protected recordEntry(index: number, request: InternalRaftRequest, atMs: number): number | undefined {
    const number = requestNumberOf(request);
    if (number === undefined) {
      if (request.leaseRevoke !== undefined) this.#checkExpiry(request.leaseRevoke.ID, atMs);
      return undefined;
    }
    const rejection = this.#rejected.get(number);
    assert(rejection === undefined, () => `request ${number} was ${rejection}, and is in the log`);
    const before = this.indexByRequest.get(number);
    assert(before === undefined, () => `request ${number} is in the log twice: at ${before} and ${index}`);
    const after = this.#appliedAtSend.get(number) ?? 0;
    assert(index > after, () => `request ${number} is at ${index}, and was asked for after ${after} was applied`);
    this.indexByRequest.set(number, index);
    return number;
  }

  #checkExpiry(lease: bigint, atMs: number): void {
    this.expired++;
    const endsMs = this.leaseEndsMs.get(lease) ?? 0;
    assert(atMs >= endsMs, () => `lease ${lease} ends at ${atMs} ms, and not at ${endsMs} ms`);
  }
}

/** Returns the position of the first change with revision `main` or later. */
function positionOf(history: readonly Fact[], main: number): number {
  let [low, high] = [0, history.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((history[middle] as Fact).main < main) low = middle + 1;
    else high = middle;
  }
  return low;
}

export function requestNumberOf(request: InternalRaftRequest): number | undefined {
  const { put, deleteRange, txn, compaction, leaseGrant, leaseRevoke } = request;
  const body = put ?? deleteRange ?? txn ?? compaction ?? leaseGrant ?? leaseRevoke ?? authChangeOf(request);
  const field = body?.$unknown?.find(({ no }) => no === requestNumberField);
  return field?.data.reduceRight((number, byte) => number * 128 + (byte & 127), 0);
}

/** The number in an encoded request of any type. */
export function readRequestNumber(request: Bytes): number | undefined {
  const reader = new Reader();
  reader.open(request, 0, request.length);
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag !== requestNumberField * 8) reader.skip(tag);
    else {
      reader.varint();
      return reader.lo;
    }
  }
  return undefined;
}
