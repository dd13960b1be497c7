/** `quoratectl config`: shows the members' settings, and changes a few of them for a while. */
import { quote, shortDuration } from '../../../base/text/go-text.js';
import { isClientName, liveFlags } from '../../../diagnosis/settings.js';
import type { Command } from '../../command-tree.js';
import { bool, duration } from '../../flags.js';
import { limitArguments } from '../argument-limit.js';
import { badArguments, exitCode, Failure } from '../failure.js';
import { groups } from '../groups.js';
import { inSession, type Session } from '../session.js';
import { changeMembers } from './change-members.js';
import { getCommand } from './get.js';
import { type Report, resetReport, setReport } from './reports.js';

const forFlag = duration('for', 'how long the change lasts, unless a member restarts first', '1h0m0s');
const yesFlag = bool('yes', 'do not ask before the retention gets shorter');

const setCommand: Command = {
  use: 'set <name>=<value>...',
  short: 'Changes settings on all members for a while',
  long: `Changes settings on all members, until the time is up or a member restarts. It exits with 1 unless every member took the change.

These can be changed: ${liveFlags.join(', ')}.`,
  example: '  quoratectl config set log-level=debug --for 10m',
  flags: [forFlag, yesFlag],
  choices: liveFlags,
  run: inSession(async (session) => {
    const { args } = session;
    if (args.length === 0 || !args.every((word) => word.includes('=')))
      throw badArguments('config set needs NAME=VALUE, such as log-level=debug');
    await set(session, args);
  }),
};

const limitCommand: Command = {
  use: 'limit <client> <requests per second>',
  short: "Limits one client's requests for a while",
  long: `Limits the requests per second that each member takes from one client, until the time is up or the member restarts.

Name the client as top does: user:NAME, cert:NAME or ip:ADDRESS. Deletions, lease renewals and administrative calls are never limited.`,
  example: '  quoratectl config limit user:billing 50 --for 30m',
  flags: [forFlag],
  run: inSession(async (session) => {
    limitArguments('config limit', session.args, 2);
    const [client = '', rate] = session.args;
    if (rate === undefined) throw badArguments('config limit needs a client and a rate, such as user:billing 50');
    if (!isClientName(client)) throw badArguments(`expected user:NAME, cert:NAME or ip:ADDRESS, not ${quote(client)}`);
    if (!/^\d+$/.test(rate)) throw badArguments(`expected a whole number of requests per second, not ${quote(rate)}`);
    await set(session, [`${client}=${rate}`]);
  }),
};

const resetCommand: Command = {
  use: 'reset [name or client]...',
  short: 'Ends changes and limits early',
  long: 'Returns settings to their values at the start, and lifts the limits of clients, on all members.',
  example: '  quoratectl config reset log-level user:billing',
  flags: [bool('all', 'end every change and limit'), yesFlag],
  choices: liveFlags,
  run: inSession(async (session) => {
    const isAll = session.isOn('all');
    if (isAll === session.args.length > 0) throw badArguments('config reset needs either names or --all');
    const parameters = (isAll ? ['*'] : session.args).map((name) => ['reset', name] as const);
    print(session, resetReport(await changeMembers(session, parameters)));
  }),
};

async function set(session: Session, assignments: readonly string[]): Promise<void> {
  if (session.durationMs('for') <= 0) throw badArguments('--for must be above 0, such as 10m');
  const time = shortDuration(session.durationMs('for'));
  const parameters = assignments.map((assignment) => ['set', assignment] as const);
  print(session, setReport(await changeMembers(session, [...parameters, ['for', time]]), time));
}

function print(session: Session, { lines, warnings, error }: Report): void {
  session.print(lines.map((line) => `${line}\n`));
  for (const warning of warnings) session.output.err(`Warning: ${warning}\n`);
  if (error !== undefined) throw new Failure(error, exitCode.error);
}

export const configCommand: Command = {
  use: 'config <subcommand>',
  short: 'Shows and temporarily changes the settings of members',
  group: groups.maintenance,
  isExtension: true,
  flags: [],
  commands: [getCommand, setCommand, limitCommand, resetCommand],
};
