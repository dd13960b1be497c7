/** What can go wrong between this program and the members. Their texts are those of Go's client for the v2 API. */

export class ClientError extends Error {
  /** Printed after the message. */
  readonly details: string = '';
}

/** The server has refused a request for a key. */
export class KeyError extends ClientError {
  override readonly name = 'KeyError';
}

/** A member has sent no response, or none that helps. */
export class NoResponse extends ClientError {
  override readonly name = 'NoResponse';

  constructor(
    text: string,
    /** Whether the network or the member is gone, and not, for example, a certificate wrong. */
    readonly isConnection: boolean,
  ) {
    super(text);
  }
}

/** No member has given an answer. */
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
