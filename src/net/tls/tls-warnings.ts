/** Logs a listener's TLS warnings as etcd does. */
import { errorText } from '../../base/error-text.js';
import type { Logger } from '../../base/logger.js';
import { type FileOrContent, pathOf } from '../file-backed.js';
import { hostsOf } from './certificate-hosts.js';
import type { FailedHandshake } from './handshakes.js';
import { hasCertificate, type TlsSettings } from './tls-settings.js';

export interface TlsWarnings {
  /** A client's handshake failed. */
  rejected(handshake: FailedHandshake): void;
  /** Called when TLS settings are ignored because the URL is plaintext. */
  ignored(url: string, tls: TlsSettings): void;
  /** Called when changed files cannot be loaded. The previous content stays in use. */
  unreadable(files: UnreadableFiles): void;
}

export interface UnreadableFiles {
  /** The purpose of the files. etcd's log calls any server-side certificate `peer`. */
  readonly use: 'peer' | 'client' | 'revocation';
  readonly cert?: FileOrContent | undefined;
  readonly key?: FileOrContent | undefined;
  readonly crl?: FileOrContent | undefined;
  readonly cause: unknown;
}

export function tlsWarnings(log: Logger, traffic: 'client' | 'peer'): TlsWarnings {
  const schemes = traffic === 'client' ? 'http or unix' : 'HTTP';
  const flag = traffic === 'client' ? '--client-cert-auth' : '--peer-client-cert-auth';
  return {
    rejected({ peer, serverName, certificate, error }) {
      const hosts = certificate && hostsOf(certificate);
      // Log EOF at debug level, because port scanners and health checks disconnect without a handshake.
      log[error === 'EOF' ? 'debug' : 'warn'](`rejected connection on ${traffic} endpoint`, {
        'remote-addr': peer,
        'server-name': serverName,
        ...(hosts && { 'ip-addresses': hosts.addresses, 'dns-names': hosts.names }),
        error,
      });
    },
    ignored(url, tls) {
      const fields = { [`${traffic}-url`]: url };
      if (hasCertificate(tls))
        log.warn(`scheme is ${schemes} while key and cert files are present; ignoring key and cert files`, fields);
      if (tls.requestCert === true)
        log.warn(`scheme is ${schemes} while ${flag} is enabled; ignoring client cert auth for this URL`, fields);
    },
    unreadable: (files) => logReloadFailure(log, files),
  };
}

/** Logs a failed reload with etcd's messages. Unlike etcd, we keep accepting connections with the previous files. */
export function logReloadFailure(log: Logger, { use, cert, key, crl, cause }: UnreadableFiles): void {
  const error = errorText(cause);
  const fields = { 'cert-file': pathOf(cert), 'key-file': pathOf(key), 'crl-file': pathOf(crl), error };
  const message =
    use === 'revocation'
      ? 'failed to read revoked certificates'
      : error.endsWith('no such file or directory')
        ? `failed to find ${use} cert files`
        : `failed to create ${use} certificate`;
  log.warn(message, { ...fields, 'in-use': 'what was read before' });
}
