/**
 * Browser replacements for the Node APIs that the `quoratectl` commands import. It must be imported before them.
 * `vite.config.js` aliases Node's modules to this file. Each export does what its callers need, or throws.
 */
/// <reference lib="esnext.collection" />
import { Buffer } from './buffer';
import { running } from './interruption';
import { unavailable } from './rejections';

// No variables are set, and no stream is a terminal.
Object.assign(globalThis, { Buffer, process: { env: {}, stdin: {}, stdout: {} } });

// Browsers have had it only since 2026.
Map.prototype.getOrInsert ??= function <Key, Value>(this: Map<Key, Value>, key: Key, value: Value) {
  if (!this.has(key)) this.set(key, value);
  return this.get(key);
};

// node:fs
/** The command line is read only to recover arguments that were not UTF-8, and nobody can type those here. */
export const readFileSync = (path: string): string => (path === '/proc/self/cmdline' ? '' : unavailable('files')());

// node:timers/promises
export function setTimeout<T>(ms: number, value?: T, options: { signal?: AbortSignal } = {}): Promise<T | undefined> {
  const signal = AbortSignal.any([running.stopped, ...(options.signal ? [options.signal] : [])]);
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    globalThis.setTimeout(resolve, ms, value);
    signal.addEventListener('abort', () => reject(signal.reason));
  });
}

// node:perf_hooks
export const { performance } = globalThis;

// node:events
/** The client's `Monitor` extends it. Its other methods are missing, so a call of one throws. */
export class EventEmitter {
  readonly #listeners = new Map<string, ((...values: unknown[]) => void)[]>();

  on(name: string, listener: (...values: unknown[]) => void): this {
    this.#listeners.getOrInsert(name, []).push(listener);
    return this;
  }

  emit(name: string, ...values: unknown[]): boolean {
    for (const listener of this.#listeners.get(name) ?? []) listener(...values);
    return this.#listeners.has(name);
  }

  setMaxListeners(): this {
    return this;
  }
}
/** A browser has no limit of listeners to raise. */
export const setMaxListeners = (): void => {};

// node:tty
export const isatty = (): boolean => false;

// node:util
/** The client quotes invalid names and options with it. */
export const inspect = (value: unknown): string =>
  typeof value === 'string' ? `'${value}'` : value === Object(value) ? unavailable('inspect')() : String(value);
export const isDeepStrictEqual = unavailable('isDeepStrictEqual');
export const styleText = unavailable('styleText');

// node:diagnostics_channel
export function tracingChannel() {
  const unheard = { hasSubscribers: false };
  return { start: unheard, end: unheard, asyncStart: unheard, asyncEnd: unheard, error: unheard };
}

// node:crypto
/** The browser's own `randomUUID` is missing on pages without TLS. */
export function randomUUID(): string {
  const digits = Buffer.from(crypto.getRandomValues(new Uint8Array(15))).toString('hex');
  return digits.replace(/(.{8})(.{4})(.{3})(.{3})/, '$1-$2-4$3-8$4-');
}
export const createHash = unavailable('createHash');
export const randomInt = unavailable('randomInt');

// node:os
export const hostname = unavailable('hostname');

// The client's own connections, which `quorate/client` exports.
export const connect = unavailable('sockets');
