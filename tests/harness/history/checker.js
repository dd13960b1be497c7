// @ts-check
/**
 * Checks that every response in a history was correct, without a search.
 *
 * The revision orders all changes, and a watch of everything returns them in that order. The checker replays these
 * events on a model. Each response names a revision, so it can be compared with what the model answers there. The
 * history is linearizable if, in addition, no call is placed before a revision that was known when it began.
 */
import { isDeepStrictEqual } from 'node:util';
import { isInRange, sameEvent, sameKeyValue, show, valuesOf, withoutKeysOnlyLeases } from './messages.js';
import { Model } from './model.js';

/** @import { Call, History } from './history.js' */
/** @import { Event, KeyValue, Response } from './messages.js' */

/**
 * @typedef {object} Watch What a watcher asked for and received. By default, it asked for all that is checked.
 * @property {string} name
 * @property {readonly Event[]} events
 * @property {import('./messages.js').KeyRange} [range]
 * @property {number} [from] The first revision.
 * @property {number} [till] The last revision that it must have received.
 * @property {{ from: number, to: number }[]} [gaps] Revisions that were compacted before it got them, without `to`.
 * @property {boolean} [prevKv]
 * @property {boolean} [noPut]
 * @property {boolean} [noDelete]
 */

export class Checker {
  /** @type {string[]} */
  problems = [];
  /** @type {Map<Call, number>} The revision of each write that is known to be applied. */
  applied = new Map();
  /** The causes of revisions that no response mentions. */
  counts = { unanswered: 0, expired: 0, revoked: 0 };
  /** @type {Event[]} With their true previous values. */
  #events = [];
  #history;
  #model;
  #knownAt;
  /** @type {Map<string | undefined, Call>} */
  #writers = new Map();
  #unknown;

  /**
   * Checks the calls. `problems` holds the result, and grows with `watch` and `state`.
   *
   * @param {History} history
   * @param {readonly Event[]} events All changes after the model's revision, in order.
   * @param {{ model?: Model, final?: number, isShared?: boolean }} [options] The model is advanced to `final`, by
   *   default the last event's revision. `isShared` if others write keys that are not recorded, so revisions are missing.
   */
  constructor(history, events, { model = new Model(), final, isShared = false } = {}) {
    this.#history = history;
    this.#model = model;
    this.final = final ?? events.at(-1)?.kv.modRevision ?? model.revision;
    const calls = [...history.writes.values(), ...history.reads];
    this.#knownAt = knowledgeOf(calls, history.seenMs, model.revision);
    this.#unknown = calls.filter(({ outcome }) => outcome === 'unknown');
    for (const call of calls) for (const value of valuesOf(call.request)) this.#writers.set(value, call);
    this.#replay(this.#byRevision(events), this.#place(calls), isShared);
    for (const problem of history.problems) this.problems.push(problem);
  }

