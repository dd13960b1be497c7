// Proves: chunks are written while an earlier sync is running, and a transfer whose sync fails is never taken.
import { deepEqual, ok, rejects } from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Io } from '../io.js';
import { nodeIo } from '../node-io.js';
import { IncomingFiles } from './incoming-files.js';

const name = '0000000000000001.values';
const chunk = new Uint8Array(512 << 10);
/** The chunk at this offset is the first that begins a sync. */
const syncOffset = (8 << 20) - chunk.length;

test('a sync that fails after later chunks were confirmed fails the transfer', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-incoming-'));
  t.after(() => rmSync(folder, { recursive: true }));
  let failSync = (_: Error) => {};
  const firstSync = new Promise<void>((_, reject) => {
    failSync = reject;
  });
  firstSync.catch(() => {});
  // As on Linux, only the first sync reports the failure.
  const syncs = [firstSync];
  const io: Io = {
    ...nodeIo,
    open: async (...args) => Object.assign(await nodeIo.open(...args), { sync: async () => syncs.shift() }),
  };
  const files = IncomingFiles.in(io, folder);
  const { token } = await files.begin({ [name]: 9 << 20 });
  await files.write({ token, name, offset: syncOffset }, chunk);
  await files.write({ token, name, offset: syncOffset + chunk.length }, chunk);

  const moved: string[] = [];
  const taking = files.complete(token, async (path) => void moved.push(path));
  setTimeout(failSync, 50, new Error('input/output error'));
  await rejects(taking, /input\/output error/);
  deepEqual(moved, []);
  await rejects(files.write({ token, name, offset: 0 }, chunk), /input\/output error/);
  ok(!existsSync(join(files.folder, name)), 'the next transfer cannot keep any part of the file');
});
