/** A watch over a streaming request. It resumes after any error but a denial, and says if it may have missed changes. */

import { signal } from '@preact/signals';
import { rangeEndOfPrefix } from '../../src/base/keys/range-ends';
import { fetchJson, resultsIn, send } from '../api/api';
import { fromBase64, shownKey, toBase64 } from '../api/bytes';
import { errorMessage, isDenial } from '../api/errors';
import { pauseFor } from '../api/pause';
import { ChangeRates } from './change-rates';

export interface Change {
  readonly kind: 'PUT' | 'DEL';
  readonly key: string;
  readonly value: Uint8Array;
  readonly before: Uint8Array | undefined;
  readonly revision: number;
  /** When it arrived. Undefined if it was replayed, because it then happened at an unknown earlier time. */
  readonly seenMs: number | undefined;
  /** A unique sequence number. */
  readonly number: number;
}

interface KeyValue {
  readonly key: string;
  readonly value?: string;
  readonly mod_revision?: string;
}

interface WatchEvent {
  readonly type?: string;
  readonly kv: KeyValue;
  readonly prev_kv?: KeyValue;
}

interface Result {
  readonly header?: { readonly revision?: string; readonly cluster_id?: string };
  readonly created?: boolean;
  readonly events?: readonly WatchEvent[];
  readonly compact_revision?: string;
  readonly cancel_reason?: string;
}

const keptMax = 500;
const retryMs = 1000;
/** The minimum interval between renders. */
const drawMs = 250;

/** Newest first. */
export const changes = signal<readonly Change[]>([]);
/** The number of changes since the watch began. */
export const seen = signal(0);
export const rates = signal(new ChangeRates(0));

export type WatchState =
  | { readonly is: 'opening' | 'open' }
  | { readonly is: 'interrupted' | 'denied'; readonly reason: string }
  | { readonly is: 'compacted'; readonly oldest: number };
export const state = signal<WatchState>({ is: 'opening' });
/** Why the list is not continuous: the member could not send some changes, or the cluster has other data now. */
export const gap = signal<{ readonly oldest: number } | 'replaced' | undefined>(undefined);

/** Where a watch resumes. The cluster's ID is set once the cluster has confirmed that position. */
interface Position {
  revision: number;
  clusterId: string | undefined;
}

let pending: Change[] = [];

function add(found: readonly Change[]): void {
  if (pending.length === 0) setTimeout(draw, drawMs);
  // Avoid spreading: one deletion can produce a million events, which would overflow the stack.
  for (const change of found) {
    pending.push(change);
    if (change.seenMs !== undefined) rates.value.count(change.key, performance.now());
  }
}

function draw(): void {
  seen.value += pending.length;
  changes.value = [...pending.reverse(), ...changes.value].slice(0, keptMax);
  pending = [];
}

/**
 * Empties the list, for a watch of `prefix` from `revision`, or from now if that is 0. The returned function runs the
 * watch until its signal aborts, and goes on from there when it is called again. A watch whose page was left holds no
 * stream, because a browser has only six connections to the member.
 */
export function newWatch(prefix: Uint8Array, revision: number): (signal: AbortSignal) => void {
  const next: Position = { revision, clusterId: undefined };
  pending = [];
  changes.value = [];
  seen.value = 0;
  gap.value = undefined;
  return (signal) => void listen(prefix, next, signal);
}

async function listen(prefix: Uint8Array, next: Position, signal: AbortSignal): Promise<void> {
  state.value = { is: 'opening' };
  for (; !signal.aborted; await pauseFor(retryMs)) {
    const end = await follow(prefix, next, signal).catch((cause) => endedBy(errorMessage(cause)));
    if (signal.aborted) return;
    state.value = end;
    if (end.is === 'denied' || end.is === 'compacted') return;
  }
}

const endedBy = (reason: string): WatchState => ({ is: isDenial(reason) ? 'denied' : 'interrupted', reason });

/** Reads one stream to its end, and advances `next` past each change. */
async function follow(prefix: Uint8Array, next: Position, signal: AbortSignal): Promise<WatchState> {
  const key = toBase64(prefix.length === 0 ? new Uint8Array(1) : prefix);
  const range = { key, range_end: toBase64(rangeEndOfPrefix(prefix)) };
  if (next.clusterId !== undefined) {
    // A linearizable read, because a member that only lags has a lower revision too.
    const { header } = await fetchJson<Result>('v3/kv/range', { key, count_only: true }, signal);
    if (header?.cluster_id !== next.clusterId || Number(header.revision) + 1 < next.revision) {
      gap.value = 'replaced';
      Object.assign(next, { revision: 0, clusterId: undefined });
    }
  }
  // Progress keeps the position of a quiet watch ahead of the compactions.
  const request = { ...range, start_revision: String(next.revision), prev_kv: true, progress_notify: true };
  let openedAt = 0;
  for await (const result of resultsIn<Result>(await send('v3/watch', { create_request: request }, signal))) {
    signal.throwIfAborted();
    const { header, created, events = [], compact_revision: oldest } = result;
    if (oldest !== undefined && next.clusterId === undefined) return { is: 'compacted', oldest: Number(oldest) };
    if (oldest !== undefined) {
      gap.value = { oldest: Number(oldest) };
      next.revision = Number(oldest);
      return { is: 'opening' };
    }
    if (result.cancel_reason) return endedBy(result.cancel_reason);
    const found = events.map((event) => changeOf(event, openedAt));
    if (created) {
      openedAt = Number(header?.revision ?? 0);
      rates.value = new ChangeRates(performance.now());
      state.value = { is: 'open' };
      if (next.revision !== 0 && next.revision !== openedAt + 1) continue;
    }
    next.revision = Math.max(next.revision, (found.at(-1)?.revision ?? Number(header?.revision ?? 0)) + 1);
    next.clusterId = header?.cluster_id;
    if (found.length > 0) add(found);
  }
  return endedBy('');
}

let lastNumber = 0;

function changeOf({ type, kv, prev_kv: before }: WatchEvent, openedAt: number): Change {
  const revision = Number(kv.mod_revision ?? 0);
  return {
    kind: type === 'DELETE' ? 'DEL' : 'PUT',
    key: shownKey(fromBase64(kv.key)),
    value: fromBase64(kv.value ?? ''),
    before: before === undefined ? undefined : fromBase64(before.value ?? ''),
    revision,
    seenMs: revision > openedAt ? Date.now() : undefined,
    number: ++lastNumber,
  };
}
