/** `quoratectl history`: prints every change to a key since the last compaction. */
import { visibleText } from '../../../base/text/visible-text.js';
import type { Event } from '../../../gen/api.js';
import { EventEventType } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { bool } from '../../flags.js';
import { badFeature } from '../failure.js';
import { groups } from '../groups.js';
import { keyRange } from '../kv/key-range.js';
import { inSession, type Session } from '../session.js';
import { cancellationOf, ResponseWatch } from '../watch/response-watch.js';
import { briefValue, fieldLines, showSecretsFlag } from './kubernetes.js';

/** How often to repeat the progress request, which a member ignores until it has sent all past events. */
const progressIntervalMs = 50;

export const historyCommand: Command = {
  use: 'history <key>',
  short: 'Prints every change to a key since the last compaction',
  group: groups.keyValue,
  isExtension: true,
  flags: [bool('prefix', 'treat the key as a prefix'), showSecretsFlag],
  run: inSession(async (session) => {
    const key = session.onlyArgument('history requires exactly one key');
    if (session.format !== 'simple') throw badFeature(`${session.format} not supported as output format`);
    const isPrefix = session.isOn('prefix');
    for await (const event of eventsOf(session, key, isPrefix))
      session.print([eventLine(event, isPrefix), fieldLines(event.prevKv, event.kv, session.isOn('show-secrets'))]);
  }),
};

/** Formats an event, such as `revision 12  config/a  {"port":1}`. */
function eventLine({ type, kv }: Event, withKey: boolean): string {
  const key = kv === undefined || !withKey ? '' : `${visibleText(kv.key)}  `;
  const value = kv === undefined || type === EventEventType.DELETE ? '(deleted)' : briefValue(kv);
  return `revision ${kv?.modRevision}  ${key}${value}\n`;
}

async function* eventsOf(session: Session, key: string, isPrefix: boolean): AsyncGenerator<Event> {
  const range = keyRange([key], isPrefix, false);
  const channel = await session.channel();
  let startRevision = 1;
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
        yield* next.events;
      }
      return;
    } finally {
      clearInterval(progressTimer);
      watch.close();
    }
  }
}
