// @ts-check
/** The single damages of a data directory: flipped bits, zeroed sectors, and files that are cut or removed. */
import { closeSync, ftruncateSync, mkdirSync, openSync, readdirSync, readFileSync, writeSync } from 'node:fs';
import { basename, dirname, extname, join, relative } from 'node:path';
import { run } from '../harness/processes.js';

/** @import { Random } from '../../dist/base/random.js' */

/**
 * @typedef {{ file: string, kind: 'flip' | 'zero' | 'cut' | 'remove', at: number, bit?: number }} Damage
 * @typedef {{ name: string, size: number, content: string }} StoredFile `content` is base64, without trailing zeroes.
 */

/**
 * @param {string} dir
 * @returns {StoredFile[]}
 */
export function filesOf(dir) {
  const entries = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  // Nothing reads the reserved space.
  return entries
    .filter(({ parentPath }) => basename(parentPath) !== 'reserve')
    .map((entry) => {
      const path = join(entry.parentPath, entry.name);
      const bytes = readFileSync(path);
      const used = bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 1);
      return { name: relative(dir, path), size: bytes.length, content: used.toString('base64') };
    });
}

/**
 * Bytes that are always tried: the type of each record of the log, which no checksum covers, and the first headers of the other files.
 *
 * @param {string} name
 * @param {Buffer} bytes
 */
function weakBytes(name, bytes) {
  /** @type {(from: number, count: number) => number[]} */
  const range = (from, count) => Array.from({ length: count }, (_, i) => from + i);
  if (name.endsWith('catalog')) return range(0, 20);
  if (name.endsWith('.values')) return range(0, Math.min(24, bytes.length));
  const types = [];
  for (let at = 0; name.endsWith('.wal') && at < bytes.length; at += 8 + ((bytes.readUInt32LE(at) + 7) & ~7))
    types.push(at + 9);
  return types;
}

/**
 * @param {StoredFile} stored
 * @param {Random} random
 * @param {number} flips The number of random flips in a log.
 * @returns {Iterable<Damage>}
 */
export function* damagesOf({ name: file, size, content }, random, flips) {
  const bytes = Buffer.from(content, 'base64');
  const used = Math.min(size, bytes.length + 600);
  const written = [...bytes.keys()].filter((at) => bytes[at] !== 0 || (bytes[at - 1] ?? 0) > 0);
  const share = file.endsWith('catalog') ? 3 : ({ '.wal': 1, '.values': 0.5 }[extname(file)] ?? 0.1);
  const count = Math.min(Math.ceil(share * flips), 8 * bytes.length);
  for (let i = 0; i < count; i++) {
    const at = i % 5 === 0 ? random.below(used) : random.pick(written);
    yield { file, kind: 'flip', at, bit: random.below(8) };
  }
  for (const at of weakBytes(file, bytes))
    yield { file, kind: 'flip', at, bit: random.below(file.endsWith('.wal') ? 3 : 8) };
  for (let at = 0; at < used; at += 512) yield { file, kind: 'zero', at };
  const cuts = [
    0,
    size - 1,
    bytes.length,
    ...Array.from({ length: share < 0.5 ? 4 : 24 }, () => random.below(used + 1)),
  ];
  for (let at = 4096; at < used; at += 4096) cuts.push(at);
  for (const at of new Set(cuts)) if (at >= 0 && at < size) yield { file, kind: 'cut', at };
  yield { file, kind: 'remove', at: 0 };
}

/**
 * @param {string} dir
 * @param {readonly StoredFile[]} files
 * @param {Damage} [damage]
 */
export function writeDamaged(dir, files, { file, kind, at, bit = 0 } = { file: '', kind: 'remove', at: 0 }) {
  for (const { name, size, content } of files) {
    const path = join(dir, name);
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    if (name === file && kind === 'remove') continue;
    const bytes = Buffer.from(content, 'base64');
    const descriptor = openSync(path, 'w');
    writeSync(descriptor, bytes);
    if (name === file && kind === 'flip') writeSync(descriptor, Buffer.of((bytes[at] ?? 0) ^ (1 << bit)), 0, 1, at);
    if (name === file && kind === 'zero') writeSync(descriptor, Buffer.alloc(512), 0, 512, at);
    // A sound log needs no more of its 64 MB of zeroes, which take long to read.
    const whole = name !== file && name.endsWith('.wal') ? bytes.length + 512 : size;
    ftruncateSync(descriptor, name === file && kind === 'cut' ? at : whole);
    closeSync(descriptor);
  }
}

/**
 * Runs `worker` until it has printed a line for each of `count` damages.
 *
 * @param {string} worker
 * @param {string} planFile
 * @param {number} count
 */
export async function outcomesOf(worker, planFile, count) {
  const outcomes = [];
  while (outcomes.length < count) {
    const { code, stdout, stderr } = await run([process.execPath, worker, planFile, String(outcomes.length)], {
      timeoutMs: 600_000 + 2000 * count,
    });
    outcomes.push(
      ...stdout
        .split('\n')
        .slice(0, -1)
        .map((line) => JSON.parse(line)),
    );
    if (code !== 0) outcomes.push({ wrong: `the process ended with ${code}: ${stderr.slice(0, 400)}` });
  }
  return outcomes;
}

/**
 * Without its only file, or without a place in one, the log is named by its folder.
 *
 * @param {Damage} damage
 * @param {string} refusal
 */
export function isNamed({ file }, refusal) {
  const place = file.endsWith('.wal') ? dirname(file) : basename(file);
  return refusal.includes(place) && /restore a backup|docs\/how-to\/recovery.md|into the file/.test(refusal);
}
