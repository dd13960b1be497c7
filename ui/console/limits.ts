/**
 * The commands and flags of `quoratectl` that the console does not offer. The comparison in
 * `tests/browser/console.test.ts` requires every other one to behave as it does in a shell.
 */

export const reasons = {
  files: 'it works with files',
  others: 'it connects to other members or services',
  programs: 'it can start other programs',
  terminal: 'it is made for a terminal',
  process: 'it needs a process that keeps running',
  grpc: 'it needs gRPC',
  variables: 'it is a variable of the environment',
  login: 'commands run as the user who is logged in',
} as const;

export type Reason = keyof typeof reasons;

interface Limit {
  readonly reason: Reason;
  /** As in the real table, so that an abbreviation means the same command in both. */
  readonly isExtension?: boolean;
}

export const shellCommands: Readonly<Record<string, Limit>> = {
  backup: { reason: 'files', isExtension: true },
  check: { reason: 'grpc' },
  completion: { reason: 'terminal' },
  context: { reason: 'files', isExtension: true },
  doctor: { reason: 'others', isExtension: true },
  elect: { reason: 'process' },
  import: { reason: 'files', isExtension: true },
  lock: { reason: 'process' },
  'make-mirror': { reason: 'others' },
  'member drain': { reason: 'others', isExtension: true },
  'member undrain': { reason: 'others', isExtension: true },
  migrate: { reason: 'others', isExtension: true },
  rebalance: { reason: 'others', isExtension: true },
  reconcile: { reason: 'others', isExtension: true },
  snapshot: { reason: 'files' },
  top: { reason: 'others', isExtension: true },
  watch: { reason: 'programs' },
};

/** A command with one of these is rejected, because it was meant to do something else than it would do here. */
export const shellFlags: Readonly<Record<string, Reason>> = {
  'auth-jwt-token': 'login',
  cert: 'login',
  cluster: 'others',
  context: 'files',
  'discovery-srv': 'others',
  'discovery-srv-name': 'others',
  key: 'login',
  password: 'login',
  stream: 'grpc',
  user: 'login',
};

/** These only say how to connect, which the browser has done already. The console warns, and runs the command. */
export const ignoredFlags: readonly string[] = [
  'cacert',
  'dial-timeout',
  'insecure-discovery',
  'insecure-skip-tls-verify',
  'insecure-transport',
  'keepalive-time',
  'keepalive-timeout',
];
