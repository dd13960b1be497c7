/**
 * Adds connection flags to the commands that `quoratectl` suggests.
 *
 * Invariant: a suggested command reaches the cluster that the running command has reached, or is refused, whatever
 * context is current when it is pasted. It never contains a password or a token.
 */
import { withoutCredentials } from '../../../base/redact.js';
import { shellCommand } from '../../../base/shell-word.js';
import { usesDiscovery } from '../connect.js';
import { variablesOf } from '../environment.js';
import type { Session } from '../session.js';
import { contextFlags } from './context-file.js';
import { isListedIn } from './selection.js';

/** Completes a command line that begins with `quoratectl`, and returns any other as it is. */
export type Addressing = (command: string) => string;

const program = 'quoratectl';
const placeFlags = ['endpoints', 'discovery-srv', 'discovery-srv-name'];
const accessFlags = contextFlags.filter((flag) => !placeFlags.includes(flag) && flag !== 'password-file');

export function addressingOf(session: Session): Addressing {
  session.configure();
  // If the user's endpoints lead to several clusters, only the user can say which one is meant.
  const placeholder = session.endpointsByCluster.size > 1 ? 'URL' : undefined;
  return (command) => {
    if (!command.startsWith(`${program} `)) return command;
    const own = flagsIn(command);
    const endpoints = own.get('endpoints') ?? placeholder;
    const connection = { ...connectionOf(session, endpoints), ...(endpoints !== undefined && { endpoints }) };
    const flags = Object.entries(connection).filter(([flag]) => !own.has(flag));
    // A flag is refused beside a variable with another value. Discovery would win over the endpoints.
    const overruled = [...own.keys(), ...(endpoints === undefined ? [] : ['endpoints', 'discovery-srv'])];
    const unset = [...new Set(overruled)]
      .flatMap((flag) => variablesOf(process.env, flag))
      .map((variable) => `-u ${variable} `);
    const start = `${unset.length > 0 ? 'env ' : ''}${unset.join('')}${program}`;
    return shellCommand(start, Object.fromEntries(flags)) + command.slice(program.length);
  };
}

/** `member` has the endpoints of a command that is meant for certain members. */
function connectionOf(session: Session, member: string | undefined): Record<string, string> {
  const context = session.text('context');
  const usesContext = context !== '' && (member === undefined || isListedIn(context, member));
  const isTyped = (flag: string) => session.line.given.has(flag);
  // Credentials in variables stay there, because they may include a password.
  const isOfContext = (flag: string) => session.isGiven(flag) && variablesOf(process.env, flag).length === 0;
  const access = accessFlags.filter((flag) => isTyped(flag) || (!usesContext && isOfContext(flag)));
  const place = usesContext
    ? ['context', ...placeFlags.filter(isTyped)]
    : member !== undefined
      ? []
      : !usesDiscovery(session)
        ? ['endpoints']
        : // An empty name is printed too, so that a variable with another one is refused.
          placeFlags.filter((flag) => flag !== 'endpoints' || session.isGiven(flag));
  const shown = (flag: string) =>
    flag === 'user' ? session.text(flag).replace(/:.*/s, '') : withoutCredentials(session.text(flag));
  return Object.fromEntries([...place, ...access].map((flag) => [flag, shown(flag)]));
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

/** Completes the command that a line of advice ends with. Commands that need no cluster are left alone. */
export const addressedLine = (line: string, address: Addressing): string =>
  line.replace(/(?<=^|: |run )quoratectl (?!migrate (?:statefulset|check --data-dir))[a-z].*/s, address);
