/**
 * Maps bundle locations in stack traces, and in the `caller` field of log lines, back to the source files.
 *
 * The build writes a line table next to each bundle. It maps each line of the bundle to a source file and a line there,
 * and it is quicker to read than a source map.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Maps bundle lines to source lines. `runs` holds a triple for each run of consecutive lines: its first bundle line,
 * the source index, and its first source line.
 */
interface LineTable {
  readonly sources: readonly string[];
  readonly runs: readonly number[];
}

/** Precedes the name of a bundle in V8's stack traces. */
const prefix = 'quorate-bundle/';
export const scriptName = (bundle: string): string => `${prefix}${bundle}.cjs`;

const tables = new Map<string, LineTable>();

/** Rewrites all future stack traces of this process to refer to the source files. */
export function mapStackTraces(folder: string): void {
  Error.prepareStackTrace = (error, frames) =>
    [headerOf(error), ...frames.map((frame) => `    at ${mapFrame(`${frame}`, folder)}`)].join('\n');
}

/** Maps a line of a bundle in `folder` to its source file and line. Other locations are returned unchanged. */
export function sourceLine(url: string, line: number, folder: string): { readonly url: string; readonly line: number } {
  const source = mapFrame(`${url}:${line}`, folder);
  const colon = source.lastIndexOf(':');
  return { url: source.slice(0, colon), line: Number(source.slice(colon + 1)) };
}

function headerOf(error: Error): string {
  try {
    return Error.prototype.toString.call(error);
  } catch {
    return '<error>';
  }
}

/** `run (quorate-bundle/server.cjs:120:7)` -> `run (src/host/host.ts:12:7)`. The column is still the bundle's. */
function mapFrame(frame: string, folder: string): string {
  const start = frame.indexOf(prefix);
  if (start < 0) return frame;
  const [location = '', name = '', line = ''] = /^([\w-]+)\.cjs:(\d+)/.exec(frame.slice(start + prefix.length)) ?? [];
  const source = name === '' ? undefined : lookUp(tableOf(folder, name), Number(line));
  if (source === undefined) return frame;
  return `${frame.slice(0, start)}${source}${frame.slice(start + prefix.length + location.length)}`;
}

function tableOf(folder: string, name: string): LineTable {
  let table = tables.get(name);
  if (table === undefined) {
    try {
      table = JSON.parse(readFileSync(join(folder, `${name}.lines.json`), 'utf8')) as LineTable;
    } catch {
      table = { sources: [], runs: [] };
    }
    tables.set(name, table);
  }
  return table;
}

/** Binary search for a line of the bundle. Returns, for example, `src/host/host.ts:12`. */
function lookUp({ sources, runs }: LineTable, line: number): string | undefined {
  let low = 0;
  let high = runs.length / 3;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((runs[middle * 3] as number) <= line) low = middle + 1;
    else high = middle;
  }
  const at = (low - 1) * 3;
  const source = sources[runs[at + 1] as number];
  return source === undefined ? undefined : `${source}:${(runs[at + 2] as number) + line - (runs[at] as number)}`;
}
