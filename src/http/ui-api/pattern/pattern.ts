/**
 * Matches a pattern against keys in linear time. JavaScript's own regular expressions can take hours for `(a+)+b`.
 *
 * This is a lazy DFA. Each state is a set of program steps, built when a key first reaches it, so later keys only
 * follow cached transitions. Some patterns keep producing new states, at up to 0.1 ms each. A search therefore has a
 * `StepBudget`, and can pause in the middle of a key.
 */
import { type Bytes, equalBytes } from '../../../base/bytes.js';
import { matchStep, type Program, programOf, type Step } from './program.js';
import { invalidByteOffset, runeLength, symbolCount } from './runes.js';
import { literal, parsePattern } from './syntax.js';

interface State {
  readonly steps: readonly number[];
  readonly next: (State | undefined)[];
  readonly isMatch: boolean;
  /** Whether the pattern matches if the key ends here. */
  readonly isMatchAtEnd: boolean;
}

/** The size limit of the state cache. Beyond it, states are discarded and rebuilt as needed. */
const statesMax = 500;

/** The number of bytes scanned through cached states that count as one step of the budget. */
const bytesPerStep = 64;

/** The number of program steps that a search may run before it pauses. 1,000 steps take up to 0.4 ms. */
export interface StepBudget {
  left: number;
}

/** A partly scanned key. The scan resumes at byte `at`. */
interface ResumePoint {
  readonly key: Bytes;
  readonly at: number;
  /** The end offset of the last multi-byte character. */
  readonly runeEnd: number;
  readonly state: State;
}

export type CompileResult =
  | { readonly ok: true; readonly pattern: Pattern }
  | { readonly ok: false; readonly error: string };

/** Compiles a regular expression, or returns the error. */
export function compilePattern(text: string): CompileResult {
  const read = parsePattern(text);
  if (!read.ok) return read;
  const program = programOf(read.node);
  return program === undefined ? tooLong : { ok: true, pattern: new Pattern(program) };
}

/** Compiles a pattern that matches these bytes literally. */
export function literalPattern(text: Bytes): CompileResult {
  const program = programOf(literal(text));
  return program === undefined ? tooLong : { ok: true, pattern: new Pattern(program) };
}

const tooLong = { ok: false, error: 'it is too long' } as const;

class Pattern {
  readonly #program: Program;
  readonly #states = new Map<string, State>();
  #start: State;
  /** Where the last search paused. */
  #paused: ResumePoint | undefined;

  constructor(program: Program) {
    this.#program = program;
    this.#start = this.#startState();
  }

  /**
   * Whether the pattern matches `key`. Returns undefined if the budget runs out; another call with the same key then
   * resumes.
   */
  matches(key: Bytes, budget: StepBudget): boolean | undefined {
    const paused = this.#paused;
    this.#paused = undefined;
    const isResuming = paused !== undefined && equalBytes(paused.key, key);
    let state = isResuming ? paused.state : this.#start;
    let runeEnd = isResuming ? paused.runeEnd : 0;
    for (let at = isResuming ? paused.at : 0; at < key.length && !state.isMatch; at++) {
      const byte = key[at] as number;
      if (byte >= 0x80 && at >= runeEnd) runeEnd = at + runeLength(key, at);
      const symbol = byte >= 0x80 && at >= runeEnd ? byte + invalidByteOffset : byte;
      const next = state.next[symbol];
      if (next === undefined || at % bytesPerStep === bytesPerStep - 1) {
        if (budget.left <= 0) {
          this.#paused = { key: isResuming ? paused.key : key.slice(), at, runeEnd, state };
          return undefined;
        }
        budget.left -= next === undefined ? this.#program.steps.length : 1;
      }
      state = next ?? this.#transition(state, symbol);
    }
    return state.isMatch || state.isMatchAtEnd;
  }

  #transition(state: State, symbol: number): State {
    if (this.#states.size >= statesMax) {
      this.#states.clear();
      this.#start = this.#startState();
    }
    const { steps, first } = this.#program;
    // The pattern may also begin at the next byte.
    const entered = [first];
    for (const at of state.steps) {
      const step = steps[at];
      if (step?.kind === 'bytes' && step.set[symbol] === 1) entered.push(step.next);
    }
    const reached = this.#closure(entered, []);
    const name = reached.join();
    const next = this.#states.get(name) ?? stateOf(reached, this.#closure(reached, ['end']));
    this.#states.set(name, next);
    state.next[symbol] = next;
    return next;
  }

  #startState(): State {
    const { first } = this.#program;
    return stateOf(this.#closure([first], ['start']), this.#closure([first], ['start', 'end']));
  }

  /** The epsilon closure of `entered`, reduced to the steps that expect a byte or the end of the key. */
  #closure(entered: readonly number[], anchors: readonly Step['kind'][]): readonly number[] {
    const seen = new Set<number>();
    const waiting: number[] = [];
    const open = [...entered];
    for (let at = open.pop(); at !== undefined; at = open.pop()) {
      const step = this.#program.steps[at];
      if (step === undefined || seen.has(at)) continue;
      seen.add(at);
      if (step.kind === 'either') open.push(step.next, step.other);
      else if ('next' in step && anchors.includes(step.kind)) open.push(step.next);
      else waiting.push(at);
    }
    return waiting.sort((a, b) => a - b);
  }
}

const stateOf = (steps: readonly number[], atEnd: readonly number[]): State => ({
  steps,
  next: new Array<State | undefined>(symbolCount).fill(undefined),
  isMatch: steps.includes(matchStep),
  isMatchAtEnd: atEnd.includes(matchStep),
});

export type { Pattern };
