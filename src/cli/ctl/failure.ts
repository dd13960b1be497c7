/** How a command fails: with an exit code that scripts can rely on, and a text. Both are etcdctl's. */
import { faultText } from '../../base/fault.js';
import { EtcdError } from '../../client/errors.js';
import { LeaseEndedError } from '../../client/lease/lease.js';
import { LockEndedError } from '../../client/lock/lock-ended-error.js';
import { statusText } from '../../wire/errors.js';
import { grpcCode } from '../../wire/grpc/service.js';

export const exitCode = {
  error: 1,
  /** The connection or the login failed. */
  badConnection: 2,
  /** The text of a transaction or of an interactive watch cannot be read. */
  invalidInput: 3,
  /** A valid flag has a value that is not supported. */
  badFeature: 4,
  interrupted: 5,
  badArguments: 128,
} as const;

/** Ends the command. Its message is printed after `Error:`, unless it is empty. */
export class Failure extends Error {
  override readonly name = 'Failure';

  constructor(
    text: string,
    readonly exitCode: number,
  ) {
    super(text);
  }
}

export const badArguments = (text: string): Failure => new Failure(text, exitCode.badArguments);
export const badFeature = (text: string): Failure => new Failure(text, exitCode.badFeature);
export const invalidInput = (text: string): Failure => new Failure(text, exitCode.invalidInput);

/** No member has answered, or not in time. The message then says what was tried. */
export function isUnanswered(cause: unknown): cause is EtcdError {
  if (!(cause instanceof EtcdError)) return false;
  return cause.code === grpcCode.deadlineExceeded || (cause.code === grpcCode.unavailable && cause.error === undefined);
}

/** The words of Go's client for what went wrong. It names the code unless it knows the text. */
export function errorText(cause: unknown): string {
  if (isUnanswered(cause)) return 'context deadline exceeded';
  if (!(cause instanceof EtcdError)) return cause instanceof Failure ? cause.message : faultText(cause);
  const { code, text } = cause;
  const isKnown = code !== grpcCode.unknown && text.startsWith('etcdserver: ');
  return isKnown ? text : statusText({ code, text });
}

/** Whether the world or the user is at fault. Anything else is a bug of this program and deserves its stack trace. */
export function isExpected(cause: unknown): boolean {
  const isOfSystem = cause instanceof Error && typeof (cause as NodeJS.ErrnoException).code === 'string';
  const isOfClient = cause instanceof EtcdError || cause instanceof LockEndedError || cause instanceof LeaseEndedError;
  return cause instanceof Failure || isOfClient || isOfSystem;
}

export function exitCodeOf(cause: unknown): number {
  if (cause instanceof Failure) return cause.exitCode;
  const isLogin = cause instanceof EtcdError && cause.is('authFailed', 'noPasswordUser');
  return isLogin ? exitCode.badConnection : exitCode.error;
}
