// Proves: files are read ahead only after repeated waits, one at a time, while they fit, and not after the store closes.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { noBytes } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import { newFolder, onFatal, small } from '../fixtures/value-stores.js';
import type { Io, OpenFile } from '../io.js';
import { nodeIo } from '../node-io.js';
import { type CachedFile, ReadAhead } from './read-ahead.js';
import { committed, openStoredValues } from './stored-values.js';

const mib = 2 ** 20;

/** Two files of 5 MiB on virtual time. The test completes each background read. */
class Rig {
  nowMs = 0;
  pageCacheBytes = 15 * mib;
  openFiles = 0;
  readonly pending: { readonly name: string; readonly length: number; resolve(): void; reject(cause: Error): void }[] =
    [];
  #readMs = 0;
  readonly all = ['a', 'b'].map((path) => ({ path, file: this.#fileOf(path), writtenBytes: 5 * mib }));
  readonly #io: Io = {
    ...nodeIo,
    nowMs: () => this.nowMs,
    open: async (path) => {
      this.openFiles++;
      return this.#fileOf(path);
    },
  };
  readonly readAhead = new ReadAhead(this.#io, this, () => this.pageCacheBytes);

  #fileOf(path: string): OpenFile {
    const file: Partial<OpenFile> = {
      readNow: (_into, _at, length) => {
        this.nowMs += this.#readMs;
        return length;
      },
      prefetch: (offset, length) =>
        new Promise((resolve, reject) =>
          this.pending.push({ name: `${path} ${offset / mib}+${length / mib}`, length, resolve, reject }),
        ),
      close: async () => void this.openFiles--,
    };
    return file as OpenFile;
  }

  /** Reads from the files in turn. */
  read(count: number, ms: number, bytes = 4096): void {
    this.#readMs = ms;
    for (let i = 1; i <= count; i++) this.readAhead.readNow(this.all[i % 2] as CachedFile, noBytes, 0, bytes, 0);
  }

  /** Completes background reads until none follows, and returns them. */
  async drain(): Promise<string[]> {
    const names: string[] = [];
    for (await nextTurn(); this.pending.length > 0; await nextTurn()) {
      deepEqual([this.pending.length, this.openFiles], [1, 1]);
      names.push(String(this.pending[0]?.name));
      this.pending.pop()?.resolve();
    }
    equal(this.openFiles, 0);
    return names;
  }
}

const [a, b] = [
  ['a 0+2', 'a 2+2', 'a 4+1'],
  ['b 0+2', 'b 2+2', 'b 4+1'],
];

test('repeated waits load each file, at most once a minute', async () => {
  const rig = new Rig();
  for (const wanted of [[...a, ...b], [], [...a, ...b]]) {
    rig.read(40, 0.2);
    deepEqual(await rig.drain(), wanted);
    rig.nowMs += 40_000;
  }
});

test('cached reads, large reads and occasional waits load nothing', async () => {
  const rig = new Rig();
  rig.read(1000, 0.5, mib);
  for (let i = 0; i < 100; i++) {
    rig.read(50, 0.01);
    rig.read(1, 3);
  }
  for (let i = 0; i < 100; i++, rig.nowMs += 200) rig.read(1, 3);
  deepEqual(await rig.drain(), []);
});

test('nothing is loaded unless all files fit', async () => {
  const rig = new Rig();
  rig.pageCacheBytes = 12.5 * mib;
  rig.read(40, 0.2);
  deepEqual(await rig.drain(), []);
});

for (const bytesPerMs of [5000, 12_000, 125_000])
  test(`at ${bytesPerMs / 1000} MB/s, reading ahead at most doubles the time of a list, in short stalls`, async () => {
    const rig = new Rig();
    rig.pageCacheBytes = 1e10;
    for (const file of rig.all) file.writtenBytes = 500 * mib;
    let loadedMs = 0;
    for (let turn = 0; turn < 100; turn++) {
      const { length = 0, resolve } = rig.pending.pop() ?? {};
      // The first pieces are in the page cache.
      const tookMs = turn < 8 ? 0 : length / bytesPerMs;
      ok(tookMs < 500, 'a stall is far shorter than an election timeout');
      loadedMs += tookMs;
      // The main thread's next read queues behind the piece.
      rig.read(1, tookMs);
      rig.read(40, 0.5);
      resolve?.();
      await nextTurn();
    }
    ok(rig.nowMs < 2 * 2000 + 400, `${rig.nowMs} ms`);
    ok(loadedMs > 500, 'it goes on after its first credit');
  });

const interruptions: [string, (rig: Rig) => unknown, string[]][] = [
  ['the memory limit falls', (rig) => (rig.pageCacheBytes = mib), ['a 0+2']],
  ['the file is replaced', (rig) => rig.all.shift(), ['a 0+2', ...b]],
  ['the read fails', (rig) => rig.pending.pop()?.reject(new Error('EIO')), b],
  ['the waits end', (rig) => (rig.nowMs += 2000), ['a 0+2']],
  ['the store closes', (rig) => rig.readAhead.stop(), ['a 0+2']],
];
for (const [name, interrupt, wanted] of interruptions) {
  test(`during a read, ${name}`, async () => {
    const rig = new Rig();
    rig.read(40, 0.2);
    await nextTurn();
    interrupt(rig);
    deepEqual(await rig.drain(), wanted);
  });
}

test('a store reads real files ahead, and closes only after its read has ended', { timeout: 60_000 }, async (t) => {
  let [nowMs, isClosed] = [0, false];
  let finishRead: (() => void) | undefined;
  const open: Io['open'] = async (path, mode) => {
    const file = await nodeIo.open(path, mode);
    const prefetch = file.prefetch.bind(file);
    file.prefetch = (offset, length) =>
      prefetch(offset, length).then(() => new Promise((resolve) => (finishRead = resolve)));
    return file;
  };
  const io = { ...nodeIo, nowMs: () => nowMs++, open };
  const store = openStoredValues(newFolder(), { onFatal, ...small, io, pageCacheBytes: () => mib });
  for (let main = 1; main <= 40; main++) store.append(main, 0, false, new Random(main).bytes(5000));
  await committed(store);
  for (let main = 1; main <= 40; main++) store.get(main, 0);
  while (finishRead === undefined && !t.signal.aborted) await nextTurn();
  const closing = store.close().then(() => (isClosed = true));
  for (let i = 0; i < 100; i++) await nextTurn();
  ok(!isClosed);
  finishRead?.();
  await closing;
});
