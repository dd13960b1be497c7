/** A watch over a streaming request. It resumes from its last revision if the connection is lost. */

import { signal } from '@preact/signals';
import { rangeEndOfPrefix } from '../../src/base/keys/range-ends';
import { resultsIn, send } from '../api/api';
import { fromBase64, shownKey, toBase64 } from '../api/bytes';
import { ApiError } from '../api/errors';

export interface Change {
  readonly kind: 'PUT' | 'DEL';
  readonly key: string;
  readonly value: Uint8Array;
  readonly before: Uint8Array | undefined;
  readonly revision: number;
  readonly seenMs: number;
  /** A unique sequence number. */
  readonly number: number;
}

interface KeyValue {
  readonly key: string;
  readonly value?: string;
  readonly mod_revision?: string;
}

interface Result {
  readonly header?: { readonly revision?: string };
  readonly events?: readonly { readonly type?: string; readonly kv: KeyValue; readonly prev_kv?: KeyValue }[];
  readonly compact_revision?: string;
  readonly cancel_reason?: string;
}

const keptMax = 500;
const retryMs = 1000;
/** The minimum interval between renders. */
const drawMs = 250;

/** Newest first. */
export const changes = signal<readonly Change[]>([]);
export const refusal = signal('');
/** The number of changes since the page was opened. */
export const seen = signal(0);

let pending: Change[] = [];

function add(found: readonly Change[]): void {
  if (pending.length === 0) setTimeout(draw, drawMs);
  // Avoid spreading: one deletion can produce a million events, which would overflow the stack.
  for (const change of found) pending.push(change);
}

function draw(): void {
  seen.value += pending.length;
  changes.value = [...pending.reverse(), ...changes.value].slice(0, keptMax);
  pending = [];
}

/** Watches `prefix` from `revision`, or from now if that is 0. Returns a function that cancels the watch. */
export function watch(prefix: Uint8Array, revision: number): () => void {
  const abort = new AbortController();
  pending = [];
  changes.value = [];
  refusal.value = '';
  void listen(prefix, revision, abort.signal);
  return () => abort.abort();
}

async function listen(prefix: Uint8Array, first: number, signal: AbortSignal): Promise<void> {
  let revision = first;
  while (!signal.aborted) {
    try {
      const request = {
        key: toBase64(prefix.length === 0 ? new Uint8Array(1) : prefix),
        range_end: toBase64(rangeEndOfPrefix(prefix)),
        start_revision: String(revision),
        prev_kv: true,
      };
      const response = await send('v3/watch', { create_request: request }, signal);
      for await (const result of resultsIn<Result>(response)) {
        if (result.compact_revision !== undefined) throw new ApiError(`compacted ${result.compact_revision}`);
        if (result.cancel_reason) throw new ApiError(result.cancel_reason);
        const found = (result.events ?? []).map(changeOf);
        revision ||= Number(result.header?.revision ?? -1) + 1;
        revision = Math.max(revision, (found.at(-1)?.revision ?? -1) + 1);
        if (found.length > 0) add(found);
      }
    } catch (cause) {
      if (cause instanceof ApiError) {
        refusal.value = cause.message;
        return;
      }
    }
    await new Promise((resolve) => setTimeout(resolve, retryMs));
  }
}

let lastNumber = 0;

function changeOf({ type, kv, prev_kv: before }: { type?: string; kv: KeyValue; prev_kv?: KeyValue }): Change {
  return {
    kind: type === 'DELETE' ? 'DEL' : 'PUT',
    key: shownKey(fromBase64(kv.key)),
    value: fromBase64(kv.value ?? ''),
    before: before === undefined ? undefined : fromBase64(before.value ?? ''),
    revision: Number(kv.mod_revision ?? 0),
    seenMs: Date.now(),
    number: ++lastNumber,
  };
}
