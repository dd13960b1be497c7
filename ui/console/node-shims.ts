/** Browser replacements for the Node APIs that the `quoratectl` commands use. It must be imported before them. */
import { bytesOf, toBase64 } from '../api/bytes';

const missing = (text: string) => Object.assign(new Error(text), { code: 'ENOTSUP' });

/** The subset of Node's `Buffer` that the commands use. */
const Buffer = {
  alloc: (length: number) => new Uint8Array(length),
  from: (content: string | ArrayBuffer, offset = 0, length = 0) =>
    typeof content === 'string'
      ? bytesOf(content)
      : { toString: () => toBase64(new Uint8Array(content, offset, length)) },
  concat(parts: readonly Uint8Array[]) {
    const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
    let at = 0;
    for (const part of parts) {
      whole.set(part, at);
      at += part.length;
    }
    return whole;
  },
};

Object.assign(globalThis, { Buffer, process: { env: {}, stdin: {} } });

// `vite.config.js` aliases Node's modules to this file.
export function readFileSync(): never {
  throw missing('files are not available in the browser');
}
/** The abort signal of the running command, which acts like `Ctrl C` in a terminal. */
export const running = { stopped: new AbortController().signal };
/** Shim for `node:timers/promises`. */
export const setTimeout = (ms: number): Promise<void> =>
  new Promise((resolve, reject) => {
    globalThis.setTimeout(resolve, ms);
    running.stopped.addEventListener('abort', reject);
  });
/** Shim for `node:perf_hooks`. */
export const { performance } = globalThis;
/** Shim for `node:events`. The console's commands never wait for events. */
export class EventEmitter {
  on(): void {}
  setMaxListeners(): this {
    return this;
  }
}
export const once = readFileSync;
export const setMaxListeners = (): void => {};
/** Shim for `node:util`. The client uses it to print invalid options. */
export const inspect = (value: unknown): string => (typeof value === 'string' ? `'${value}'` : String(value));
/** Only the client's codecs compare values, and the console's commands use none. */
export const isDeepStrictEqual = readFileSync;
/** Shim for `node:diagnostics_channel`, which has no subscribers in the browser. */
export function tracingChannel() {
  const unheard = { hasSubscribers: false };
  return { start: unheard, end: unheard, asyncStart: unheard, asyncEnd: unheard, error: unheard };
}
/** Shim for `node:crypto`. The console's commands use no indexes, no `update` and no `ttlSeconds`, which need it. */
export const createHash = readFileSync;
export const randomInt = readFileSync;
