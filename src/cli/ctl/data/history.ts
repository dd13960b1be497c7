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
import { briefValue, fieldLines, isSecret, showSecretsFlag } from './kubernetes.js';
import { jsonField } from './pair-line.js';
import { pastEvents } from './past-events.js';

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
    const request = { ...keyRange([key], session.isOn('prefix'), false), prevKv: true };
    const onCompacted = (revision: number) =>
      session.output.err(`Changes before revision ${revision} were compacted.\n`);
    const events = pastEvents(await session.channel(), request, { afterRevision, onCompacted });
    for await (const change of withWrites(session, events)) session.print(format(change, session));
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
