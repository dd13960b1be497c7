// @ts-check
/** Runs one fuzz target: first its valid inputs and those that once failed, then mutations of the valid ones. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { getHeapStatistics } from 'node:v8';
import { concatBytes, plainBytes, utf8 } from '../../../dist/base/bytes.js';
import { Random } from '../../../dist/base/random.js';
import { binaryTokens, mutate, textTokens } from './mutate.js';

/** @import { Bytes } from '../../../dist/base/bytes.js' */

/**
 * @typedef {object} Target
 * @property {(random: Random) => Bytes | string | Promise<Bytes>} valid Makes an input that the parser must accept.
 * @property {(input: Bytes) => boolean | Promise<boolean>} parse Returns whether the parser has accepted the input, and
 *   throws if it has broken a rule. It depends on nothing but the input, and does not change it.
 * @property {(error: any) => boolean} [refusal] Recognizes the errors by which the parser refuses an input.
 * @property {readonly string[]} [words] Makes the format a text, and lists what has a meaning in it.
 * @property {(input: Bytes) => void} [repair] Corrects the checksums of a mutated input.
 * @property {boolean} [inPlace] The format has fixed offsets, so mutations move no bytes.
 * @property {number} [bytesMax] Longer inputs are cut off.
 * @property {number} [corpusSize]
 * @property {readonly string[]} [found] Inputs that once failed, and are too repetitive for a file in `found/`.
 */

/** @typedef {{ input: Bytes, error: string }} Finding */
/** @typedef {{ inputs: number, accepted: number, slowestMs: number, finding?: Finding }} Outcome */

/** No input is longer than a megabyte, so no parser has a reason to allocate this much for it. */
const allocationBytesMax = 64 << 20;
/** Only quadratic work takes this long. It is processor time, which a busy machine hardly changes. */
const processorMsMax = 2000;
/** Memory and time are measured for this many inputs together. If they need much, they are run again one by one. */
const batchSize = 16;
/** Accepted mutations are mutated further. They replace each other, and never the valid inputs. */
const descendantsMax = 64;
const descendantBytesMax = 2000;
const shrinkRunsMax = 2000;

const externalBytes = () => getHeapStatistics().external_memory;

function processorMs() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/**
 * @param {string} name
 * @param {Target} target
 * @param {{ seed: number, inputs: number, isTimed?: boolean | undefined, onInput?: (input: Bytes) => void }} options
 * @returns {Promise<Outcome>}
 */
export async function fuzz(name, target, { seed, inputs, isTimed = true, onInput = () => {} }) {
  const msMax = isTimed ? processorMsMax : Number.POSITIVE_INFINITY;
  const random = new Random(seed);
  const outcome = { inputs: 0, accepted: 0, slowestMs: 0 };
  const { corpusSize = 48, words, inPlace = false, bytesMax = Number.POSITIVE_INFINITY } = target;
  const corpus = [];
  for (let i = 0; i < corpusSize; i++) {
    const made = await target.valid(random);
    corpus.push(typeof made === 'string' ? utf8(made) : made);
  }
  for (const input of [...corpus, ...foundInputs(name), ...(target.found ?? []).map(utf8)]) {
    onInput(input);
    const verdict = await measuredVerdict(target, input, msMax);
    if (verdict === false && corpus.includes(input))
      return { ...outcome, finding: { input, error: 'a valid input is refused' } };
    if (typeof verdict !== 'boolean') return { ...outcome, finding: { input, error: describe(verdict) } };
  }

  const material = {
    corpus,
    inPlace,
    tokens: words === undefined ? binaryTokens : [...textTokens, ...words.map(utf8)],
  };
  /** @type {Bytes[]} */
  const descendants = [];
  while (outcome.inputs < inputs) {
    const batch = [];
    const [beganMs, bytesBefore] = [processorMs(), externalBytes()];
    for (; batch.length < batchSize && outcome.inputs < inputs; outcome.inputs++) {
      const parent = random.pick(descendants.length > 0 && random.oneIn(3) ? descendants : corpus);
      const mutated = mutate(random, parent, material);
      const input = mutated.length > bytesMax ? mutated.slice(0, bytesMax) : mutated;
      if (!random.oneIn(10)) target.repair?.(input);
      batch.push(input);
      onInput(input);
      const pending = verdictOf(target, input);
      const verdict = pending instanceof Promise ? await pending : pending;
      if (verdict instanceof Error) return { ...outcome, finding: await shrink(target, input, verdict, onInput) };
      if (!verdict) continue;
      if (input.length < descendantBytesMax || inPlace)
        descendants[Math.min(descendants.length, outcome.accepted % descendantsMax)] = input;
      outcome.accepted++;
    }
    const tookMs = processorMs() - beganMs;
    outcome.slowestMs = Math.max(outcome.slowestMs, tookMs);
    if (tookMs < msMax && externalBytes() - bytesBefore < allocationBytesMax / 2) continue;
    for (const input of batch) {
      const verdict = await measuredVerdict(target, input, msMax);
      if (verdict instanceof Error) return { ...outcome, finding: { input, error: describe(verdict) } };
    }
  }
  return outcome;
}

