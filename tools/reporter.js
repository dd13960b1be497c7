/**
 * The reporter of `npm test`. It prints one line per file with its time, each failure in full, the slowest files, and
 * the total. Node's own reporters print a block for each test.
 */
import { relative } from 'node:path';
import { inspect } from 'node:util';
import { root } from './run.js';

const slowMs = 5000;

export default async function* report(events) {
  const files = [];
  let file;
  /** What was printed since the last result. Only a failure shows it. */
  let output = '';
  for await (const { type, data } of events) {
    if (type === 'test:stderr' || type === 'test:stdout') output += data.message;
    // Node's own totals are diagnostics too, but belong to no file.
    if (type === 'test:diagnostic' && data.file !== undefined) yield `         ${data.message}\n`;
    if (type !== 'test:pass' && type !== 'test:fail') continue;
    // A file that shares its process is a suite named after the file.
    const isShared = data.file?.endsWith('run-file.js');
    // Events arrive file by file. A file that fails to load is reported as a test named after the file.
    const path = nameOf(isShared ? data.name : (data.file ?? data.name));
    if (file?.path !== path) {
      if (file !== undefined) yield lineOf(file);
      file = { path, passed: 0, failed: 0, skipped: 0, ms: 0 };
      files.push(file);
    }
    if (data.nesting === 0) file.ms += data.details.duration_ms;
    // A suite counts only if it fails by itself, as when a hook throws.
    const isSuite = data.details.type === 'suite';
    if (isSuite && (type === 'test:pass' || data.details.error.failureType === 'subtestsFailed')) continue;
    if (data.skip !== undefined && data.skip !== false) {
      file.skipped++;
      yield `skipped ${path}: ${data.name}${data.skip === true ? '' : ` (${data.skip})`}\n`;
    } else if (type === 'test:pass') file.passed++;
    else {
      file.failed++;
      yield `\nFAILED ${path}: ${data.name}\n${output}${textOf(data.details.error)}\n\n`;
    }
    output = '';
  }
  if (file !== undefined) yield lineOf(file);
  yield* summary(files);
}

function lineOf({ path, passed, failed, skipped, ms }) {
  const counts = [`${passed} passed`, failed > 0 && `${failed} FAILED`, skipped > 0 && `${skipped} skipped`];
  return `${seconds(ms).padStart(7)}  ${path}: ${counts.filter(Boolean).join(', ')}\n`;
}

function* summary(files) {
  const sum = (field) => files.reduce((total, file) => total + file[field], 0);
  const slow = files.filter(({ ms }) => ms > slowMs).sort((a, b) => b.ms - a.ms);
  if (slow.length > 0) yield `\nslowest: ${slow.map(({ path, ms }) => `${path} ${seconds(ms)}`).join(', ')}\n`;
  const failed = new Set(files.filter((file) => file.failed > 0).map(({ path }) => path));
  if (failed.size > 0) yield `\nfailed: ${[...failed].join(', ')}\n`;
  if (sum('skipped') > 0) yield `\n${sum('skipped')} skipped\n`;
  yield `\ntests: ${sum('passed')} passed, ${sum('failed')} failed\n`;
}

const seconds = (ms) => `${(ms / 1000).toFixed(1)} s`;

/** Names a built file after its source. */
const nameOf = (path) =>
  relative(root, path)
    .replaceAll('\\', '/')
    .replace(/^dist\/ui-tests\//, 'dist/ui/')
    .replace(/^(?:dist|src)\/(.*)\.[jt]s$/, '$1.ts');

function textOf(error) {
  const cause = error?.cause ?? error;
  return cause instanceof Error ? (cause.stack ?? String(cause)) : inspect(cause);
}
