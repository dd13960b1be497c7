/** `quoratectl import`: validates a file of exported keys, then writes them. */

import { createReadStream, statSync } from 'node:fs';
import { Readable } from 'node:stream';
import { type Bytes, noBytes } from '../../../base/bytes.js';
import { countText } from '../../../base/text/count-text.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { EtcdError } from '../../../client/errors.js';
import { kvService, RangeRequestSortTarget } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { bool } from '../../flags.js';
import { BatchWriter } from '../batch-writer.js';
import { cancelSignal } from '../concurrency/interruption.js';
import { badArguments, invalidInput, withNote } from '../failure.js';
import { groups } from '../groups.js';
import { warnOfQuotas } from '../quota-forecast.js';
import { inSession, type Session } from '../session.js';
import { readChunks } from '../stdin.js';
import { batchesOf, InvalidRecord, PairReader, type ParsedPair } from './pair-file.js';
import { lookUp, runSteps } from './relocation.js';
import { textLines } from './text-lines.js';

export const importCommand: Command = {
  use: 'import [file]',
  short: 'Imports keys and values from an export',
  long: `Imports JSON lines such as {"key":"config/a","value":"1"} from a file or standard input.
It also accepts a JSON array of them, and the output of 'etcdctl get -w json'. The whole input is validated before the first write.

Keys that had a lease are skipped, because without it they would never expire.`,
  group: groups.keyValue,
  isExtension: true,
  flags: [
    bool('allow-empty-values', 'import the input even if all of its values are empty'),
    bool('keep-existing', 'do not overwrite existing keys'),
    bool('with-leased', 'also import keys that had a lease, without the lease'),
  ],
  run: inSession(async (session) => {
    const [file = '-'] = session.args;
    if (session.args.length > 1) throw badArguments('import takes at most one file');
    const open = await reopenableInput(file);
    let [hasKeys, hasValues] = [false, false];
    const reader = new PairReader();
    try {
      for await (const { value } of pairsIn(open(), reader)) {
        hasKeys = true;
        hasValues ||= value.length > 0;
      }
    } catch (cause) {
      throw withNote(cause, 'Nothing was imported.');
    }
    async function* pairsToWrite() {
      for await (const pair of pairsIn(open())) if (!pair.hasLease || session.isOn('with-leased')) yield pair;
    }
    if (hasKeys && !hasValues && !session.isOn('allow-empty-values'))
      throw invalidInput(
        'the input has no values, as if it was made with --keys-only. Nothing was imported. To store empty values, pass --allow-empty-values',
      );
    if (reader.isCutShort)
      session.output.err('Warning: the input has only the first keys of its range, as after --limit.\n');
    await warnOfQuotas(session, {
      under: noBytes,
      async *writes() {
        const modRevision = session.isOn('keep-existing') ? 0 : undefined;
        for await (const { key, value } of pairsToWrite()) yield { key, modRevision, put: { value } };
      },
    });
    await writeAll(session, pairsIn(open()));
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

/** The keys that have a lease, which a put removes. Undefined if the user may not read all of them. */
async function leasedAmong(
  session: Session,
  keys: readonly Bytes[],
  signal: AbortSignal,
): Promise<Set<Bytes> | undefined> {
  try {
    const stored = await runSteps(lookUp(keys, leasesOnly), (txn) =>
      session.bulkCaller(signal).call(kvService.txn, txn),
    );
    return new Set(keys.filter((_, at) => (stored[at]?.lease ?? 0n) !== 0n));
  } catch (cause) {
    if (cause instanceof EtcdError && cause.is('permissionDenied')) return undefined;
    throw cause;
  }
}

/** Writes the pairs in order. Prints how many were written, even after a failure or an interrupt. */
async function writeAll(session: Session, pairs: AsyncIterable<ParsedPair>): Promise<void> {
  await session.channel();
  const signal = cancelSignal();
  const modRevision = session.isOn('keep-existing') ? 0 : undefined;
  const counts = { put: 0, kept: 0, leased: 0, detached: 0, unchecked: 0 };
  let pending: ParsedPair[] = [];
  let detaching: Set<Bytes> | undefined = new Set();
  const writer = new BatchWriter(session.bulkCaller(signal), ({ key }, outcome) => {
    if (detaching === undefined) counts.unchecked++;
    else if (detaching.has(key)) counts.detached++;
    counts[outcome === 'written' ? 'put' : 'kept']++;
    pending.shift();
  });
  try {
    for await (const batch of batchesOf(pairs)) {
      pending = batch.filter(({ hasLease }) => !hasLease || session.isOn('with-leased'));
      counts.leased += batch.length - pending.length;
      signal.throwIfAborted();
      if (modRevision === undefined)
        detaching = await leasedAmong(
          session,
          pending.map(({ key }) => key),
          signal,
        );
      await writer.send(pending.map(({ key, value }) => ({ key, modRevision, put: { value } })));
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
    if (counts.detached > 0)
      session.output.err(
        `Warning: overwriting removed the lease of ${countText(counts.detached, 'key')}, which will no longer expire.\n`,
      );
    if (counts.unchecked > 0)
      session.output.err(
        `Warning: without read permission, ${countText(counts.unchecked, 'key')} could not be checked for a lease. Overwriting removes it.\n`,
      );
    const skipped = [counts.kept && `${counts.kept} already existed`, counts.leased && `${counts.leased} had a lease`]
      .filter(Boolean)
      .join(', ');
    session.print(`put ${countText(counts.put, 'key')}${skipped && `; left out: ${skipped}`}\n`);
  }
}
