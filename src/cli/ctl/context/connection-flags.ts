/**
 * Adds connection flags to the commands that `quoratectl` suggests.
 *
 * Invariant: a suggested command reaches the cluster that the running command has reached, or is rejected, whatever
 * context is current when it is pasted. It never contains a password or a token.
 */
import { withoutCredentials } from '../../../base/text/redact.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import { usesDiscovery } from '../connect.js';
import { variablesOf } from '../environment.js';
import type { Session } from '../session.js';
import { contextFlags } from './context-file.js';
import { isListedIn } from './selection.js';

/** Adds connection flags to a command line that begins with `quoratectl`. Returns other lines unchanged. */
export type AddConnectionFlags = (command: string) => string;

const program = 'quoratectl';
const endpointFlags = ['endpoints', 'discovery-srv', 'discovery-srv-name'];
const accessFlags = contextFlags.filter((flag) => !endpointFlags.includes(flag) && flag !== 'password-file');

export function connectionFlagsOf(session: Session): AddConnectionFlags {
  session.configure();
  // If the user's endpoints lead to several clusters, only the user can say which one is meant.
  const placeholder = session.endpointsByCluster.size > 1 ? 'URL' : undefined;
  return (command) => {
    if (!command.startsWith(`${program} `)) return command;
    const existing = flagsIn(command);
    const endpoints = existing.get('endpoints') ?? placeholder;
    const connection = { ...connectionOf(session, endpoints), ...(endpoints !== undefined && { endpoints }) };
    const flags = Object.entries(connection).filter(([flag]) => !existing.has(flag));
    // Unset variables that would conflict with a flag, and discovery, which would override the endpoints.
    const overridden = [...existing.keys(), ...(endpoints === undefined ? [] : ['endpoints', 'discovery-srv'])];
    const unset = [...new Set(overridden)]
      .flatMap((flag) => variablesOf(process.env, flag))
      .map((variable) => `-u ${variable} `);
    const start = `${unset.length > 0 ? 'env ' : ''}${unset.join('')}${program}`;
    return shellCommand(start, Object.fromEntries(flags)) + command.slice(program.length);
  };
}

/** Returns the connection flags. `endpoints` is set if the command targets specific members. */
function connectionOf(session: Session, endpoints: string | undefined): Record<string, string> {
  const context = session.text('context');
  const usesContext = context !== '' && (endpoints === undefined || isListedIn(context, endpoints));
  const isOnCli = (flag: string) => session.line.given.has(flag);
  // Do not copy credentials from environment variables into the command, because they may include a password.
  const isFromContext = (flag: string) => session.isGiven(flag) && variablesOf(process.env, flag).length === 0;
  const access = accessFlags.filter((flag) => isOnCli(flag) || (!usesContext && isFromContext(flag)));
  const target = usesContext
    ? ['context', ...endpointFlags.filter(isOnCli)]
    : endpoints !== undefined
      ? []
      : !usesDiscovery(session)
        ? ['endpoints']
        : // Print `--discovery-srv-name` even if empty, so that a conflicting variable is rejected.
          endpointFlags.filter((flag) => flag !== 'endpoints' || session.isGiven(flag));
  const redacted = (flag: string) =>
    flag === 'user' ? session.text(flag).replace(/:.*/s, '') : withoutCredentials(session.text(flag));
  return Object.fromEntries([...target, ...access].map((flag) => [flag, redacted(flag)]));
}

/** The `--name=value` flags of a command that `shellCommand` has built. Quoted arguments are skipped. */
function flagsIn(command: string): ReadonlyMap<string, string> {
  const words: readonly string[] = command.match(/(?:'[^']*'|\\.|[^\s'\\])+/g) ?? [];
  const flags = words.slice(0, words.includes('--') ? words.indexOf('--') : undefined).flatMap((word) => {
    const [, name, value = ''] = /^--([\w-]+)=(.*)$/s.exec(word) ?? [];
    return name === undefined ? [] : [[name, value.replace(/^'(.*)'$/s, '$1')] as const];
  });
  return new Map(flags);
}

/** Adds connection flags to the command at the end of a line of advice, unless that command needs no cluster. */
export const addFlagsToAdvice = (line: string, addFlags: AddConnectionFlags): string =>
  line.replace(/(?<=^|: |run )quoratectl (?!migrate (?:statefulset|check --data-dir))[a-z].*/s, addFlags);
