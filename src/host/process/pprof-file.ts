/** Converts V8's profiles to the format of `go tool pprof`. */
import {
  type FunctionInput,
  Profile,
  type ProfileInput,
  type SampleInput,
  StringTable,
  type ValueTypeInput,
} from 'pprof-format';
import type { Bytes } from '../../base/bytes.js';
import type { CallFrame, CpuProfile, HeapNode, HeapProfile } from '../../http/debug/profiler.js';

const nanosPerMicro = 1000;
/** V8's pseudo-frames that are omitted: the root is in every stack, and idle time costs nothing. */
const rootName = '(root)';
const idleName = '(idle)';

export function cpuPprof({ nodes, samples, timeDeltas, startTime, endTime }: CpuProfile): Bytes {
  const spent = new Map<number, { count: number; micros: number }>();
  // Skip the first sample, which only marks the start of the recording.
  for (let i = 1; i < samples.length; i++) {
    const id = samples[i] as number;
    const node = spent.get(id) ?? { count: 0, micros: 0 };
    node.count++;
    node.micros += timeDeltas[i] ?? 0;
    spent.set(id, node);
  }
  const parents = new Map(nodes.flatMap((node) => (node.children ?? []).map((child) => [child, node] as const)));
  const file = new PprofFile();
  for (const node of nodes) {
    const { count, micros } = spent.get(node.id) ?? { count: 0, micros: 0 };
    if (count === 0 || node.callFrame.functionName === idleName) continue;
    const stack: CallFrame[] = [];
    for (let at: typeof node | undefined = node; at !== undefined; at = parents.get(at.id)) stack.push(at.callFrame);
    file.sample(stack, [count, micros * nanosPerMicro]);
  }
  const durationNanos = (endTime - startTime) * nanosPerMicro;
  const cpu = file.valueType('cpu', 'nanoseconds');
  const period = Math.round(durationNanos / Math.max(1, samples.length));
  return file.encode({ sampleType: [file.valueType('samples', 'count'), cpu], periodType: cpu, period, durationNanos });
}

export function heapPprof({ head }: HeapProfile): Bytes {
  const file = new PprofFile();
  const visit = (node: HeapNode, callers: readonly CallFrame[]) => {
    const stack = [node.callFrame, ...callers];
    if (node.selfSize > 0) file.sample(stack, [node.selfSize]);
    for (const child of node.children) visit(child, stack);
  };
  visit(head, []);
  return file.encode({
    sampleType: [file.valueType('inuse_space', 'bytes')],
    periodType: file.valueType('space', 'bytes'),
  });
}

class PprofFile {
  readonly #strings = new StringTable();
  readonly #samples: SampleInput[] = [];
  /** Keyed by name and source position. */
  readonly #functions = new Map<string, Required<FunctionInput>>();

  valueType(type: string, unit: string): ValueTypeInput {
    return { type: this.#strings.dedup(type), unit: this.#strings.dedup(unit) };
  }

  /** Adds a sample. `stack` starts with the innermost function. */
  sample(stack: readonly CallFrame[], value: number[]): void {
    const frames = stack.filter(({ functionName }) => functionName !== rootName);
    this.#samples.push({ locationId: frames.map((frame) => this.#function(frame).id), value });
  }

  encode(header: ProfileInput): Bytes {
    const functions = [...this.#functions.values()];
    // Each function has one location, because V8 reports only where a function starts.
    const location = functions.map(({ id, startLine }) => ({ id, line: [{ functionId: id, line: startLine }] }));
    const tables = { sample: this.#samples, location, function: functions, stringTable: this.#strings };
    return new Uint8Array(new Profile({ ...header, ...tables }).encode());
  }

  #function({ functionName, url, lineNumber, columnNumber }: CallFrame): Required<FunctionInput> {
    const key = `${functionName} ${url}:${lineNumber}:${columnNumber}`;
    const known = this.#functions.get(key);
    if (known !== undefined) return known;
    const name = this.#strings.dedup(functionName || '(anonymous)');
    const filename = this.#strings.dedup(url);
    const added = { id: this.#functions.size + 1, name, systemName: name, filename, startLine: lineNumber + 1 };
    this.#functions.set(key, added);
    return added;
  }
}
