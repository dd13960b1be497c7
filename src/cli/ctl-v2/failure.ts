/** The errors and exit codes of the v2 commands. */
import { ClientError } from './client/errors.js';

export const exitCode = {
  badArguments: 1,
  /** Any failure of a member, user or role command. */
  adminError: 1,
  badConnection: 2,
  unknownCommand: 3,
  serverError: 4,
  unhealthy: 5,
} as const;

/** An error that ends the command. Its message is printed verbatim. */
export class Failure extends Error {
  override readonly name = 'Failure';

  constructor(
    text: string,
    readonly exitCode: number,
  ) {
    super(text);
  }
}

/** Reports invalid arguments. The double space matches etcdctl. */
export const badArguments = (text: string): Failure => new Failure(`Error:  ${text}\n`, exitCode.badArguments);

/** An error of a member, user or role command, which is printed without the `Error:` prefix. */
export const adminFailure = (text: string): Failure => new Failure(`${text}\n`, exitCode.adminError);

/** Converts a client error to a `Failure` in the format of the key commands. Other errors are returned unchanged. */
export function toFailure(cause: unknown, code: number): unknown {
  if (!(cause instanceof ClientError)) return cause;
  return new Failure(`Error:  ${cause.message}\n${cause.details}`, code);
}

type Run<Session> = (session: Session) => Promise<void>;

/** Wraps a key command, so that it reports client errors as etcdctl does. */
export function keyAction<Session>(run: Run<Session>): Run<Session> {
  return (session) =>
    run(session).catch((cause: unknown) => {
      throw toFailure(cause, exitCode.serverError);
    });
}

/** Wraps a member, user or role command, so that it reports client errors as etcdctl does. */
export function adminAction<Session>(run: Run<Session>): Run<Session> {
  return (session) =>
    run(session).catch((cause: unknown) => {
      throw cause instanceof ClientError ? adminFailure(cause.message) : cause;
    });
}
