/** `quoratectl watch` */

import { noBytes } from '../../../base/bytes.js';
import { quote, quoteBytes } from '../../../base/text/go-text.js';
import type { JsonOut } from '../../../base/text/json.js';
import { Event, EventEventType, type KeyValue, ResponseHeader, WatchResponse } from '../../../gen/api.js';
import { errors } from '../../../wire/errors.js';
import { readFlags } from '../../command-flags.js';
import type { Command, CommandFlag, FlagValues } from '../../command-tree.js';
import { bool, int } from '../../flags.js';
import { limitArguments } from '../argument-limit.js';
import { runChild } from '../child.js';
import { decodeFlags, pairStyleOf } from '../data/kubernetes.js';
import { badArguments, exitCode, Failure, goErrorText, invalidInput } from '../failure.js';
import { field, headerFields, pairFields } from '../fields.js';
import { groups } from '../groups.js';
import { globFlag, globRange } from '../kv/glob.js';
import { keyRange } from '../kv/key-range.js';
import { type PairStyle, pairText } from '../kv/pair-text.js';
import { wordsOf } from '../kv/words.js';
import { messageJson } from '../message-json.js';
import { messageFormats, type Printable } from '../printable.js';
import { inSession, type Session } from '../session.js';
import { readLine } from '../stdin.js';
import { keysFromEnvironment, type WatchArguments, watchArguments } from './arguments.js';
import { ResponseWatch } from './response-watch.js';

const watchFlags: readonly CommandFlag[] = [
  { ...bool('interactive', 'Interactive mode'), short: 'i' },
  bool('prefix', 'Watch on a prefix if prefix is set'),
  globFlag,
  int('rev', 'Revision to start watching'),
  bool('prev-kv', 'get the previous key-value pair before the event happens'),
  bool('progress-notify', 'get periodic watch progress notification from server'),
];

export const watchCommand: Command = {
  use: 'watch [options] [key or prefix] [range_end] [--] [exec-command arg1 arg2 ...]',
  short: 'Watches events stream on keys or prefixes',
  group: groups.keyValue,
  flags: [...watchFlags, ...decodeFlags],
  run: inSession(async (session) => {
    const envKeys = keysFromEnvironment();
    if (session.isOn('interactive')) return runInteractive(session, envKeys);
    const parsed = watchArguments(session.line.argv, session.args, envKeys);
    await printResponses(session, await startWatch(session, parsed, session.flags), parsed.program);
    throw new Failure('watch is canceled by the server', exitCode.interrupted);
  }),
};

async function startWatch(session: Session, { keys }: WatchArguments, flags: FlagValues): Promise<ResponseWatch> {
  const isPrefix = flags.get('prefix') === 'true';
  if (keys.length === 2 && isPrefix) throw badArguments('`range_end` and `--prefix` are mutually exclusive');
  const range = globRange(keys, flags) ?? keyRange(keys, isPrefix, false);
  return new ResponseWatch(await session.channel(), {
    ...range,
    startRevision: Number(flags.get('rev')),
    prevKv: flags.get('prev-kv') === 'true',
    progressNotify: session.isOn('progress-notify') || flags.get('progress-notify') === 'true',
  });
}

/** Prints responses until the server cancels the watch. */
async function printResponses(session: Session, watch: ResponseWatch, program: readonly string[]): Promise<void> {
  if (program.length > 0) session.output.becomeLog?.();
  try {
    const style = pairStyleOf(session);
    for (let response = await watch.next(); response !== undefined; response = await watch.next()) {
      const { events, canceled, header } = response;
      if (canceled) session.output.err(`watch was canceled (${reasonOf(response)})\n`);
      else if (events.length === 0) session.print(`progress notify: ${header?.revision}\n`);
      session.show(formatWatch(response, style));
      if (program.length > 0) await execPerEvent(session, response, program);
    }
  } finally {
    watch.close();
  }
}

function reasonOf({ compactRevision, cancelReason }: WatchResponse): string {
  return compactRevision > 0 ? errors.compacted.text : cancelReason || errors.futureRevision.text;
}

