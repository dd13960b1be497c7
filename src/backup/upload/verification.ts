/** Restores a backup in a child process, which isolates the member from its memory use and crashes. */
import { fork } from 'node:child_process';
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { errorText } from '../../base/error-text.js';
import { printBytes } from '../../base/text/go-text.js';
import { verifierUrl } from '../entry-points.js';
import type { Fingerprint } from '../fingerprint.js';
import type { RepositoryConfig } from '../repository.js';

export interface VerifyRequest {
  readonly access: RepositoryConfig;
  readonly chain: string;
  /** The entry up to which the backup is restored. */
  readonly index: number;
  readonly scratch: string;
}

/** The first message carries the request. Later ones adjust the memory limit as the member's usage changes. */
export interface ToVerifier {
  readonly request?: VerifyRequest;
  readonly memoryBytesMax: number;
}

export type VerifyResult =
  | { readonly kind: 'restored'; readonly fingerprint: Fingerprint; readonly peakBytes: number }
  /** `failed` means that verification could not finish, not that the backup is damaged. */
  | { readonly kind: 'damaged' | 'failed'; readonly why: string; readonly unreadablePath?: string };

const timeoutMs = 6 * 3_600_000;
/** The memory to leave free for the member to grow, and the minimum that a verification needs. */
const headroomBytes = 64 << 20;
const freeBytesMin = 64 << 20;
const updateEveryMs = 50;

export const outOfMemory = (freeBytes: number): VerifyResult => ({
  kind: 'failed',
  why: `not enough memory to verify: the limit leaves ${printBytes(Math.max(0, freeBytes))} after the member's own usage`,
});

/** `memoryLimitBytes` is for the member and the child together. */
export const verifyInChild = (
  request: VerifyRequest,
  memoryLimitBytes: () => number,
  signal: AbortSignal,
): Promise<VerifyResult> =>
  new Promise<VerifyResult>((resolve) => {
    const freeBytes = () => memoryLimitBytes() - process.memoryUsage.rss() - headroomBytes;
    if (freeBytes() < freeBytesMin) return resolve(outOfMemory(freeBytes()));
    const child = fork(fileURLToPath(verifierUrl()), {
      // The release executable accepts no Node flags.
      execArgv: [],
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      killSignal: 'SIGKILL',
      timeout: timeoutMs,
      signal,
    });
    // If the child has ended, `close` reports why.
    const send = (message: ToVerifier) => child.connected && child.send(message, () => {});
    const updates = setInterval(() => send({ memoryBytesMax: freeBytes() }), updateEveryMs);
    let result: VerifyResult | undefined;
    let output = '';
    child.stderr?.on('data', (chunk) => {
      output = `${output}${chunk}`.slice(-2000);
    });
    child.on('message', (message: VerifyResult) => {
      result ??= message;
    });
    child.on('error', (cause) => {
      result ??= { kind: 'failed', why: errorText(cause) };
    });
    child.on('close', (code, exitSignal) => {
      clearInterval(updates);
      const error = /^.*error.*$/im.exec(output)?.[0] ?? '';
      resolve(result ?? { kind: 'failed', why: `the verification process exited with ${exitSignal ?? code} ${error}` });
    });
    // Send the request over IPC, because its key must not appear on a command line.
    send({ request, memoryBytesMax: freeBytes() });
  }).finally(() => rmSync(request.scratch, { recursive: true, force: true, maxRetries: 3 }));
