/** Options of `quorate dev`: its own flags, and after `--` the server flags passed to every member. */
import { parseArgs } from 'node:util';

export interface DevOptions {
  readonly members: number;
  /** Member m1 serves clients on this port and peers on the next one. Each further member uses the next two ports. */
  readonly basePort: number;
  /** If undefined, a temporary directory is created and removed on exit. */
  readonly dataDir: string | undefined;
  /** All connections use TLS, with certificates made for this run. */
  readonly tls: boolean;
  /** Clients must log in. The user `root` exists. */
  readonly auth: boolean;
  /** A sample application runs, and killed members restart by themselves. */
  readonly demo: boolean;
  /** The log level to display. `brief` shows only warnings and cluster changes. */
  readonly logs: DevLogLevel;
  readonly serverFlags: readonly string[];
}

export type DevArguments =
  | { readonly kind: 'run'; readonly options: DevOptions }
  | { readonly kind: 'help' }
  | { readonly kind: 'invalid'; readonly reason: string };

export const demoRestartSeconds = 10;
const membersMax = 9;
const portMax = 65_535;
export const logsShown = ['brief', 'debug', 'info', 'warn', 'error'] as const;
export type DevLogLevel = (typeof logsShown)[number];

export const devHelp = `Usage:

  quorate dev [--demo] [--members N] [--base-port PORT] [--data-dir DIR] [--tls] [--auth] [--logs LEVEL] [-- FLAGS]
    Run a cluster of N members on this machine, with their logs merged into one view.

  --demo
    Run a sample application: services with leases, configuration, a lock, an election and light
    traffic. A member that you kill restarts after ${demoRestartSeconds} seconds. Not with --data-dir.
  --members '3'
    Number of members: 1 to ${membersMax}.
  --base-port '2379'
    Member m1 serves clients on this port and peers on the next one, m2 uses the two after those, and so on.
  --data-dir ''
    Directory for the members' data. It is kept and reused by the next run. By default a
    temporary directory is created and removed on exit.
  --tls
    Use TLS for clients and members, with generated certificates. The flags for quoratectl are printed.
  --auth
    Create the user root with the password root, and make every client log in. With --tls, the
    printed certificate does that: its common name is root.
  --logs 'brief'
    How much of the members' logs to show: ${logsShown.join(', ')}. Brief shows warnings, elections, membership changes and snapshots.

  Flags after -- are passed to every member: quorate dev -- --snapshot-count=1000

While it runs, type help.
`;

export function parseDevArguments(argv: readonly string[]): DevArguments {
  const dashes = argv.indexOf('--');
  const own = dashes < 0 ? argv : argv.slice(0, dashes);
  const serverFlags = dashes < 0 ? [] : argv.slice(dashes + 1);
  let values: ReturnType<typeof parseFlags>;
  try {
    values = parseFlags(own);
  } catch (cause) {
    return { kind: 'invalid', reason: cause instanceof Error ? (cause.message.split('. ')[0] ?? '') : String(cause) };
  }
  if (values.help) return { kind: 'help' };
  const members = Number(values.members);
  if (!Number.isInteger(members) || members < 1 || members > membersMax) {
    return { kind: 'invalid', reason: `--members must be a number from 1 to ${membersMax}, not '${values.members}'` };
  }
  const basePort = Number(values['base-port']);
  const lastPort = basePort + 2 * members - 1;
  if (!Number.isInteger(basePort) || basePort < 1 || lastPort > portMax) {
    return {
      kind: 'invalid',
      reason: `--base-port must be a port number low enough for ${members} members: '${values['base-port']}'`,
    };
  }
  const logs = logsShown.find((each) => each === values.logs);
  if (logs === undefined) return { kind: 'invalid', reason: `--logs must be one of ${logsShown.join(', ')}` };
  const dataDir = values['data-dir'];
  if (dataDir === '')
    return { kind: 'invalid', reason: '--data-dir is empty: omit it for a directory that is removed on exit' };
  if (values.demo && dataDir !== undefined)
    return { kind: 'invalid', reason: '--demo overwrites and compacts keys, so it cannot be used with --data-dir' };
  return {
    kind: 'run',
    options: { members, basePort, dataDir, tls: values.tls, auth: values.auth, demo: values.demo, logs, serverFlags },
  };
}

/** Throws if a flag is unknown or has no value. */
function parseFlags(args: readonly string[]) {
  return parseArgs({
    args: [...args],
    options: {
      members: { type: 'string', default: '3' },
      'base-port': { type: 'string', default: '2379' },
      'data-dir': { type: 'string' },
      tls: { type: 'boolean', default: false },
      auth: { type: 'boolean', default: false },
      demo: { type: 'boolean', default: false },
      logs: { type: 'string', default: 'brief' },
      help: { type: 'boolean', short: 'h', default: false },
    },
  }).values;
}
