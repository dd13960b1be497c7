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
    readonly isConnection: boolean,
  ) {
    super(text);
  }
}

/** The request failed at every member. */
export class ClusterUnavailable extends ClientError {
  override readonly name = 'ClusterUnavailable';
  override readonly details: string;

  constructor(readonly faults: readonly NoResponse[]) {
    super(`client: etcd cluster is unavailable or misconfigured${numbered(faults, '; ')}`);
    this.details = `${numbered(faults, '')}\n`;
  }
}

const numbered = (faults: readonly Error[], separator: string): string =>
  faults.map(({ message }, i) => `${separator}error #${i}: ${message}\n`).join('');
