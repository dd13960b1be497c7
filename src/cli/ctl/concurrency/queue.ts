/** `quoratectl queue`: shows the items of a work queue, and retries or removes those that have failed. */
import type { Bytes } from '../../../base/bytes.js';
import { countText } from '../../../base/text/count-text.js';
import { visibleJson, visibleText } from '../../../base/text/visible-text.js';
import { durationParts } from '../../../diagnosis/template.js';
import type { FoundItem } from '../../../recipes/queue/finder.js';
import { idOf, uuidOf } from '../../../recipes/queue/item-id.js';
import { queue } from '../../../recipes/queue/queue.js';
import type { Command } from '../../command-tree.js';
import { jsonField } from '../data/pair-line.js';
import { previewText } from '../data/plain-text.js';
import { badArguments, badFeature, exitCode, Failure, withNote } from '../failure.js';
import { groups } from '../groups.js';
import { printListing } from '../listing.js';
import { inSession, type Session } from '../session.js';

const states = ['running', 'failed', 'ready', 'delayed'] as const;

/** An item without an ID goes by the UUID in its key. */
const nameOf = (key: string): string | undefined => idOf(key) ?? uuidOf(key);

async function open(session: Session, name: string) {
  const etcd = await session.etcd();
  await session.logIn();
  return { jobs: queue(etcd, name), options: { timeoutMs: session.durationMs('command-timeout') } };
}

async function show(session: Session): Promise<void> {
  const name = session.onlyArgument("queue show needs the queue's name as its only argument");
  const [state, limit] = [session.text('state'), session.number('limit')];
  const shown = states.filter((each) => !session.isGiven('state') || each === state);
  if (shown.length === 0) throw badArguments(`--state must be one of ${states.join(', ')}`);
  const { jobs, options } = await open(session, name);
  const counts = await jobs.counts(options);
  const items = [];
  for (const each of shown) {
    let listed = 0;
    for await (const item of jobs.finder.list(each, options)) {
      items.push(await describe(session, item));
      if (++listed === limit) break;
    }
    if (listed === limit && counts[each] > limit)
      session.output.err(`Only ${limit} of ${counts[each]} ${each} items are listed. Use --limit=0 for all.\n`);
  }
  if (session.format === 'simple' || session.format === 'table')
    session.print(`${states.map((each) => `${counts[each]} ${each}`).join(', ')}\n`);
  printListing(session, {
    headers: ['ITEM', 'STATE', 'ATTEMPTS', 'HOST', 'TIME', 'VALUE', 'ERROR'],
    rows: items.map(({ row }) => row),
    json: { counts, items: items.map(({ json }) => json) },
  });
}

async function describe(session: Session, item: FoundItem<Uint8Array>) {
  const { id, state, attempts, host, dueAt, valueBytes } = item;
  const { error, failedAt } = item.state === 'failed' ? item : { error: undefined, failedAt: undefined };
  const name = nameOf(item.pair.key) ?? '-';
  const startedAt = state === 'running' ? (item.startedAt ?? (await writeTimeOf(session, item))) : undefined;
  const ageSeconds = startedAt && Math.max(0, secondsSince(startedAt));
  const time =
    (ageSeconds !== undefined && `for ${spanText(ageSeconds)}`) ||
    (dueAt && `in ${spanText(-secondsSince(dueAt))}`) ||
    (failedAt && `${spanText(secondsSince(failedAt))} ago`);
  const details = { host, startedAt, ageSeconds, dueAt, failedAt, error };
  return {
    row: [name, state, `${attempts}`, host ?? '-', time ?? '-', previewText(valueBytes as Bytes), error ?? '-'],
    // Keep no value that is not printed, because each may have a megabyte.
    json: session.format === 'json' && {
      name,
      id,
      state,
      attempts,
      ...details,
      ...jsonField('value', valueBytes as Bytes),
    },
  };
}

/** Asks the cluster when an item was taken, if its worker has not recorded that. etcd does not know. */
async function writeTimeOf(session: Session, { pair }: FoundItem<Uint8Array>): Promise<Date | undefined> {
  const { history } = await session.etcd();
  const options = { timeoutMs: session.durationMs('command-timeout') };
  return (await history.writes([pair.modRevision], options).catch(() => []))[0]?.notBefore;
}

const secondsSince = (time: Date): number => Math.round((Date.now() - time.getTime()) / 1000);

const spanText = (seconds: number): string => durationParts(seconds).join('');

const actions = { retry: 'retried', remove: 'removed' } as const;

async function change(session: Session, action: keyof typeof actions): Promise<void> {
  const [name, ...named] = session.args;
  if (name === undefined || session.isOn('all') === named.length > 0)
    throw badArguments(`queue ${action} needs the queue's name, and either items or --all`);
  const { jobs, options } = await open(session, name);
  const { format } = session;
  if (format !== 'simple' && format !== 'json')
    throw badFeature(`${format} not supported as output format: use simple or json`);
  const wanted = new Set(named);
  const isWanted = (key: string) => session.isOn('all') || wanted.has(nameOf(key) ?? '');
  const changed: string[] = [];
  const summary = () => `${countText(changed.length, 'failed item')} ${actions[action]}`;
  try {
    for await (const item of jobs.finder.list('failed', options, isWanted))
      if (await item[action](options)) changed.push(nameOf(item.pair.key) ?? '-');
  } catch (cause) {
    throw withNote(cause, `${summary()} before this error.`);
  }
  session.print(`${format === 'json' ? visibleJson(JSON.stringify({ [actions[action]]: changed })) : summary()}\n`);
  for (const each of changed) wanted.delete(each);
  if (wanted.size > 0)
    throw new Failure(visibleText(`queue ${name} has no failed item ${[...wanted].join(', ')}`), exitCode.error);
}

const changeCommand = (action: keyof typeof actions, short: string): Command => ({
  use: `${action} <queue> [item...]`,
  short,
  long: `${short}. Name each item as "queue show" lists it, or pass --all.`,
  flags: [{ name: 'all', type: 'bool', fallback: 'false', help: `${action} all failed items` }],
  run: inSession((session) => change(session, action)),
});

export const queueCommand: Command = {
  use: 'queue <subcommand>',
  short: 'Shows the work queues of quorate/recipes, and retries or removes failed items',
  group: groups.concurrency,
  isExtension: true,
  flags: [],
  commands: [
    {
      use: 'show <queue>',
      short: "Shows a queue's counts and items",
      long: `Shows a queue's counts and items, with the host and the age of each running one. An item is listed by its ID, or by a UUID if it has none.

The queue's name includes the namespace of its clients, such as app/mails.`,
      flags: [
        {
          name: 'state',
          type: 'string',
          fallback: '',
          choices: states,
          help: `list only the items in this state: ${states.join(', ')}`,
        },
        { name: 'limit', type: 'uint', fallback: '20', help: 'the most items to list for each state, or 0 for all' },
      ],
      run: inSession(show),
    },
    changeCommand('retry', 'Returns failed items to their queue, with all their attempts'),
    changeCommand('remove', 'Deletes failed items'),
  ],
};
