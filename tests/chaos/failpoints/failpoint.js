// @ts-check
/**
 * Failpoints: named places in the server where a test can make it crash, wait or fail.
 *
 * A member has one thread, so a sleep usually stops all of it. Where the server already waits for something else, such
 * as the disk, `delay` holds back only that work. The HTTP server has its own thread, and answers during any sleep.
 */
import { once } from 'node:events';
import { writeSync } from 'node:fs';
import { MessageChannel, receiveMessageOnPort, Worker } from 'node:worker_threads';
import { splitHostPort } from '../../../dist/base/addresses/urls.js';
import { nextTerm, parseSettings, parseTerms, refusalOf } from './terms.js';

/** @type {Map<string, Failpoint>} */
const failpoints = new Map();
const sharedIntegers = (/** @type {number} */ count) => new Int32Array(new SharedArrayBuffer(4 * count));
/** The HTTP server sends `[name, terms]` for each change, and then counts it in `unread`. */
const changes = new MessageChannel();
const unread = sharedIntegers(1);
/** The number of HTTP requests whose response has not left yet. */
const responding = sharedIntegers(1);
const responseTimeoutMs = 1000;
const neverNotified = sharedIntegers(1);

export class Failpoint {
  /** @type {import('./terms.js').Term[]} */
  terms = [];
  /** How often a term has applied since the terms were set. */
  count = sharedIntegers(1);
  /** @type {(() => void)[] | undefined} The work that waits for the end of a sleep. */
  #delayed;

  /** @param {string} name */
  constructor(name) {
    this.name = name;
    failpoints.set(name, this);
  }

  /** Whether a sleep is set, and nothing has passed the failpoint since. */
  get awaitsFirstSleep() {
    readChanges();
    return this.terms[0]?.action === 'sleep' && Atomics.load(this.count, 0) === 0;
  }

  /** Passes the failpoint. A sleep blocks the thread. Returns the argument of `return`, if that is the action. */
  hit() {
    const term = this.evaluate();
    if (term?.action === 'sleep') Atomics.wait(neverNotified, 0, 0, term.sleepMs);
    return term?.action === 'return' ? term.value : undefined;
  }

  /** Like `hit`, but `return("text")` throws an error with that text. */
  hitOrThrow() {
    const message = this.hit();
    if (message !== undefined) throw new Error(message);
  }

  /**
   * Passes the failpoint and runs `work`, after the sleep if there is one. Work that arrives meanwhile follows in order.
   *
   * @param {() => void} work
   */
  delay(work) {
    if (this.#delayed !== undefined) return void this.#delayed.push(work);
    const term = this.evaluate();
    if (term?.action !== 'sleep') return work();
    this.#delayed = [work];
    setTimeout(() => this.release(), term.sleepMs);
  }

  /** Ends the sleep of `delay`. */
  release() {
    // What the work adds to the list must not overtake the rest of it.
    while (this.#delayed?.length) this.#delayed.shift()?.();
    this.#delayed = undefined;
  }

  /** Returns the term that applies now. Carries out `panic` and `print`, and leaves other actions to the caller. */
  evaluate() {
    readChanges();
    const term = this.terms.length === 0 ? undefined : nextTerm(this.terms);
    if (term === undefined) return undefined;
    Atomics.add(this.count, 0, 1);
    if (term.action === 'panic') panic(term.value || this.name);
    if (term.action === 'print') writeSync(1, `failpoint print: ${this.name}\n`);
    return term;
  }
}

function readChanges() {
  while (Atomics.load(unread, 0) > 0) {
    const [name, terms] = receiveMessageOnPort(changes.port1)?.message ?? [];
    Atomics.sub(unread, 0, 1);
    setTerms(name, terms);
  }
}

/**
 * @param {string} name
 * @param {string} terms Empty to switch the failpoint off.
 */
function setTerms(name, terms) {
  const failpoint = failpoints.get(name);
  if (failpoint !== undefined) failpoint.terms = parseTerms(terms) ?? [];
}

/**
 * Ends the process by SIGKILL, so that no handler can catch the panic or write anything after it.
 *
 * @param {string} text
 */
function panic(text) {
  // As in gofail, the request that has set the failpoint still gets its response.
  for (let count = Atomics.load(responding, 0); count > 0; count = Atomics.load(responding, 0))
    if (Atomics.wait(responding, 0, count, responseTimeoutMs) === 'timed-out') break;
  try {
    writeSync(2, `panic: failpoint panic: ${text}\n`);
  } finally {
    process.kill(process.pid, 'SIGKILL');
  }
}

/**
 * Sets the failpoints of `GOFAIL_FAILPOINTS`, and listens on `GOFAIL_HTTP`. Exits with 1 if either is wrong.
 *
 * @param {NodeJS.ProcessEnv} env
 */
export async function startFailpoints({ GOFAIL_FAILPOINTS = '', GOFAIL_HTTP = '' }) {
  /** @type {(variable: string) => (cause: Error) => never} */
  const exit = (variable) => (cause) => {
    writeSync(2, `${variable}: ${cause.message}\n`);
    process.exit(1);
  };
  const settings = await setAll(GOFAIL_FAILPOINTS).catch(exit('GOFAIL_FAILPOINTS'));
  if (GOFAIL_HTTP !== '') await listen(GOFAIL_HTTP, settings).catch(exit('GOFAIL_HTTP'));
}

/** @param {string} text */
async function setAll(text) {
  const settings = parseSettings(text);
  for (const [name, terms] of settings) {
    const refusal = refusalOf([...failpoints.keys()], name, terms);
    if (refusal !== undefined) throw new Error(`failed to enable "${name}=${terms}" (${refusal})`);
    setTerms(name, terms);
  }
  return settings;
}

/**
 * @param {string} address
 * @param {[name: string, terms: string][]} settings
 */
async function listen(address, settings) {
  const { host = '', port = '' } = splitHostPort(address) ?? {};
  if (!/^\d+$/.test(port)) throw new Error(`${address} does not have the form host:port`);
  const counts = new Map([...failpoints].map(([name, { count }]) => [name, count]));
  /** @type {import('./http-server.js').Shared} */
  const workerData = { host, port: Number(port), settings, counts, changes: changes.port2, unread, responding };
  const worker = new Worker(new URL('./http-server.js', import.meta.url), {
    workerData,
    transferList: [changes.port2],
  });
  await once(worker, 'message');
  worker.unref();
}
