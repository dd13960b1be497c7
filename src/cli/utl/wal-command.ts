/** `quorateutl wal dump`: prints the WAL of a stopped member as text. */
import { errorText } from '../../base/error-text.js';
import { logFolderOf } from '../../disk/data-dir/layout.js';
import { readLogRecords } from '../../disk/offline/log-records.js';
import { recordType } from '../../formats/wal/format.js';
import type { SegmentEnd, SegmentReader } from '../../formats/wal/segment-reader.js';
import { decodeEntry } from '../../wire/raftpb/codec.js';
import type { Command, Output } from '../command-tree.js';
import { uint } from '../flags.js';
import { exitCode, fail } from './failure.js';
import { recordText } from './record-text.js';
import { dataDirError, dataDirFlag, walDirFlag } from './stopped-directory.js';

const dumpCommand: Command = {
  use: 'dump --data-dir {data dir}',
  short: 'Prints the log of a stopped member as text, without values',
  flags: [
    dataDirFlag,
    walDirFlag,
    uint('from', 'The first entry to print'),
    uint('to', 'The last entry to print (default: the last one)'),
  ],
  async run(args, flags, output) {
    const dataDir = flags.get('data-dir') ?? '';
    if (args.length > 0 || dataDir === '')
      return fail(output, exitCode.badArguments, 'wal dump requires --data-dir and takes no arguments');
    const error = await dataDirError(dataDir);
    if (error !== undefined) return fail(output, exitCode.failed, error);
    const directory = logFolderOf({ dataDir, walDir: flags.get('wal-dir') ?? '' });
    const to = Number(flags.get('to')) || Number.POSITIVE_INFINITY;
    try {
      const printer = new Printer(output, Number(flags.get('from')), to);
      readLogRecords(directory, printer);
      return printer.hasMetDamage ? fail(output, exitCode.failed, 'the log is damaged, so the dump is incomplete') : 0;
    } catch (cause) {
      return fail(output, exitCode.failed, errorText(cause));
    }
  },
};

export const walCommand: Command = {
  use: 'wal <subcommand>',
  short: 'Reads the write-ahead log of a stopped member',
  flags: [],
  commands: [dumpCommand],
};

/** Prints the entries of a range, and the other records between them. */
class Printer {
  readonly #output: Output;
  readonly #from: number;
  readonly #to: number;
  #isInRange: boolean;
  hasMetDamage = false;

  constructor(output: Output, from: number, to: number) {
    this.#output = output;
    this.#from = from;
    this.#to = to;
    this.#isInRange = from === 0;
  }

  file(path: string): void {
    this.#output.out(`${path}\n`);
  }

  record(reader: SegmentReader, offset: number): boolean {
    if (reader.type === recordType.entry) {
      const entry = decodeEntry(reader.bytes, reader.dataStart, reader.dataEnd);
      if (typeof entry !== 'number') {
        if (entry.index > this.#to) return false;
        this.#isInRange = entry.index >= this.#from;
      }
    }
    const text = this.#isInRange ? recordText(reader) : undefined;
    if (text !== undefined) this.#output.out(`  byte ${offset}: ${text}\n`);
    return true;
  }

  end(end: SegmentEnd): void {
    this.hasMetDamage ||= end.kind === 'damaged';
    if (end.kind === 'torn')
      this.#output.out(`  byte ${end.offset}: an incomplete write that was never acknowledged\n`);
    if (end.kind === 'damaged') this.#output.out(`  byte ${end.offset}: DAMAGED: ${end.reason}\n`);
  }
}
