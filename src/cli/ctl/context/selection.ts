/**
 * Chooses the context of a command, and the settings that it contributes.
 *
 * Invariant: a context applies as a whole to its own endpoints, or not at all. So its credentials never go to endpoints
 * that a flag or a variable names.
 */
import { basename, dirname, resolve } from 'node:path';
import { visibleText } from '../../../base/visible-text.js';
import { nameOf } from '../../command-help.js';
import type { Session } from '../session.js';
import { contextNamed, contextsPath, fileFlags, placeOf, readContexts } from './context-file.js';

/** A setting of the context is dropped if one of these is given, because they belong together. */
const overriddenBy: Readonly<Record<string, readonly string[]>> = {
  cert: ['key'],
  key: ['cert'],
  user: ['auth-jwt-token'],
  'password-file': ['user', 'password', 'auth-jwt-token'],
};

/** Commands that change nothing. All others name their context, so a new command does that by default. */
const readOnly =
  /^(get|ls|du|watch|history|diff|export|locks|services|doctor|top|endpoint .*|snapshot save|migrate check|lease (timetolive|keep-alive)|auth status|\w+ (list|get))$/;

/** Returns the flag values that the context adds to those that were given. */
export function contextSettings(session: Session): ReadonlyMap<string, string> {
  if (session.isGiven('endpoints') || session.isGiven('discovery-srv')) {
    const flag = session.isGiven('endpoints') ? 'endpoints' : 'discovery-srv';
    const names = `--${flag} or ETCDCTL_${flag.toUpperCase().replace('-', '_')}`;
    if (session.text('context') !== '')
      session.output.err(`Warning: the context is not used, because ${names} gives other endpoints.\n`);
    return new Map();
  }
  // Scripts that were written for etcdctl expect its default endpoint.
  const isEtcdctl = /^etcdctl\b/.test(basename(process.argv[1] ?? ''));
  if (session.text('context') === '' && (isEtcdctl || session.isGiven('context'))) return new Map();
  const all = readContexts();
  const name = session.text('context') || all.current;
  if (name === '') return new Map();
  const context = contextNamed(all, name);
  if (!readOnly.test(session.line.path.slice(1).map(nameOf).join(' ')))
    session.output.err(`${visibleText(`Context: ${name} (${placeOf(context)})`)}\n`);
  const settings = Object.entries(context).filter(
    ([flag]) => ![flag, ...(overriddenBy[flag] ?? [])].some((each) => session.isGiven(each)),
  );
  const folder = dirname(contextsPath());
  return new Map(settings.map(([flag, value]) => [flag, fileFlags.includes(flag) ? resolve(folder, value) : value]));
}
