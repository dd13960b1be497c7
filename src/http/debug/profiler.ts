/** The profiler interface behind the debug pages, and V8's profile formats. */
import type { Bytes } from '../../base/bytes.js';
import type { Exchange, Receiver } from '../exchange.js';

export interface CallFrame {
  /** Empty for anonymous functions. V8 uses names in parentheses for pseudo-frames: `(garbage collector)`. */
  readonly functionName: string;
  readonly url: string;
  /** Where the function begins. Both count from 0. */
  readonly lineNumber: number;
  readonly columnNumber: number;
}

/** The content of a `.cpuprofile` file. Times are in microseconds. */
export interface CpuProfile {
  readonly nodes: readonly {
    readonly id: number;
    readonly callFrame: CallFrame;
    readonly children?: number[] | undefined;
  }[];
  readonly startTime: number;
  readonly endTime: number;
  /** The innermost function of each sample, by the id of its node. */
  readonly samples: readonly number[];
  readonly timeDeltas: readonly number[];
}

export interface HeapNode {
  readonly callFrame: CallFrame;
  readonly selfSize: number;
  readonly children: readonly HeapNode[];
}

/** The content of a `.heapprofile` file. */
export interface HeapProfile {
  readonly head: HeapNode;
}

export interface Profiler {
  /** Encodes profiles for `go tool pprof`. */
  readonly pprof: { cpu(profile: CpuProfile): Bytes; heap(profile: HeapProfile): Bytes };
  /**
   * Records where the process spends its time, for some seconds. Returns a function that ends this early, or undefined
   * if there is a recording already. `done` is called in a later turn.
   */
  recordCpu(seconds: number, done: (profile: CpuProfile) => void): (() => void) | undefined;
  /** Which functions allocated the memory that is in use, estimated from samples since the start. */
  heap(): HeapProfile;
  /** Sends all objects of the heap, as a `.heapsnapshot` file. The process pauses while they are copied. */
  sendHeapSnapshot(exchange: Exchange): Receiver;
}
