/** Formats operating system errors as Go, and therefore etcd, does. */

const errnoTexts: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  EADDRINUSE: 'address already in use',
  EADDRNOTAVAIL: 'cannot assign requested address',
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection reset by peer',
  EDQUOT: 'disk quota exceeded',
  EEXIST: 'file exists',
  EHOSTUNREACH: 'no route to host',
  EISDIR: 'is a directory',
  EMFILE: 'too many open files',
  ENETUNREACH: 'network is unreachable',
  ENOENT: 'no such file or directory',
  ENOSPC: 'no space left on device',
  ENOTDIR: 'not a directory',
  EPERM: 'operation not permitted',
  EPIPE: 'broken pipe',
  EROFS: 'read-only file system',
};

/** The numbers of EDQUOT on Linux and on macOS. */
const quotaErrnos: readonly unknown[] = [-122, -69];

/**
 * The operating system's name for an error, such as `ENOSPC`. Node has no name for EDQUOT, and reports it as `UNKNOWN`
 * or as `Unknown system error -122`, depending on the call.
 */
export function codeOf(cause: unknown): string {
  if (!(cause instanceof Error && 'code' in cause)) return 'UNKNOWN';
  return 'errno' in cause && quotaErrnos.includes(cause.errno) ? 'EDQUOT' : String(cause.code);
}

/** Node's message for an error, corrected where Node does not know the error's name. */
export function systemMessageOf(cause: unknown): string {
  if (!(cause instanceof Error)) return String(cause);
  if (codeOf(cause) !== 'EDQUOT') return cause.message;
  return cause.message.replace(/^(UNKNOWN|Unknown system error)[^,]*/, `EDQUOT: ${errnoTexts.EDQUOT}`);
}

/** Translates Node's `scandir` to the call that fails in Go, which opens a directory and then reads it. */
const goSyscallName = (syscall: string, code: string): string =>
  syscall === 'scandir' ? (code === 'ENOTDIR' ? 'readdirent' : 'open') : syscall;

/** Formats an error: `listen tcp 127.0.0.1:2379: bind: address already in use`, `mkdir /x: permission denied`. */
export function errorText(cause: unknown): string {
  if (!(cause instanceof Error)) return String(cause);
  // The host name has several addresses, and none of them responds.
  if (cause instanceof AggregateError && cause.errors.length > 0) return errorText(cause.errors[0]);
  const { syscall, path, address, port }: NodeJS.ErrnoException & { address?: string; port?: number } = cause;
  const code = codeOf(cause);
  const reason = errnoTexts[code];
  if (reason === undefined || syscall === undefined) return cause.message;
  if (syscall === 'uv_cwd') return 'the working directory has been deleted: change to another directory';
  const tcp = `tcp ${address?.includes(':') ? `[${address}]` : address}:${port}`;
  const socket = port === undefined || port < 0 ? `unix ${address ?? ''}` : tcp;
  if (syscall === 'listen') return `listen ${socket}: bind: ${reason}`;
  if (syscall === 'connect') return `dial ${socket}: connect: ${reason}`;
  return `${goSyscallName(syscall, code)}${path === undefined ? '' : ` ${path}`}: ${reason}`;
}