  /** @param {readonly Event[]} events */
  #byRevision(events) {
    let last = this.#model.revision + 1;
    for (const { kv } of events) {
      if (kv.modRevision < last) this.problems.push(`revision ${kv.modRevision} comes after ${last}`);
      last = kv.modRevision;
    }
    return eventsByRevision(events);
  }

  /**
   * Sorts the answered calls by the state that they must have seen. A change sees the revision before its own.
   *
   * @param {readonly Call[]} calls
   */
  #place(calls) {
    /** @type {Map<number, Call[]>} */
    const places = new Map();
    for (const call of calls) {
      if (call.response === undefined) continue;
      const { revision } = call.response.header;
      const { serializable, revision: past } = call.request.requestRange ?? {};
      const seen = isChange(call) ? revision - 1 : revision;
      if (!serializable) this.#checkRealTime(call, seen);
      if (past !== undefined && past > revision) this.#report(call, `was answered at the earlier revision ${revision}`);
      append(places, past ?? seen, call);
    }
    return places;
  }

  /**
   * @param {Call} call
   * @param {number} seen
   */
  #checkRealTime(call, seen) {
    const known = this.#knownAt(call.beganMs);
    if (seen < known) this.#report(call, `saw revision ${seen}, though ${known} was known before it began`);
  }

  /**
   * @param {Map<number, Event[]>} revisions
   * @param {Map<number, Call[]>} places
   * @param {boolean} isShared
   */
  #replay(revisions, places, isShared) {
    const model = this.#model;
    for (;;) {
      const calls = places.get(model.revision) ?? [];
      places.delete(model.revision);
      const next = model.revision + 1;
      const events = (next <= this.final && revisions.get(next)) || [];
      for (const call of calls) this.#checkResponse(call, events);
      const [change, other] = calls.filter(isChange);
      if (change && other) this.#report(other, `has the same revision ${next} as call ${change.id}`);
      if (next > this.final) break;
      if (change !== undefined) this.applied.set(change, next);
      else if (events.length > 0) this.#explain(events);
      if (events.length === 0 && !isShared) this.problems.push(`no watcher has seen revision ${next}`);
      this.#events.push(...model.advance(events));
    }
    for (const call of [...places.values()].flat()) {
      const { revision } = call.response?.header ?? {};
      this.#report(call, `was answered at revision ${revision}, which is lost: the history ends at ${this.final}`);
    }
  }

  /**
   * @param {Call} call
   * @param {readonly Event[]} next The events of the next revision.
   */
  #checkResponse(call, next) {
    const { revision } = this.#model;
    const { response, events } = this.#model.predict(call.request);
    // The header of a read of the past has the current revision.
    const expected = call.request.requestRange ? { ...response, header: call.response?.header } : response;
    if (!isDeepStrictEqual(withoutKeysOnlyLeases(call.request, call.response), expected))
      this.#report(call, `got ${show(call.response)} at revision ${revision}, not ${show(expected)}`);
    if (!isChange(call) || sameEvents(events, next)) return;
    this.#report(call, `was acknowledged at ${revision + 1}, but is lost: watchers saw ${show(next)}`);
  }

  /**
   * Finds the cause of a revision that no response mentions: a write whose response was lost, or the end of a lease.
   *
   * @param {readonly Event[]} events
   */
  #explain(events) {
    const { revision } = this.#model;
    const causes = (/** @type {Call} */ call) =>
      call.outcome === 'unknown' &&
      !this.applied.has(call) &&
      sameEvents(this.#model.predict(call.request).events, events);
    const writers = events.flatMap(({ kv }) => this.#writers.get(kv.value) ?? []);
    const writer = writers.find(causes);
    if (writer !== undefined) {
      this.applied.set(writer, revision + 1);
      this.#checkRealTime(writer, revision);
    }
    // Without a value of its own, as in a deletion, several calls may fit. None of them counts as applied.
    if (writer ?? this.#unknown.some((call) => this.#knownAt(call.beganMs) <= revision && causes(call))) {
      this.counts.unanswered++;
    } else if (!this.#endsLease(events)) {
      const what = `revision ${revision + 1}, ${show(events)}`;
      const [suspect] = writers;
      if (suspect === undefined) this.problems.push(`nobody asked for ${what}`);
      else if (this.applied.has(suspect)) this.#report(suspect, `was applied again in ${what}`);
      else this.#report(suspect, `is ${suspect.outcome} (${suspect.reason ?? 'no error'}), which does not fit ${what}`);
    }
  }

  /**
   * When a lease ends, exactly its keys are deleted, in order.
   *
   * @param {readonly Event[]} events
   */
  #endsLease(events) {
    const revision = this.#model.revision + 1;
    const id = this.#model.scan({ key: events[0]?.kv.key ?? '' })[0]?.lease;
    if (id === undefined) return false;
    const attached = this.#model.scan().filter(({ lease }) => lease === id);
    const deletions = attached.map(({ key }) => ({ type: 1, kv: { key, modRevision: revision } }));
    if (!sameEvents(deletions, events)) return false;
    const lease = this.#history.leases.get(id);
    const seenMs = this.#history.seenMs.get(revision) ?? 0;
    if (lease === undefined) this.problems.push(`revision ${revision} ends lease ${id}, which nobody was granted`);
    else if (seenMs >= (lease.revokedFromMs ?? Number.POSITIVE_INFINITY)) this.counts.revoked++;
    else if (seenMs >= lease.aliveUntilMs) this.counts.expired++;
    else this.problems.push(`lease ${id} ended at ${revision}, ${Math.round(lease.aliveUntilMs - seenMs)} ms early`);
    return true;
  }

  /**
   * Checks that a watcher received each event that it asked for once and in order, with the previous value if and only
   * if it asked for that.
   *
   * @param {Watch} watch
   * @param {number} [compacted] The newest compaction, which may have removed previous values.
   */
  watch(watch, compacted = 0) {
    const { name, events, till = this.final } = watch;
    const wanted = this.#events.filter((event) => event.kv.modRevision <= till && wants(watch, event));
    const received = events.slice(0, events.findLastIndex(({ kv }) => kv.modRevision <= till) + 1);
    for (let i = 0; i < Math.max(wanted.length, received.length); i++) {
      const [got, expected] = [received[i], wanted[i]];
      if (!got || !sameEvent(got, expected))
        return void this.problems.push(`${name} got ${show(got)}, not ${show(expected)}`);
      const previous = watch.prevKv ? expected?.prevKv : undefined;
      if (sameKeyValue(got.prevKv, previous) || (!got.prevKv && got.kv.modRevision <= compacted)) continue;
      this.problems.push(`${name} got ${show(got)}, but the previous value must be ${show(previous)}`);
    }
  }

  /**
   * Compares a member's keys at the final revision.
   *
   * @param {string} name
   * @param {readonly KeyValue[]} kvs
   */
  state(name, kvs) {
    const [held, expected] = [byKey(kvs), byKey(this.#model.scan())];
    for (const key of new Set([...held.keys(), ...expected.keys()])) {
      if (sameKeyValue(held.get(key), expected.get(key))) continue;
      this.problems.push(`${name} holds ${key} as ${show(held.get(key))}, not ${show(expected.get(key))}`);
    }
  }

  /**
   * @param {Call} call
   * @param {string} problem
   */
  #report({ id, via, request }, problem) {
    this.problems.push(`call ${id} through ${via}, ${show(request)}, ${problem}`);
  }
}

