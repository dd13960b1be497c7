/** `quoratectl import`: validates a file of exported keys, then writes them. */

import { createReadStream, statSync } from 'node:fs';
import { Readable } from 'node:stream';
import { type Bytes, noBytes } from '../../../base/bytes.js';
import { countText } from '../../../base/text/count-text.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { EtcdError } from '../../../client/errors.js';
import { IndexKeys } from '../../../diagnosis/indexes.js';
import { kvService, RangeRequestSortTarget } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { bool } from '../../flags.js';
import { BatchWriter } from '../batch-writer.js';
import { type Protection, protectionOf } from '../bulk/protection.js';
import { lookUp, runSteps, type SendTxn } from '../bulk/txn-steps.js';
import { cancelSignal } from '../concurrency/interruption.js';
import { badArguments, exitCode, Failure, invalidInput, withNote } from '../failure.js';
import { groups } from '../groups.js';
import { assumeNoIndexFlag, checkIndexes, invalidatingIndexes } from '../index-check.js';
import { forceLeasedFlag, keyLines, keyLinesMax, leasedAdvice } from '../leased-keys.js';
import { warnOfQuotas } from '../quota-forecast.js';
import { inSession, type Session } from '../session.js';
import { readChunks } from '../stdin.js';
import { batchesOf, InvalidRecord, omissionOf, PairReader, type ParsedPair } from './pair-file.js';
import { textLines } from './text-lines.js';

/** Why a pair of the file is left out, if it is. */
type Omission = (pair: ParsedPair) => 'index' | 'leased' | undefined;

export const importCommand: Command = {
  use: 'import [file]',
  short: 'Imports keys and values from an export',
  long: `Imports JSON lines such as {"key":"config/a","value":"1"} from a file or standard input.
It also accepts a JSON array of them, and the output of 'etcdctl get -w json'. The whole input is validated before the first write.

Keys that had a lease are skipped, because without it they would never expire. The keys of locks and indexes are never written.
A key that has a lease now is overwritten only with --${forceLeasedFlag.name}.`,
  group: groups.keyValue,
  isExtension: true,
  flags: [
    bool('allow-empty-values', "import the output of 'get -w json' even if it has no values"),
    bool('keep-existing', 'do not overwrite existing keys'),
    bool('with-leased', 'also import keys that had a lease, without the lease'),
    forceLeasedFlag,
    assumeNoIndexFlag,
  ],
  run: inSession(async (session) => {
    const [file = '-'] = session.args;
    if (session.args.length > 1) throw badArguments('import takes at most one file');
    const open = await reopenableInput(file);
    const [reader, indexKeys] = [new PairReader(), new IndexKeys()];
    const omission: Omission = (pair) =>
      indexKeys.has(pair) ? 'index' : omissionOf(pair, session.isOn('with-leased'));
    try {
      for await (const pair of pairsIn(open(), reader)) indexKeys.add(pair);
    } catch (cause) {
      throw withNote(cause, 'Nothing was imported.');
    }
    if (reader.lacksValues && !session.isOn('allow-empty-values'))
      throw invalidInput(
        'the input has no values, as if it was made with --keys-only. Nothing was imported. To store empty values, pass --allow-empty-values',
      );
    if (reader.isCutShort)
      session.output.err('Warning: the input has only the first keys of its range, as after --limit.\n');
    async function* writes() {
      const modRevision = session.isOn('keep-existing') ? 0 : undefined;
      for await (const pair of pairsIn(open()))
        if (omission(pair) === undefined) yield { key: pair.key, modRevision, put: { value: pair.value } };
    }
    await warnOfQuotas(session, { under: noBytes, writes });
    await checkIndexes(session, writes());
    await writeAll(session, pairsIn(open()), omission);
  }),
};

/** Returns a function that opens the input from its start. A pipe can be read only once, so it is buffered in memory. */
async function reopenableInput(file: string): Promise<() => Readable> {
  if (file !== '-' && statSync(file, { throwIfNoEntry: false })?.isFile()) return () => createReadStream(file);
  const chunks = file === '-' ? await readChunks() : await createReadStream(file).toArray();
  return () => Readable.from(chunks);
}

async function* pairsIn(input: Readable, reader = new PairReader()): AsyncIterable<ParsedPair> {
  let lineNumber = 0;
  try {
    for await (const line of textLines(input)) {
      lineNumber++;
      if (line === undefined || line.includes('\0')) throw invalidInput(`line ${lineNumber} is not UTF-8`);
      yield* reader.add(line);
    }
    reader.end();
  } catch (cause) {
    if (!(cause instanceof InvalidRecord)) throw cause;
    const reason = cause.reason && ` (${visibleText(cause.reason)})`;
    throw invalidInput(`line ${cause.line} is not {"key":"...","value":"..."}: ${visibleText(cause.excerpt)}${reason}`);
  }
}

