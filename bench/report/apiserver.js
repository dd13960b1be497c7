// @ts-check
/** Builds and runs the benchmarks in `bench/apiserver`. They are a Go module of their own, because Kubernetes is large. */
import { join } from 'node:path';
import { outputOf } from '../../tests/harness/processes.js';
import { root } from '../../tests/harness/programs.js';

const program = join(root, 'tmp', 'go', 'apiserver.test');

export async function buildApiServerBenchmarks() {
  const options = { cwd: join(root, 'bench', 'apiserver'), env: { CGO_ENABLED: '0' }, timeoutMs: 1_800_000 };
  await outputOf(['go', 'test', '-c', '-o', program, '.'], options);
}

/** @type {(endpoint: string, pattern: string, seconds: number) => Promise<number>} Returns writes or listed objects a second. */
export async function runApiServerBenchmark(endpoint, pattern, seconds) {
  const output = await outputOf([
    program,
    `-endpoint=${endpoint}`,
    `-test.bench=${pattern}`,
    `-test.benchtime=${seconds}s`,
  ]);
  const [, rate] = /([\d.]+) (?:writes|list-objs)\/s/.exec(output) ?? [];
  if (rate === undefined) throw new Error(`no rate in:\n${output}`);
  return Number(rate);
}
