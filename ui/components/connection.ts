/** Adds connection flags to displayed commands, so that they work when pasted into a shell. */
import { shellCommand } from '../../src/base/text/shell-word';
import type { Access } from '../../src/http/ui-api/views';

/** The endpoint and credential flags, by name. File names follow `docs/tutorials/secure-cluster.md`. */
export type Connection = Readonly<Record<string, string>>;

/** On the user's machine, such an advertised URL may lead to another cluster. */
export const isLocal = (url: string): boolean => /\/\/(localhost|127\.|0\.0\.0\.0|\[::1?\])/.test(url);

/** Whether local URLs lead to this cluster from the user's machine. That is known only if the page came from one of them. */
export const isOnThisMachine = (clientUrls: readonly string[], origin: string): boolean =>
  isLocal(origin) && clientUrls.some((url) => isLocal(url) && url.endsWith(origin.slice(origin.lastIndexOf(':'))));

export function connectionOf(
  access: Access | undefined,
  clientUrls: readonly string[],
  { origin, pathname }: Pick<Location, 'origin' | 'pathname'>,
): Connection {
  // Prefer the page's origin, which is reachable even through a forwarded port. A path prefix means that the origin is
  // a proxy.
  const isDirect = pathname.startsWith('/ui/') && access?.servesGrpc !== false;
  const url = isDirect ? origin : (clientUrls[0] ?? origin);
  const { user = '', login = 'none', needsCertificate = false } = access ?? {};
  const file = login === 'certificate' ? user : 'client';
  return {
    endpoints: isDirect || !isLocal(url) ? url : 'URL',
    ...(url.startsWith('https:') && { cacert: 'ca.crt' }),
    ...(needsCertificate && { cert: `${file}.crt`, key: `${file}.key` }),
    ...((login === 'token' || login === 'local') && { user }),
  };
}

/** A part of a command line. `isAdded` marks the connection boilerplate. */
export interface Piece {
  readonly text: string;
  readonly isAdded: boolean;
}

/** Matches shell syntax. Quoted strings match first, so that the contents of a key are never mistaken for syntax. */
const syntax = /'[^']*'|\\.|(?<=^|^\w+=.* |\| |\$\()quoratectl(?= )| --endpoints\b|[|<>]|\$\(/g;

export function withConnection(command: string, connection: Connection): readonly Piece[] {
  const found = [...command.matchAll(syntax)];
  const programs = found.filter(([text]) => text === 'quoratectl');
  const hasEndpoints = found.some(([text]) => text === ' --endpoints');
  const flags = shellCommand('', { ...connection, ...(hasEndpoints && { endpoints: false }) });
  const cuts = [0, ...programs.map(({ 0: text, index }) => index + text.length)];
  const pieces = cuts.flatMap((from, i) => [
    ...(i === 0 ? [] : [added(flags)]),
    { text: command.slice(from, cuts[i + 1]), isAdded: false },
  ]);
  // quoratectl cannot prompt for a password if its input or output is redirected.
  const isRedirected = found.some(([text]) => /^([|<>]|\$\()$/.test(text));
  if (programs.length === 0 || connection.user === undefined || !isRedirected) return pieces;
  return [added(`(${askingPassword}; `), ...pieces, added(')')];
}

const added = (text: string): Piece => ({ text, isAdded: true });
const askingPassword = "printf 'Password: ' >&2; IFS= read -rs ETCDCTL_PASSWORD; export ETCDCTL_PASSWORD";

/** Strips the connection flags from a pasted command, because the console uses the dashboard's login. */
export function withoutConnection(words: readonly string[], connection: Connection): readonly string[] {
  const own = new Set(Object.entries(connection).map(([name, value]) => `--${name}=${value}`));
  const first = words.findIndex((word) => !own.has(word));
  return first < 0 ? [] : words.slice(first);
}