/** @param {string} name */
function foundInputs(name) {
  const folder = new URL(`./found/${name}/`, import.meta.url);
  return existsSync(folder) ? readdirSync(folder).map((file) => plainBytes(readFileSync(new URL(file, folder)))) : [];
}

/** @type {(target: Target, input: Bytes) => boolean | Error | Promise<boolean | Error>} */
function verdictOf(target, input) {
  const judge = (/** @type {unknown} */ cause) =>
    target.refusal?.(cause) ? false : cause instanceof Error ? cause : new Error(`thrown: ${cause}`);
  try {
    const accepted = target.parse(input);
    return accepted instanceof Promise ? accepted.catch(judge) : accepted;
  } catch (cause) {
    return judge(cause);
  }
}

/** @type {(target: Target, input: Bytes, msMax: number) => Promise<boolean | Error>} */
async function measuredVerdict(target, input, msMax) {
  // Garbage that is collected during the run would hide what the run allocates.
  if (externalBytes() > 2 * allocationBytesMax) for (let i = 0; i < 2; i++) globalThis.gc?.();
  const [beganMs, before] = [processorMs(), externalBytes()];
  const verdict = await verdictOf(target, input);
  const bytes = externalBytes() - before;
  if (processorMs() - beganMs > msMax) return new Error(`more than ${msMax} ms were spent`);
  return bytes > allocationBytesMax ? new Error(`${bytes >>> 20} MiB were allocated`) : verdict;
}

/**
 * Removes pieces of a failing input for as long as it fails in the same way.
 *
 * @type {(target: Target, input: Bytes, error: Error, onInput: (input: Bytes) => void) => Promise<Finding>}
 */
async function shrink(target, input, error, onInput) {
  const kindOf = (/** @type {Error} */ { name, message }) => name + message.replace(/[\d\n].*/s, '');
  let smallest = input;
  let runs = target.inPlace ? shrinkRunsMax : 0;
  for (let length = input.length >> 1; length > 0; length >>= 1) {
    for (let at = 0; at < smallest.length && runs++ < shrinkRunsMax;) {
      const shorter = concatBytes([smallest.subarray(0, at), smallest.subarray(at + length)]);
      target.repair?.(shorter);
      onInput(shorter);
      const verdict = await verdictOf(target, shorter);
      if (verdict instanceof Error && kindOf(verdict) === kindOf(error)) smallest = shorter;
      else at += length;
    }
  }
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 6;
  const again = await verdictOf(target, smallest);
  Error.stackTraceLimit = stackTraceLimit;
  return { input: smallest, error: describe(again instanceof Error ? again : error) };
}

const describe = (/** @type {Error} */ error) => error.stack ?? error.message;
