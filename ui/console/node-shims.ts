/** Browser replacements for the Node APIs that the `quoratectl` commands use. It must be imported before them. */
import { bytesOf, toBase64 } from '../api/bytes';

const missing = (text: string) => Object.assign(new Error(text), { code: 'ENOTSUP' });

/** The few things for which the commands use Node's `Buffer`. */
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

Object.assign(globalThis, {
  Buffer,
  process: {
    env: {},
    stdin: {
      [Symbol.asyncIterator]() {
        throw missing('standard input is not available in the browser: pass the value as an argument');
      },
    },
  },
});

// `vite.config.js` puts this file in the place of Node's modules.
export function readFileSync(): never {
  throw missing('files are not available in the browser');
}
/** What `Ctrl C` is in a terminal. One command runs at a time. */
export const running = { stopped: new AbortController().signal };
/** Of `node:timers/promises`. */
export const setTimeout = (ms: number): Promise<void> =>
  new Promise((resolve, reject) => {
    globalThis.setTimeout(resolve, ms);
    running.stopped.addEventListener('abort', reject);
  });
/** Of `node:perf_hooks`. */
export const { performance } = globalThis;
/** Of `node:events`. The commands offered here wait for nothing. */
export class EventEmitter {
  on(): void {}
  setMaxListeners(): this {
    return this;
  }
}
export const once = readFileSync;
export const setMaxListeners = (): void => {};
/** Of `node:util`. The client shows an invalid option with it. */
export const inspect = (value: unknown): string => (typeof value === 'string' ? `'${value}'` : String(value));
/** Of `node:diagnostics_channel`. Nobody subscribes here. */
export function tracingChannel() {
  const unheard = { hasSubscribers: false };
  return { start: unheard, end: unheard, asyncStart: unheard, asyncEnd: unheard, error: unheard };
}
