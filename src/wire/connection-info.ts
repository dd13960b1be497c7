/** The addresses and the identity of an accepted connection, shared by all its calls and requests. */
export interface ConnectionInfo {
  /** `127.0.0.1:51312`, or `@` for a client of a unix socket. */
  readonly peer: string;
  /** The server's own address. Undefined if it is not known, or a unix socket. */
  readonly local?: string | undefined;
  /** True if the connection uses TLS. */
  readonly secure: boolean;
  /** The common name of the client certificate, if it was verified and serves as a user name (`--client-cert-auth`). */
  readonly commonName?: string | undefined;
}
