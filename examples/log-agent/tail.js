/**
 * Reads a log file line by line while it grows, and goes on with the next file after a rotation.
 *
 * A position is a file and the number of bytes that were read. The file is known by its inode, which a rotation does not
 * change.
 */
import { open, readdir, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const bytesMax = 256 * 1024;
const newline = 10;
/** Network file systems report no changes, so this looks for them. */
const lookEveryMs = 200;

/** Yields `{ lines, position }` for ever: the next lines after `position`, and where they end. */
export async function* tail(path, position, signal) {
  for (let at = position; ;) {
    const step = await next(path, at);
    if (step === undefined) await sleep(lookEveryMs, undefined, { signal });
    else if (step.lines.length > 0) yield step;
    at = step?.position ?? at;
  }
}

/** Returns undefined if there is nothing new. */
async function next(path, position) {
  const files = await filesOf(path);
  const i = files.findIndex(({ file }) => file === position?.file);
  // At first, or after a file was deleted, nothing is known of those that are there. The oldest comes first.
  if (i < 0) return files[0] && beginningOf(files[0]);
  if (files[i].size < position.end) return beginningOf(files[i]); // The file was truncated.
  // Once there is something in the next file, nobody writes to this one any more.
  const isComplete = files[i + 1]?.size > 0;
  const bytes = await read(files[i], position.end, isComplete);
  if (bytes === undefined) return undefined;
  if (bytes.length === 0) return isComplete ? beginningOf(files[i + 1]) : undefined;
  const lines = bytes.toString().replace(/\n$/, '').split('\n');
  return { lines, position: { ...position, end: position.end + bytes.length } };
}

const beginningOf = ({ file }) => ({ lines: [], position: { file, end: 0 } });

/** What a rotation adds to the name, as in `web.log.1` and `web.log-20261224`. But `web.log.err` is another log. */
const rotation = /^([-._]\d+)*$/;

/**
 * The file and those that it was renamed to, in the order in which they were written. A rotation at the same time
 * could hide one of them, so this looks until nothing has changed.
 */
async function filesOf(path) {
  for (let before; ;) {
    const files = await listed(path);
    const now = files.map(({ place, file }) => `${place} ${file}`).join();
    if (now === before) return files;
    before = now;
  }
}

async function listed(path) {
  const names = await readdir(dirname(path)).catch(() => []);
  const places = names
    .filter((name) => name.startsWith(basename(path)) && rotation.test(name.slice(basename(path).length)))
    .map((name) => join(dirname(path), name));
  const found = await Promise.all(places.map((place) => stat(place, { bigint: true }).catch(() => undefined)));
  const isNewest = ({ place }) => place === path;
  // A task that names a directory fails. Any other directory is none of its files.
  const isPart = (stats, i) => stats?.isFile() || (stats !== undefined && places[i] === path);
  return found
    .flatMap((stats, i) => (isPart(stats, i) ? { place: places[i], ...factsOf(stats) } : []))
    .sort((a, b) => Number(a.writtenNs - b.writtenNs) || isNewest(a) - isNewest(b));
}

const factsOf = ({ ino, size, mtimeNs }) => ({ file: `${ino}`, size: Number(size), writtenNs: mtimeNs });

/** Returns whole lines, or undefined if the file has just been renamed. Only the last line of a complete file may have no end. */
async function read({ place, file }, from, isComplete) {
  const handle = await open(place).catch(() => undefined);
  try {
    if (`${(await handle?.stat({ bigint: true }))?.ino}` !== file) return undefined;
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(bytesMax), 0, bytesMax, from);
    const end = buffer.lastIndexOf(newline, bytesRead - 1) + 1;
    const isWhole = isComplete || bytesRead === bytesMax;
    return buffer.subarray(0, end === 0 && isWhole ? bytesRead : end);
  } finally {
    await handle?.close();
  }
}
