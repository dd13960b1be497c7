/** `quoratectl context`: saves how to reach a cluster under a name, and switches between clusters. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { errorText } from '../../../base/error-text.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import { visibleText } from '../../../base/text/visible-text.js';
import type { Command } from '../../command-tree.js';
import { bool, text } from '../../flags.js';
import { openChannel } from '../connect.js';
import { badArguments } from '../failure.js';
import { groups } from '../groups.js';
import { printListing } from '../listing.js';
import { readPasswordFile } from '../passwords.js';
import { inSession, type Session } from '../session.js';
import {
  type Context,
  contextFlags,
  fileFlags,
  readContexts,
  requireContext,
  targetOf,
  withContextsLocked,
  writeContexts,
} from './context-file.js';

const changingContexts = (action: (session: Session) => Promise<void>) =>
  inSession((session) => withContextsLocked(() => action(session)));

const addCommand: Command = {
  use: 'add <name>',
  short: 'Saves endpoints, certificates and a user under a name',
  long: `Saves --endpoints, --cacert, --cert, --key and --user under a name, along with the flags for discovery and insecure connections.
Only flags are saved, not environment variables. Without --password-file, each command asks for the user's password.`,
  example:
    '  quoratectl context add prod --endpoints https://10.0.0.1:2379 --cacert ca.crt --user root --password-file root.password',
  flags: [
    text('password-file', 'file with the password of --user'),
    bool('overwrite', 'replace a context of the same name'),
  ],
  run: changingContexts(async (session) => {
    const name = session.onlyArgument('context add takes one name');
    if (!/^[\p{L}\p{N}][\p{L}\p{N}\p{M}._@:/-]{0,127}$/u.test(name))
      throw badArguments(
        'the name of a context has up to 128 letters, digits and ._@:/- and begins with a letter or digit',
      );
    const context = await contextOf(session);
    const { current, contexts } = readContexts();
    if (contexts.has(name) && !session.isOn('overwrite'))
      throw badArguments(`the context ${name} exists. To replace it, add --overwrite`);
    await writeContexts({ current, contexts: new Map([...contexts, [name, context]]) });
    const next = name === current ? '' : ` To switch to it: ${shellCommand('quoratectl context use', name)}`;
    session.print(`Context ${name} saved.${next}\n`);
  }),
};

async function contextOf(session: Session): Promise<Context> {
  const user = session.text('user');
  const isSecret = session.isGiven('password') || session.isGiven('auth-jwt-token');
  if (isSecret || user.includes(':') || /:\/\/[^,]*@/.test(session.text('endpoints').replace(/unixs?:[^,]*/g, '')))
    throw badArguments('a context holds no password or token. Use --user NAME and --password-file FILE');
  if (session.isGiven('password-file') && user === '') throw badArguments('--password-file requires --user');
  if (session.isGiven('cert') !== session.isGiven('key')) throw badArguments('--cert and --key must be given together');
  const given = contextFlags.filter((flag) => session.isGiven(flag));
  const context = Object.fromEntries(given.map((flag) => [flag, settingOf(session, flag)]));
  if (targetOf(context) === '') throw badArguments('context add requires --endpoints or --discovery-srv');
  // This checks the endpoints and certificates. A channel connects only on its first call.
  if (!session.isGiven('discovery-srv')) (await openChannel(session, {})).close();
  return context;
}

/** Returns the value to save for `flag`. A file must be readable, and is saved as an absolute path. */
function settingOf(session: Session, flag: string): string {
  const value = session.text(flag);
  if (!fileFlags.includes(flag)) return value;
  try {
    if (flag === 'password-file') readPasswordFile(session, value);
    else readFileSync(value);
  } catch (cause) {
    throw badArguments(`--${flag}: ${errorText(cause)}`);
  }
  return resolve(value);
}

const useCommand: Command = {
  use: 'use <name>',
  short: 'Makes a context the current one',
  flags: [bool('none', 'use no context, and so the default endpoint')],
  run: changingContexts(async (session) => {
    if (session.args.length !== (session.isOn('none') ? 0 : 1))
      throw badArguments('context use takes one name, or --none');
    const [name] = session.args;
    const all = readContexts();
    const target = name === undefined ? undefined : targetOf(requireContext(all, name));
    await writeContexts({ ...all, current: name ?? '' });
    session.print(
      `${visibleText(target === undefined ? 'No context is in use.' : `Using context ${name} (${target}).`)}\n`,
    );
    warnOfVariables(session);
  }),
};

function warnOfVariables({ output }: Session): void {
  for (const [variable, value] of Object.entries(process.env))
    if (value && /^(ETCD|QUORATE)CTL_(ENDPOINTS|DISCOVERY_SRV|CONTEXT)$/.test(variable))
      output.err(`Warning: ${variable} is set, and wins over the current context.\n`);
}

const listCommand: Command = {
  use: 'list',
  short: 'Lists the contexts, and marks the current one',
  flags: [],
  run: inSession(async (session) => {
    if (session.args.length > 0) throw badArguments('context list takes no arguments');
    const { current, contexts } = readContexts();
    const sorted = [...contexts].sort(([a], [b]) => (a < b ? -1 : 1));
    printListing(session, {
      headers: ['CURRENT', 'NAME', 'USER', 'ENDPOINTS'],
      rows: sorted.map(([name, context]) => [name === current ? '*' : '', name, context.user ?? '', targetOf(context)]),
      json: { current, contexts: Object.fromEntries(sorted) },
    });
    if (contexts.size === 0) session.output.err('There are no contexts. See quoratectl context add --help.\n');
    else warnOfVariables(session);
  }),
};

const removeCommand: Command = {
  use: 'remove <name>',
  short: 'Removes a context. The files that it names are kept',
  flags: [],
  run: changingContexts(async (session) => {
    const name = session.onlyArgument('context remove takes one name');
    const all = readContexts();
    requireContext(all, name);
    const isCurrent = name === all.current;
    await writeContexts({
      current: isCurrent ? '' : all.current,
      contexts: new Map([...all.contexts].filter(([each]) => each !== name)),
    });
    session.print(`Context ${visibleText(name)} removed.${isCurrent ? ' No context is in use now.' : ''}\n`);
  }),
};

export const contextCommand: Command = {
  use: 'context <subcommand>',
  short: 'Saves how to reach clusters, and switches between them',
  group: groups.utility,
  isExtension: true,
  flags: [],
  commands: [addCommand, useCommand, listCommand, removeCommand],
};
