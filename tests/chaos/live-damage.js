/** Damages the files of a member, which may be running, and waits for its scrub. */
import { closeSync, openSync, readdirSync, readFileSync, readSync, statSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { waitFor } from '../harness/wait.js';
import { replaceText } from './value-blocks.ts';

export function filesOf({ dataDir }, folder, end) {
  const path = join(dataDir, 'member', folder);
  const names = readdirSync(path).filter((name) => name.endsWith(end) && !name.startsWith('tmp'));
  return names.sort().map((name) => join(path, name));
}

export function flipByte(path, offset) {
  const file = openSync(path, 'r+');
  const byte = Buffer.alloc(1);
  readSync(file, byte, 0, 1, offset);
  writeSync(file, Buffer.from([byte[0] ^ 0x20]), 0, 1, offset);
  closeSync(file);
}

/** In the first half of the largest file, because a start cuts off an end that was not committed. */
export function damageValues(member, random) {
  const sized = filesOf(member, 'snap/values', '.values').map((path) => ({ path, size: statSync(path).size }));
  const [{ path, size }] = sized.sort((a, b) => b.size - a.size);
  flipByte(path, random.below(size >> 1));
  return path;
}

/** In the data of a record among the first megabyte of the newest segment. */
export function damageLog(member, random) {
  const path = filesOf(member, 'wal', '.wal').at(-1);
  const bytes = Buffer.alloc(1 << 20);
  const file = openSync(path, 'r');
  readSync(file, bytes, 0, bytes.length, 0);
  closeSync(file);
  const ends = [];
  for (let at = 0; at + 8 <= bytes.length && bytes.readUIntLE(at, 6) > 0;) {
    const length = bytes.readUIntLE(at, 6);
    ends.push(at + 8 + length);
    at += 8 + Math.ceil(length / 8) * 8;
  }
  // The first record has no data, and the last one may be half written.
  flipByte(path, (ends.length > 2 ? random.pick(ends.slice(1, -1)) : ends[1]) - 1);
  return path;
}

/** Changes a value in a stopped member so that no checksum shows it. */
export function falsify(member, right, wrong) {
  if (member.program === 'quorate') return replaceText(member, right, wrong);
  const path = join(member.dataDir, 'member', 'snap', 'db');
  writeFileSync(path, readFileSync(path, 'latin1').replaceAll(right, wrong), 'latin1');
}

/** Waits until a pass that has begun after this call finds nothing, and the member is healthy. */
export async function untilScrubbedClean(member) {
  const { process } = member;
  const from = process.stderr.length;
  await waitFor(`a clean scrub of ${member.name}`, () => {
    if (!process.isRunning) throw new Error(`${member.name} is not running: ${process.tail}`);
    const passes = process.stderr.slice(from).match(/"finished scrub".*\n/g) ?? [];
    return passes.length >= 2 && passes.at(-1).includes('"damaged-files":0');
  });
  await member.ready();
}
