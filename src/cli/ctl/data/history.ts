/** `quoratectl history`: prints every change to a key since the last compaction, with its time and its user. */
import { jsonText } from '../../../base/text/json.js';
import { visibleJson, visibleText } from '../../../base/text/visible-text.js';
import { revisionsPerCallMax, shownTimesMs } from '../../../base/write-times.js';
import { type Event, EventEventType, type KeyValue, type WriteInfo, WriteInfoAuthor } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { bool, text } from '../../flags.js';
import { badArguments, badFeature } from '../failure.js';
import { groups } from '../groups.js';
import { keyRange } from '../kv/key-range.js';
import { revisionAt, unsupportedText, writesOf } from '../kv/write-history.js';
import { inSession, type Session } from '../session.js';
import { cancellationOf, ResponseWatch } from '../watch/response-watch.js';
import { briefValue, fieldLines, isSecret, showSecretsFlag } from './kubernetes.js';
import { jsonField } from './pair-line.js';

/** How often to repeat the progress request, which a member ignores until it has sent all past events. */
const progressIntervalMs = 50;

export const historyCommand: Command = {
  use: 'history <key>',
  short: 'Prints every change to a key since the last compaction, with its time and user',
  group: groups.keyValue,
  isExtension: true,
  flags: [
    bool('prefix', 'treat the key as a prefix'),
    text('since', 'leave out the changes made up to this time, such as 2026-03-01T14:30:00Z or "10m ago"'),
    showSecretsFlag,
  ],
  run: inSession(async (session) => {
    const key = session.onlyArgument('history requires exactly one key');
    session.configure();
    if (session.format !== 'simple' && session.format !== 'json')
      throw badFeature(`${session.format} not supported as output format`);
    if (session.isHex) throw badArguments('history does not support --hex: -w json encodes binary data as base64');
    const afterRevision = session.isGiven('since') ? (await revisionAt(session, 'since')).minRevision : 0;
    const format = session.format === 'json' ? jsonLine : simpleLines;
    for await (const change of withWrites(session, eventsOf(session, key, afterRevision)))
      session.print(format(change, session));
  }),
};

interface Change {
  readonly event: Event & { readonly kv: KeyValue };
  readonly write: Omit<WriteInfo, 'revision'>;
}

const unknownWrite = { notBeforeMs: 0, notAfterMs: 0, author: WriteInfoAuthor.UNKNOWN, user: '' };
const isoTime = (timeMs: number) => new Date(timeMs).toISOString();

/** Formats a change, such as `revision 12  2026-03-01T14:30:00.250Z  ada  config/a  {"port":1}`. */
function simpleLines({ event: { type, kv, prevKv }, write }: Change, session: Session): string {
  const columns = [
    `revision ${kv.modRevision}`,
    shownTimesMs(write).map(isoTime).join('..') || '(time unknown)',
    ...authorColumn(write),
    ...(session.isOn('prefix') ? [visibleText(kv.key)] : []),
    type === EventEventType.DELETE ? '(deleted)' : briefValue(kv),
  ];
  return `${columns.join('  ')}\n${fieldLines(prevKv, kv, session.isOn('show-secrets'))}`;
}

function authorColumn({ author, user }: Change['write']): string[] {
  if (author === WriteInfoAuthor.HIDDEN) return [];
  if (author === WriteInfoAuthor.USER) return [user === '' ? '-' : visibleText(user)];
  return [author === WriteInfoAuthor.LEASE_ENDED ? '(lease ended)' : '(user unknown)'];
}

/** Formats a change as one line of JSON, which leaves out whatever is unknown or hidden. */
function jsonLine({ event: { type, kv }, write }: Change, session: Session): string {
  const isPut = type !== EventEventType.DELETE;
  const showsValue = isPut && (session.isOn('show-secrets') || !isSecret(kv));
  const line = {
    revision: kv.modRevision,
    type: isPut ? 'put' : 'delete',
    ...jsonField('key', kv.key),
    ...(showsValue && jsonField('value', kv.value)),
    ...(write.notBeforeMs > 0 && { notBefore: isoTime(write.notBeforeMs) }),
    ...(write.notAfterMs > 0 && { notAfter: isoTime(write.notAfterMs) }),
    ...(write.author === WriteInfoAuthor.USER && { user: write.user }),
    ...(write.author === WriteInfoAuthor.LEASE_ENDED && { leaseEnded: true }),
  };
  return `${visibleJson(jsonText(line))}\n`;
}

async function* withWrites(session: Session, batches: AsyncIterable<readonly Event[]>): AsyncGenerator<Change> {
  let isSupported = true;
  for await (const batch of batches) {
    for (let at = 0; at < batch.length; at += revisionsPerCallMax) {
      const events = batch.slice(at, at + revisionsPerCallMax).filter((event): event is Change['event'] => !!event.kv);
      const revisions = events.map(({ kv }) => kv.modRevision);
      const writes: readonly WriteInfo[] | undefined = isSupported ? await writesOf(session, revisions) : undefined;
      if (isSupported && writes === undefined) session.output.err(`Warning: ${unsupportedText}.\n`);
      isSupported = writes !== undefined;
      yield* events.map((event, position) => ({ event, write: writes?.[position] ?? unknownWrite }));
    }
  }
}

async function* eventsOf(session: Session, key: string, afterRevision: number): AsyncGenerator<readonly Event[]> {
  const range = keyRange([key], session.isOn('prefix'), false);
  const channel = await session.channel();
  // Start at a revision that exists, because a watch that starts in the future reports no progress.
  let startRevision = Math.max(1, afterRevision);
  for (;;) {
    const watch = new ResponseWatch(channel, { ...range, startRevision, prevKv: true });
    const progressTimer = setInterval(() => watch.requestProgress(), progressIntervalMs);
    try {
      const response = await watch.next();
      if (response !== undefined && response.compactRevision > 0) {
        startRevision = response.compactRevision;
        session.output.err(`Changes before revision ${startRevision} were compacted.\n`);
        continue;
      }
      // A progress notification, which has no events, marks the end of the history.
      for (let next = response; next !== undefined; next = await watch.next()) {
        if (next.canceled) throw cancellationOf(next);
        if (next.events.length === 0) return;
        yield next.events.filter(({ kv }) => (kv?.modRevision ?? 0) > afterRevision);
      }
      return;
    } finally {
      clearInterval(progressTimer);
      watch.close();
    }
  }
}
