/** What is known of a connection from the moment it is accepted, the same for every call and every request that it brings. */
export interface ConnectionInfo {
  /** `127.0.0.1:51312`, or `@` for a client of a unix socket. */
  readonly peer: string;
  /** The server's own address. Undefined if it is not known, or a unix socket. */
  readonly local?: string | undefined;
  /** Over TLS. */
  readonly secure: boolean;
  /**
   * The common name of the client's certificate, if the certificate was verified and the port takes its name for a user's
   * (`--client-cert-auth`).
   */
  readonly commonName?: string | undefined;
}