/** etcd 3.7 leaves the lease out of a response without values, unless that is sorted by value. */
const leasesOnly = { keysOnly: true, sortTarget: RangeRequestSortTarget.VALUE };

/** What protects the stored keys that have a lease, which a put removes. Undefined if the user may not read all. */
async function leasedAmong(
  keys: readonly Bytes[],
  send: SendTxn,
): Promise<Map<Bytes, Protection | undefined> | undefined> {
  try {
    const stored = await runSteps(lookUp(keys, leasesOnly), send);
    const leased = keys.filter((_, at) => (stored[at]?.lease ?? 0n) !== 0n);
    // A semaphore's key is recognized by its value.
    const pairs = await runSteps(lookUp(leased), send);
    return new Map(leased.map((key, at) => [key, protectionOf(pairs[at])]));
  } catch (cause) {
    if (cause instanceof EtcdError && cause.is('permissionDenied')) return undefined;
    throw cause;
  }
}

/** Writes the pairs in order. Prints how many were written, even after a failure or an interrupt. */
async function writeAll(session: Session, pairs: AsyncIterable<ParsedPair>, omission: Omission): Promise<void> {
  await session.channel();
  const signal = cancelSignal();
  const modRevision = session.isOn('keep-existing') ? 0 : undefined;
  const cluster = session.bulkCaller(signal);
  const sparesLeased = modRevision === undefined && !session.isOn(forceLeasedFlag.name);
  const counts = { put: 0, kept: 0, leased: 0, index: 0, lock: 0, spared: 0, unchecked: 0 };
  const sparedNames: string[] = [];
  const spare = (key: Bytes) => {
    if (sparedNames.length < keyLinesMax) sparedNames.push(visibleText(key));
    return 'spared' as const;
  };
  let pending: ParsedPair[] = [];
  let stored: Map<Bytes, Protection | undefined> | undefined = new Map();
  const writer = new BatchWriter(invalidatingIndexes(session, cluster), ({ key }, outcome) => {
    if (stored === undefined) counts.unchecked++;
    counts[outcome === 'written' ? 'put' : sparesLeased ? spare(key) : 'kept']++;
    pending.shift();
  });
  const leaveOut = (reasonOf: (pair: ParsedPair) => keyof typeof counts | undefined) => {
    pending = pending.filter((pair) => {
      const reason = reasonOf(pair);
      if (reason !== undefined) counts[reason]++;
      return reason === undefined;
    });
  };
  try {
    for await (pending of batchesOf(pairs)) {
      leaveOut(omission);
      signal.throwIfAborted();
      const keys = pending.map(({ key }) => key);
      if (modRevision === undefined) stored = await leasedAmong(keys, (txn) => cluster.call(kvService.txn, txn));
      if (stored === undefined && sparesLeased)
        throw new Failure(
          `permission denied: without read permission, the import cannot tell whether a key has a lease. To overwrite keys regardless, add --${forceLeasedFlag.name}.`,
          exitCode.error,
        );
      leaveOut(({ key }) =>
        stored?.get(key) === 'lock' ? 'lock' : sparesLeased && stored?.has(key) ? spare(key) : undefined,
      );
      await writer.send(pending.map(({ key, value }) => ({ key, modRevision, sparesLeased, put: { value } })));
    }
  } catch (cause) {
    const [next] = pending;
    if (next === undefined) throw cause;
    const isUncertain = cause instanceof EtcdError && cause.is('outcomeUnknown');
    const caveat = isUncertain
      ? ` Starting with that key, up to ${countText(pending.length, 'key')} may also have been written.`
      : '';
    throw withNote(cause, `The import stopped at key ${visibleText(next.key)}.${caveat} It is safe to run it again.`);
  } finally {
    if (counts.unchecked > 0)
      session.output.err(
        `Warning: without read permission, ${countText(counts.unchecked, 'key')} could not be checked for a lease. Overwriting removes it.\n`,
      );
    const skipped = [
      counts.kept && `${counts.kept} already existed`,
      counts.leased && `${counts.leased} had a lease`,
      counts.index && `${counts.index} of indexes, which clients rebuild`,
      counts.spared && `${counts.spared} with a lease now`,
      counts.lock && `${counts.lock} of locks that are in use`,
    ]
      .filter(Boolean)
      .join(', ');
    session.print(`put ${countText(counts.put, 'key')}${skipped && `; left out: ${skipped}`}\n`);
  }
  if (counts.spared > 0)
    throw new Failure(
      `did not overwrite ${countText(counts.spared, 'key')} with a lease:\n${keyLines(sparedNames, counts.spared)}${leasedAdvice}`,
      exitCode.error,
    );
}
