/** The errors and exit codes of commands, which match etcdctl's. */
import { errorText } from '../../base/error-text.js';
import { visibleText } from '../../base/text/visible-text.js';
import { EtcdError } from '../../client/errors.js';
import { LeaseEndedError } from '../../client/lease/lease.js';
import { LockEndedError } from '../../client/lock/lock-ended-error.js';
import { statusText } from '../../wire/errors.js';
import { grpcCode } from '../../wire/grpc/service.js';

export const exitCode = {
  error: 1,
  /** The connection or the login failed. */
  badConnection: 2,
  /** The input of a transaction, an import or an interactive watch is malformed. */
  invalidInput: 3,
  /** A valid flag has a value that is not supported. */
  badFeature: 4,
  interrupted: 5,
  badArguments: 128,
} as const;

/** An error that ends the command. Its message, if any, is printed after `Error:`. */
export class Failure extends Error {
  override readonly name = 'Failure';

  constructor(
    text: string,
    readonly exitCode: number,
  ) {
    super(text);
  }
}

/** A login with an empty password would be dropped, and the command would run as the certificate's user. */
export class EmptyPassword extends Failure {
  constructor(user: string) {
    super(`the password of user ${visibleText(user)} is empty`, exitCode.badArguments);
  }
}

export const badArguments = (text: string): Failure => new Failure(text, exitCode.badArguments);
export const badFeature = (text: string): Failure => new Failure(text, exitCode.badFeature);
export const invalidInput = (text: string): Failure => new Failure(text, exitCode.invalidInput);

/** Whether a call timed out or could not reach any member. */
export function isNoResponse(cause: unknown): cause is EtcdError {
  if (!(cause instanceof EtcdError)) return false;
  return cause.code === grpcCode.deadlineExceeded || (cause.code === grpcCode.unavailable && cause.error === undefined);
}

/** Formats an error as the Go client does: known etcd errors by their text, and others with their gRPC code. */
export function goErrorText(cause: unknown): string {
  if (isNoResponse(cause)) return 'context deadline exceeded';
  if (!(cause instanceof EtcdError)) return cause instanceof Failure ? cause.message : errorText(cause);
  const { code, text } = cause;
  const isKnown = code !== grpcCode.unknown && text.startsWith('etcdserver: ');
  return isKnown ? text : statusText({ code, text });
}

/** Whether an error was caused by the user or the environment. Anything else is a bug, and gets a stack trace. */
export function isExpected(cause: unknown): boolean {
  const fromSystem = cause instanceof Error && typeof (cause as NodeJS.ErrnoException).code === 'string';
  const fromClient = cause instanceof EtcdError || cause instanceof LockEndedError || cause instanceof LeaseEndedError;
  return cause instanceof Failure || fromClient || fromSystem;
}

export function exitCodeOf(cause: unknown): number {
  if (cause instanceof Failure) return cause.exitCode;
  const isLogin = cause instanceof EtcdError && cause.is('authFailed', 'noPasswordUser');
  return isLogin ? exitCode.badConnection : exitCode.error;
}

/** Adds a line to an expected error, to say how far the command got. */
export const withNote = (cause: unknown, note: string): unknown =>
  isExpected(cause) ? new Failure(`${goErrorText(cause)}\n${note}`, exitCodeOf(cause)) : cause;
