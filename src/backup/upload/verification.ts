/** Restores a backup in a child process, so that neither its memory nor a crash is the member's. */
import { fork } from 'node:child_process';
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { faultText } from '../../base/fault.js';
import { printBytes } from '../../base/go-text.js';
import { verifierUrl } from '../entry-points.js';
import type { Fingerprint } from '../fingerprint.js';
import type { Access } from '../repository.js';

export interface VerifyRequest {
  readonly access: Access;
  readonly chain: string;
  /** The entry up to which the backup is restored. */
  readonly index: number;
  readonly scratch: string;
}

/** The first message has the request. Later ones follow the member's own use of memory. */
export interface ToVerifier {
  readonly request?: VerifyRequest;
  readonly memoryBytesMax: number;
}

export type VerifyResult =
  | { readonly kind: 'restored'; readonly fingerprint: Fingerprint; readonly peakBytes: number }
  /** `failed` says nothing about the backup. */
  | { readonly kind: 'damaged' | 'failed'; readonly why: string };

const timeoutMs = 6 * 3_600_000;
/** Memory that a verification leaves for the member to grow, and what it needs for an empty database. */
const spareBytes = 64 << 20;
const startBytes = 64 << 20;
const updateEveryMs = 50;

export const lackOfMemory = (leftBytes: number): VerifyResult => ({
  kind: 'failed',
  why: `not enough memory to verify: the limit leaves ${printBytes(Math.max(0, leftBytes))} beside the member`,
});

/** `memoryLimitBytes` is for the member and the child together. */
export const verifyInChild = (
  request: VerifyRequest,
  memoryLimitBytes: number,
  signal: AbortSignal,
): Promise<VerifyResult> =>
  new Promise<VerifyResult>((resolve) => {
    const leftBytes = () => memoryLimitBytes - process.memoryUsage.rss() - spareBytes;
    if (leftBytes() < startBytes) return resolve(lackOfMemory(leftBytes()));
    const child = fork(fileURLToPath(verifierUrl()), {
      // The executable of a release takes no flags of Node.
      execArgv: [],
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      killSignal: 'SIGKILL',
      timeout: timeoutMs,
      signal,
    });
    // If the child has ended, `close` reports why.
    const tell = (message: ToVerifier) => child.connected && child.send(message, () => {});
    const updates = setInterval(() => tell({ memoryBytesMax: leftBytes() }), updateEveryMs);
    let result: VerifyResult | undefined;
    let output = '';
    child.stderr?.on('data', (chunk) => {
      output = `${output}${chunk}`.slice(-2000);
    });
    child.on('message', (message: VerifyResult) => {
      result ??= message;
    });
    child.on('error', (cause) => {
      result ??= { kind: 'failed', why: faultText(cause) };
    });
    child.on('close', (code, ended) => {
      clearInterval(updates);
      const error = /^.*error.*$/im.exec(output)?.[0] ?? '';
      resolve(result ?? { kind: 'failed', why: `the process that verifies has ended with ${ended ?? code} ${error}` });
    });
    // The request has the key, so it must not be an argument.
    tell({ request, memoryBytesMax: leftBytes() });
  }).finally(() => rmSync(request.scratch, { recursive: true, force: true, maxRetries: 3 }));
