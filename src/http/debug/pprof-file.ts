/**
 * Writes profiles in the format of `go tool pprof`: the message `Profile` of google/pprof's `profile.proto`.
 *
 * Strings and functions are listed once, and refer to each other by number. Every function has one location, because V8
 * only reports where a function begins.
 */
import { type Bytes, utf8 } from '../../base/bytes.js';
import { Writer } from '../../wire/proto/writer.js';
import type { CallFrame, CpuProfile, HeapNode, HeapProfile } from './profiler.js';

const message = (field: number) => field * 8 + 2;
const number = (field: number) => field * 8;

const inProfile = {
  sampleType: message(1),
  sample: message(2),
  location: message(4),
  function: message(5),
  string: message(6),
  durationNanos: number(10),
  periodType: message(11),
  period: number(12),
};
const inValueType = { type: number(1), unit: number(2) };
const inSample = { locationIds: message(1), values: message(2) };
const inLocation = { id: number(1), line: message(4) };
const inLine = { functionId: number(1), line: number(2) };
const inFunction = { id: number(1), name: number(2), systemName: number(3), file: number(4), startLine: number(5) };

const nanosPerMicro = 1000;
/** V8's names for what is no function. The root is part of every stack, and an idle processor costs nothing. */
const rootName = '(root)';
const idleName = '(idle)';

export function cpuPprof({ nodes, samples, timeDeltas, startTime, endTime }: CpuProfile): Bytes {
  const spent = new Map<number, { count: number; micros: number }>();
  // The first sample stands for the start of the recording.
  for (let i = 1; i < samples.length; i++) {
    const id = samples[i] as number;
    const node = spent.get(id) ?? { count: 0, micros: 0 };
    node.count++;
    node.micros += timeDeltas[i] ?? 0;
    spent.set(id, node);
  }
  const parents = new Map(nodes.flatMap((node) => (node.children ?? []).map((child) => [child, node] as const)));
  const file = new PprofFile();
  file.valueType(inProfile.sampleType, 'samples', 'count');
  file.valueType(inProfile.sampleType, 'cpu', 'nanoseconds');
  for (const node of nodes) {
    const { count, micros } = spent.get(node.id) ?? { count: 0, micros: 0 };
    if (count === 0 || node.callFrame.functionName === idleName) continue;
    const stack: CallFrame[] = [];
    for (let at: typeof node | undefined = node; at !== undefined; at = parents.get(at.id)) stack.push(at.callFrame);
    file.sample(stack, [count, micros * nanosPerMicro]);
  }
  const micros = endTime - startTime;
  file.valueType(inProfile.periodType, 'cpu', 'nanoseconds');
  file.writer.int64Field(inProfile.period, Math.round((micros * nanosPerMicro) / Math.max(1, samples.length)));
  file.writer.int64Field(inProfile.durationNanos, micros * nanosPerMicro);
  return file.end();
}

export function heapPprof({ head }: HeapProfile): Bytes {
  const file = new PprofFile();
  file.valueType(inProfile.sampleType, 'inuse_space', 'bytes');
  file.valueType(inProfile.periodType, 'space', 'bytes');
  const visit = (node: HeapNode, callers: readonly CallFrame[]) => {
    const stack = [node.callFrame, ...callers];
    if (node.selfSize > 0) file.sample(stack, [node.selfSize]);
    for (const child of node.children) visit(child, stack);
  };
  visit(head, []);
  return file.end();
}

class PprofFile {
  readonly writer = new Writer(1 << 16);
  /** The first string must be empty. */
  readonly #strings = new Map([['', 0]]);
  /** By name and place. The ids begin with 1. */
  readonly #functions = new Map<string, { readonly id: number; readonly frame: CallFrame }>();

  valueType(tag: number, type: string, unit: string): void {
    const { writer } = this;
    const start = writer.open(tag);
    writer.int64Field(inValueType.type, this.#string(type));
    writer.int64Field(inValueType.unit, this.#string(unit));
    writer.close(start);
  }

  /** `stack` begins with the innermost function. */
  sample(stack: readonly CallFrame[], values: readonly number[]): void {
    const { writer } = this;
    const frames = stack.filter(({ functionName }) => functionName !== rootName);
    const start = writer.open(inProfile.sample);
    this.#numbers(
      inSample.locationIds,
      frames.map((frame) => this.#function(frame)),
    );
    this.#numbers(inSample.values, values);
    writer.close(start);
  }

  /** Writes the tables that the samples refer to. */
  end(): Bytes {
    const { writer } = this;
    for (const { id, frame } of this.#functions.values()) this.#writeFunction(id, frame);
    for (const text of this.#strings.keys()) {
      const bytes = utf8(text);
      writer.bytesField(inProfile.string, bytes, 0, bytes.length);
    }
    return writer.copy();
  }

  #writeFunction(id: number, { functionName, url, lineNumber }: CallFrame): void {
    const { writer } = this;
    const line = lineNumber + 1;
    const name = this.#string(functionName === '' ? '(anonymous)' : functionName);
    const described = writer.open(inProfile.function);
    writer.int64Field(inFunction.id, id);
    writer.int64Field(inFunction.name, name);
    writer.int64Field(inFunction.systemName, name);
    writer.int64Field(inFunction.file, this.#string(url));
    writer.int64Field(inFunction.startLine, line);
    writer.close(described);
    const located = writer.open(inProfile.location);
    writer.int64Field(inLocation.id, id);
    const lines = writer.open(inLocation.line);
    writer.int64Field(inLine.functionId, id);
    writer.int64Field(inLine.line, line);
    writer.close(lines);
    writer.close(located);
  }

  #numbers(tag: number, values: readonly number[]): void {
    const { writer } = this;
    const start = writer.open(tag);
    for (const value of values) writer.varint(value);
    writer.close(start);
  }

  #function(frame: CallFrame): number {
    const key = `${frame.functionName} ${frame.url}:${frame.lineNumber}:${frame.columnNumber}`;
    const known = this.#functions.get(key);
    if (known !== undefined) return known.id;
    const id = this.#functions.size + 1;
    this.#functions.set(key, { id, frame });
    return id;
  }

  #string(text: string): number {
    const known = this.#strings.get(text);
    if (known !== undefined) return known;
    this.#strings.set(text, this.#strings.size);
    return this.#strings.size - 1;
  }
}
