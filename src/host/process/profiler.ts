/**
 * Profiles this process with V8's own profilers, while it serves.
 *
 * Measured under load with a heap of 35 MB: the process pauses for 0.1 s when a recording begins, for 20 ms when it
 * ends, and for 1 s for a heap snapshot. Sampling the heap has no measurable cost.
 */
import { Session } from 'node:inspector';
import { getHeapSnapshot } from 'node:v8';
import { plainBytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import type { CallFrame, CpuProfile, HeapNode, HeapProfile, Profiler } from '../../http/debug/profiler.js';
import type { Exchange, Receiver } from '../../http/exchange.js';
import { cpuPprof, heapPprof } from './pprof-file.js';

/** The sample limit of a CPU profile. A long recording lowers its sampling rate to stay within it. */
const samplesMax = 10_000;
const intervalMicrosMin = 1000;
/** The average number of bytes between heap samples. Go uses 512 KiB, but our heaps are usually small. */
const heapIntervalBytes = 128 * 1024;

/** Maps a function to its source file and line. */
export type SourceOf = (frame: CallFrame) => Pick<CallFrame, 'url' | 'lineNumber'>;

export class V8Profiler implements Profiler {
  readonly pprof = { cpu: cpuPprof, heap: heapPprof };
  readonly #sourceOf: SourceOf;
  readonly #heapSession = new Session();
  #isRecording = false;

  constructor(sourceOf: SourceOf) {
    this.#sourceOf = sourceOf;
    this.#heapSession.connect();
    this.#heapSession.post('HeapProfiler.startSampling', { samplingInterval: heapIntervalBytes });
  }

  recordCpu(seconds: number, done: (profile: CpuProfile) => void): (() => void) | undefined {
    if (this.#isRecording) return undefined;
    this.#isRecording = true;
    const session = new Session();
    session.connect();
    session.post('Profiler.enable');
    const interval = Math.max(intervalMicrosMin, Math.round((seconds * 1e6) / samplesMax));
    session.post('Profiler.setSamplingInterval', { interval });
    session.post('Profiler.start');
    const end = () => {
      if (!this.#isRecording) return;
      this.#isRecording = false;
      clearTimeout(timer);
      session.post('Profiler.stop', (error, { profile }) => {
        check(error === null, 'the profiler has been started');
        const { samples = [], timeDeltas = [] } = profile;
        done({ ...profile, samples, timeDeltas, nodes: profile.nodes.map((node) => this.#withSource(node)) });
      });
      session.disconnect();
    };
    const timer = setTimeout(end, seconds * 1000);
    return end;
  }

  heap(): HeapProfile {
    let head: HeapNode | undefined;
    // The callback runs before `post` returns.
    this.#heapSession.post('HeapProfiler.getSamplingProfile', (_, { profile }) => {
      head = profile.head;
    });
    check(head !== undefined, 'heap sampling has been running since startup');
    const resolve = (node: HeapNode): HeapNode => ({ ...this.#withSource(node), children: node.children.map(resolve) });
    return { head: resolve(head) };
  }

  sendHeapSnapshot(exchange: Exchange): Receiver {
    const snapshot = getHeapSnapshot();
    snapshot.on('data', (piece: Buffer) => {
      exchange.write(plainBytes(piece));
      if (!exchange.writable) snapshot.pause();
    });
    snapshot.on('end', () => exchange.end());
    return { drained: () => snapshot.resume(), canceled: () => snapshot.destroy() };
  }

  #withSource<Node extends { readonly callFrame: CallFrame }>(node: Node): Node {
    return { ...node, callFrame: { ...node.callFrame, ...this.#sourceOf(node.callFrame) } };
  }
}
