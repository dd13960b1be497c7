/** Completes the commands that the page shows, so that they can be pasted into a shell as they are. */
import { shellCommand } from '../../src/base/shell-word';
import type { Access } from '../../src/http/ui-api/views';

/** The flags that name the member and the user, by name. Files have the names of `docs/tutorials/secure-cluster.md`. */
export type Connection = Readonly<Record<string, string>>;

export function connectionOf(
  access: Access | undefined,
  clientUrls: readonly string[],
  { origin, pathname }: Pick<Location, 'origin' | 'pathname'>,
): Connection {
  // The address of the page is known to be reachable, also through a forwarded port. A proxy with a path is not the member.
  const isDirect = pathname.startsWith('/ui/') && access?.servesGrpc !== false;
  const endpoints = isDirect ? origin : (clientUrls[0] ?? origin);
  const { user = '', login = 'none', needsCertificate = false } = access ?? {};
  const file = login === 'certificate' ? user : 'client';
  return {
    endpoints,
    ...(endpoints.startsWith('https:') && { cacert: 'ca.crt' }),
    ...(needsCertificate && { cert: `${file}.crt`, key: `${file}.key` }),
    ...((login === 'token' || login === 'local') && { user }),
  };
}

/** A piece of a command line. `isAdded` pieces are the same in all commands. */
export interface Piece {
  readonly text: string;
  readonly isAdded: boolean;
}

/** Quoted text comes first, so that nothing in a key is taken for one of the others. */
const syntax = /'[^']*'|\\.|(?<=^|^\w+=.* |\| |\$\()quoratectl(?= )| --endpoints\b|[|<>]|\$\(| {2}# .*/g;

export function completed(command: string, connection: Connection): readonly Piece[] {
  const found = [...command.matchAll(syntax)];
  const programs = found.filter(([text]) => text === 'quoratectl');
  const hasEndpoints = found.some(([text]) => text === ' --endpoints');
  const flags = shellCommand('', { ...connection, ...(hasEndpoints && { endpoints: false }) });
  const end = found.find(([text]) => text.startsWith('  #'))?.index ?? command.length;
  const cuts = [0, ...programs.map(({ 0: text, index }) => index + text.length)];
  const pieces = cuts.flatMap((from, i) => [
    ...(i === 0 ? [] : [added(flags)]),
    { text: command.slice(from, cuts[i + 1] ?? end), isAdded: false },
  ]);
  const comment = { text: command.slice(end), isAdded: false };
  // quoratectl asks for a password on its standard input and output, which such a command has redirected.
  const isRedirected = found.some(([text]) => /^([|<>]|\$\()$/.test(text));
  if (programs.length === 0 || connection.user === undefined || !isRedirected) return [...pieces, comment];
  return [added(`(${askingPassword}; `), ...pieces, added(')'), comment];
}

const added = (text: string): Piece => ({ text, isAdded: true });
const askingPassword = "printf 'Password: ' >&2; IFS= read -rs ETCDCTL_PASSWORD; export ETCDCTL_PASSWORD";

/** The words of a pasted command without the flags that the page has added, because the console has its own login. */
export function withoutConnection(words: readonly string[], connection: Connection): readonly string[] {
  const own = new Set(Object.entries(connection).map(([name, value]) => `--${name}=${value}`));
  const first = words.findIndex((word) => !own.has(word));
  return first < 0 ? [] : words.slice(first);
}
