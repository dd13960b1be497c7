/** Restores a backup in a child process, so that neither its memory nor a crash is the member's. */
import { fork } from 'node:child_process';
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { faultText } from '../../base/fault.js';
import { verifierUrl } from '../entry-points.js';
import type { Fingerprint } from '../fingerprint.js';
import type { Access } from '../repository.js';

export interface VerifyRequest {
  readonly access: Access;
  readonly chain: string;
  /** The entry up to which the backup is restored. */
  readonly index: number;
  readonly scratch: string;
  readonly memoryBytesMax: number;
}

export type VerifyResult =
  | { readonly kind: 'restored'; readonly fingerprint: Fingerprint; readonly peakBytes: number }
  /** `failed` says nothing about the backup. */
  | { readonly kind: 'damaged' | 'failed'; readonly why: string };

export type Verify = (request: VerifyRequest, signal: AbortSignal) => Promise<VerifyResult>;

const timeoutMs = 6 * 3_600_000;
const heapFlags = '--max-old-space-size=1024 --max-semi-space-size=8';

export const verifyInChild: Verify = (request, signal) =>
  new Promise<VerifyResult>((resolve) => {
    const child = fork(fileURLToPath(verifierUrl()), {
      // The executable of a release takes no flags of Node.
      execArgv: [],
      env: { ...process.env, NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ''} ${heapFlags}` },
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      killSignal: 'SIGKILL',
      timeout: timeoutMs,
      signal,
    });
    let result: VerifyResult | undefined;
    let output = '';
    child.stderr?.on('data', (chunk) => {
      output = `${output}${chunk}`.slice(-2000);
    });
    child.on('message', (message: VerifyResult) => {
      result = message;
    });
    child.on('error', (cause) => {
      result ??= { kind: 'failed', why: faultText(cause) };
    });
    child.on('close', (code, ended) => {
      const error = /^.*error.*$/im.exec(output)?.[0] ?? '';
      resolve(result ?? { kind: 'failed', why: `the process that verifies has ended with ${ended ?? code} ${error}` });
    });
    // The request has the key, so it must not be an argument.
    child.send(request);
  }).finally(() => rmSync(request.scratch, { recursive: true, force: true, maxRetries: 3 }));
