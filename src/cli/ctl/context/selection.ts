/**
 * Chooses the context of a command, and the settings that it contributes.
 *
 * Invariants: a context's credentials go only to endpoints that the context lists. And a variable never redirects a
 * command away from a context that the user has named.
 */
import { basename, dirname, resolve } from 'node:path';
import { visibleText } from '../../../base/text/visible-text.js';
import { endpointsOf } from '../../../client/channel/endpoint.js';
import { nameOf } from '../../command-help.js';
import { variablesOf } from '../environment.js';
import { exitCode, Failure } from '../failure.js';
import type { Session } from '../session.js';
import { type Context, contextsPath, fileFlags, readContexts, requireContext, targetOf } from './context-file.js';

/** Maps a context setting to the related flags that, if given, cause it to be dropped. */
const overriddenBy: Readonly<Record<string, readonly string[]>> = {
  cert: ['key'],
  key: ['cert'],
  'insecure-skip-tls-verify': ['cacert'],
  user: ['auth-jwt-token'],
  'password-file': ['user', 'password', 'auth-jwt-token'],
};

const credentialFlags = [
  'cacert',
  'cert',
  'key',
  'insecure-transport',
  'insecure-skip-tls-verify',
  'user',
  'password',
  'password-file',
  'auth-jwt-token',
];

/** Read-only commands. All others, including any added later, print the context that they use. */
const readOnlyCommands =
  /^(get|ls|du|watch|history|diff|export|locks|services|doctor|top|endpoint .*|snapshot save|migrate check|lease (timetolive|keep-alive)|auth status|\w+ (list|get))$/;

/** Returns the flag values that the context adds to those that were given. Sets `context` to the name in use. */
export function contextSettings(session: Session): ReadonlyMap<string, string> {
  const chosen = selectContext(session);
  if (chosen === undefined) return new Map();
  const { name, context } = chosen;
  const isNamed = session.text('context') !== '';
  const mayWrite = !readOnlyCommands.test(session.line.path.slice(1).map(nameOf).join(' '));
  const foreignFlag = foreignEndpointFlag(session, context);
  if (foreignFlag !== undefined) {
    const variable = session.line.given.has(foreignFlag) ? undefined : variablesOf(process.env, foreignFlag).at(-1);
    const reason = visibleText(`${variable ?? `--${foreignFlag}`} names endpoints outside the context ${name}`);
    // Without the context, an SRV name alone would send the command to the default endpoint.
    if (variable !== undefined && (isNamed || !hasTarget(session)))
      throw new Failure(`${reason}: unset the variable${isNamed ? ', or name no context' : ''}`, exitCode.error);
    if (isNamed || (variable !== undefined && mayWrite))
      session.output.err(`Warning: the context is not used, because ${reason}.\n`);
    return new Map(isNamed ? [['context', '']] : []);
  }
  // With its own endpoints and security flags, a command must not inherit from a context that it did not name.
  if (!isNamed && hasTarget(session) && credentialFlags.some((flag) => session.isGiven(flag))) return new Map();
  const target = session.isGiven('endpoints') ? session.text('endpoints') : targetOf(context);
  if (mayWrite) session.output.err(`${visibleText(`Context: ${name} (${target})`)}\n`);
  const settings = Object.entries(context).filter(
    ([flag]) => ![flag, ...(overriddenBy[flag] ?? [])].some((each) => session.isGiven(each)),
  );
  const folder = dirname(contextsPath());
  const values = settings.map(
    ([flag, value]) => [flag, fileFlags.includes(flag) ? resolve(folder, value) : value] as const,
  );
  return new Map([...values, ['context', name]]);
}

const hasTarget = (session: Session): boolean => session.isGiven('endpoints') || session.isGiven('discovery-srv');

function selectContext(session: Session): { readonly name: string; readonly context: Context } | undefined {
  const named = session.text('context');
  if (named !== '') return { name: named, context: requireContext(readContexts(), named) };
  // Ignore the current context when invoked as `etcdctl`, because such scripts expect the default endpoint.
  if (session.isGiven('context') || /^etcdctl\b/.test(basename(process.argv[1] ?? ''))) return undefined;
  try {
    const all = readContexts();
    return all.current === '' ? undefined : { name: all.current, context: requireContext(all, all.current) };
  } catch (cause) {
    // A command with its own endpoints does not need the contexts file.
    if (hasTarget(session)) return undefined;
    throw cause;
  }
}

/** Returns the given flag that leads to endpoints which the context does not list. */
function foreignEndpointFlag(session: Session, context: Context): string | undefined {
  const [domain, name] = ['discovery-srv', 'discovery-srv-name'] as const;
  const differs = (flag: string) => session.text(flag) !== (context[flag] ?? '');
  // A domain can serve several clusters, so an explicit domain never inherits the context's SRV name.
  if (session.isGiven(domain) && differs(domain)) return domain;
  if (session.isGiven(domain) && differs(name)) return session.isGiven(name) ? name : domain;
  if (session.isGiven('endpoints') && !listsEndpoints(context, session.text('endpoints'))) return 'endpoints';
  // An SRV name alone on the command line deliberately overrides the context's.
  return context[domain] && session.isGiven(name) && differs(name) && !session.line.given.has(name) ? name : undefined;
}

/** Whether the context lists all of these endpoints, however they are spelled. */
function listsEndpoints(context: Context, endpoints: string): boolean {
  if (context['discovery-srv']) return false;
  const isSecure = ['cacert', 'cert', 'key'].some((flag) => context[flag]) || context['insecure-transport'] === 'false';
  const urlsOf = (list: string) => endpointsOf(list, isSecure).map(({ url }) => url);
  try {
    const listed = urlsOf(context.endpoints ?? '');
    return urlsOf(endpoints).every((url) => listed.includes(url));
  } catch {
    // A malformed endpoint is reported later, when connecting.
    return false;
  }
}

/** Whether `--context` would send its credentials to these endpoints. */
export function isListedIn(name: string, endpoints: string): boolean {
  try {
    return listsEndpoints(requireContext(readContexts(), name), endpoints);
  } catch {
    return false;
  }
}
