/** Errors of the v2 client. Their messages match those of the Go client. */

export class ClientError extends Error {
  /** Printed after the message. */
  readonly details: string = '';
}

/** An error response from the keys API. */
export class KeyError extends ClientError {
  override readonly name = 'KeyError';
}

/** A member did not respond, or responded with a server error. */
export class NoResponse extends ClientError {
  override readonly name = 'NoResponse';

  constructor(
    text: string,
    /** Whether the member was unreachable, as opposed to, for example, having an invalid certificate. */
    readonly isUnreachable: boolean,
  ) {
    super(text);
  }
}

/** The request failed at every member. */
export class ClusterUnavailable extends ClientError {
  override readonly name = 'ClusterUnavailable';
  override readonly details: string;

  constructor(readonly errors: readonly NoResponse[]) {
    super(`client: etcd cluster is unavailable or misconfigured${numbered(errors, '; ')}`);
    this.details = `${numbered(errors, '')}\n`;
  }
}

const numbered = (errors: readonly Error[], separator: string): string =>
  errors.map(({ message }, i) => `${separator}error #${i}: ${message}\n`).join('');