/**
 * Joins the events of watchers of all keys, of which none may have seen every revision.
 *
 * @param {readonly Watch[]} watches
 */
export function mergeEvents(watches) {
  const revisions = new Map(watches.flatMap(({ events }) => [...eventsByRevision(events)]));
  return [...revisions].sort(([a], [b]) => a - b).flatMap(([, events]) => events);
}

/** @param {readonly Event[]} events */
function eventsByRevision(events) {
  /** @type {Map<number, Event[]>} */
  const revisions = new Map();
  for (const event of events) append(revisions, event.kv.modRevision, event);
  return revisions;
}

/**
 * Returns a function that tells the highest revision that any client had received before a time.
 *
 * @param {readonly Call[]} calls
 * @param {ReadonlyMap<number, number>} seenMs
 * @param {number} base
 */
function knowledgeOf(calls, seenMs, base) {
  const marks = [
    ...calls.flatMap(({ endedMs, response }) => (response ? { ms: endedMs, revision: response.header.revision } : [])),
    ...[...seenMs].map(([revision, ms]) => ({ ms, revision })),
  ].sort((a, b) => a.ms - b.ms);
  for (const [i, mark] of marks.entries()) mark.revision = Math.max(mark.revision, marks[i - 1]?.revision ?? base);
  return (/** @type {number} */ ms) => {
    let [low, high] = [0, marks.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((marks[middle]?.ms ?? ms) < ms) low = middle + 1;
      else high = middle;
    }
    return marks[low - 1]?.revision ?? base;
  };
}

/**
 * Whether the response says that the call made a revision.
 *
 * @param {Call} call
 */
const isChange = ({ request, response }) => request.requestPut !== undefined || hasChanged(response);

/**
 * @param {Partial<Response> | undefined} response
 * @returns {boolean}
 */
function hasChanged({ deleted, responses = [] } = {}) {
  const inner = (/** @type {Partial<Response>} */ each) =>
    each.responsePut !== undefined || hasChanged(each.responseDeleteRange ?? each.responseTxn);
  return deleted !== undefined || responses.some(inner);
}

/**
 * @param {Watch} watch
 * @param {Event} event
 */
function wants({ range, from = 0, gaps = [], noPut, noDelete }, { type, kv: { key, modRevision } }) {
  if (type === 1 ? noDelete : noPut) return false;
  if (modRevision < from || gaps.some((gap) => modRevision >= gap.from && modRevision < gap.to)) return false;
  return range === undefined || isInRange(key, range);
}

/**
 * @param {readonly Event[]} a
 * @param {readonly Event[]} b
 */
const sameEvents = (a, b) => a.length === b.length && a.every((event, i) => sameEvent(event, b[i]));

/** @param {readonly KeyValue[]} kvs */
const byKey = (kvs) => new Map(kvs.map((kv) => [kv.key, kv]));

/**
 * @template T
 * @param {Map<number, T[]>} lists
 * @param {number} key
 * @param {T} item
 */
function append(lists, key, item) {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [item]);
  else list.push(item);
}