async function execPerEvent(session: Session, { events, header }: WatchResponse, program: readonly string[]) {
  for (const event of events) {
    const failure = await runChild(program, {
      ETCD_WATCH_REVISION: String(header?.revision ?? 0),
      ETCD_WATCH_EVENT_TYPE: quote(typeOf(event)),
      ETCD_WATCH_KEY: quoteBytes(event.kv?.key ?? noBytes),
      ETCD_WATCH_VALUE: quoteBytes(event.kv?.value ?? noBytes),
    });
    if (failure === undefined) continue;
    session.output.err(`command [${program.map(quote).join(' ')}] error (${failure.text})\n`);
    throw new Failure('', exitCode.error);
  }
}

/** Runs interactive mode: reads `watch` and `progress` commands until the input ends. */
async function runInteractive(session: Session, envKeys: readonly string[]): Promise<never> {
  limitArguments('watch --interactive', session.args, 0);
  const unused = ['prefix', 'glob', 'rev', 'prev-kv'].find((flag) => session.isGiven(flag));
  if (unused !== undefined) throw badArguments(`with --interactive, --${unused} belongs on each line of the input`);
  const watches: ResponseWatch[] = [];
  const failed = new Promise<never>((_resolve, reject) => {
    const listen = async () => {
      for (;;) {
        const line = await readLine();
        if (!line.endsWith('\n')) throw invalidInput('error reading watch request line: EOF');
        const started = await handleLine(session, line.slice(0, -1), watches, envKeys);
        if (started === undefined) continue;
        watches.push(started.watch);
        printResponses(session, started.watch, started.program).catch(reject);
      }
    };
    listen().catch(reject);
  });
  return failed;
}

async function handleLine(
  session: Session,
  line: string,
  watches: readonly ResponseWatch[],
  envKeys: readonly string[],
): Promise<{ readonly watch: ResponseWatch; readonly program: readonly string[] } | undefined> {
  const [command, ...words] = wordsOf(line);
  const printInvalid = (text: string) => void session.output.err(`Invalid command${text}\n`);
  if (command === undefined) return printInvalid(`: ${line} (watch and progress supported)`);
  if (command === 'progress') {
    if (words.length > 0) return printInvalid(` ${line} (progress takes no arguments)`);
    for (const watch of watches) watch.requestProgress();
    return undefined;
  }
  if (command !== 'watch') return printInvalid(` ${line} (only support watch)`);
  if (words.length === 0 && envKeys.length === 0) return printInvalid(` ${line} (command type or key is not provided)`);
  const flags = readFlags(words, watchFlags);
  if (typeof flags === 'string') throw badArguments(flags);
  const parsed = watchArguments(words, flags.args, envKeys);
  try {
    return { watch: await startWatch(session, parsed, flags.values), program: parsed.program };
  } catch (cause) {
    return printInvalid(` ${line} (${goErrorText(cause)})`);
  }
}

const typeOf = ({ type }: Event): 'PUT' | 'DELETE' => (type === EventEventType.PUT ? 'PUT' : 'DELETE');

function formatWatch(response: WatchResponse, style: PairStyle): Printable {
  const { header, events, compactRevision, canceled, created, cancelReason } = response;
  const eventsJson = () => events.map((event): JsonOut => messageJson(Event, event));
  return {
    simple: () =>
      events.map((event) => [
        `${typeOf(event)}\n`,
        event.prevKv === undefined ? '' : pairText(event.prevKv, style),
        pairText(event.kv as KeyValue, style),
      ]),
    fields: () => [
      headerFields(header, style.isHex),
      ...events.map((event) => [
        field('Type', typeOf(event)),
        event.prevKv === undefined ? '' : pairFields('Prev', event.prevKv, style.isHex),
        pairFields('', event.kv as KeyValue, style.isHex),
      ]),
    ],
    ...messageFormats(WatchResponse, { ...response, watchId: 0, cancelReason: '' }),
    json: () => ({
      Header: header && messageJson(ResponseHeader, header),
      Events: events.length === 0 ? null : eventsJson(),
      CompactRevision: compactRevision,
      Canceled: canceled,
      Created: created,
      CancelReason: cancelReason,
    }),
  };
}
