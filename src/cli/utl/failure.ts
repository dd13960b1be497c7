/** The exit codes of `etcdutl`, and how it reports a failure. */
import type { Output } from '../command-tree.js';

export const exitCode = { failed: 1, badFeature: 4, badArguments: 128 } as const;

export function fail(output: Output, code: number, text: string): number {
  output.err(`Error: ${text}\n`);
  return code;
}
