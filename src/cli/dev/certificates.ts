/** Generates the certificates for `quorate dev --tls` at each start: one for all members and one for clients. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ShellFlags } from '../../base/text/shell-word.js';
import { selfSigned } from '../../net/tls/certificate.js';
import type { TlsSettings } from '../../net/tls/tls-settings.js';
import { loopback } from './ports.js';

const dayMs = 24 * 60 * 60 * 1000;

export interface DevCertificates {
  /** Flags for each member. */
  readonly serverFlags: readonly string[];
  /** Flags for `quoratectl`. */
  readonly clientFlags: ShellFlags;
  /** TLS settings for the requests that `quorate dev` makes itself. */
  readonly client: TlsSettings;
}

export function makeCertificates(dir: string): DevCertificates {
  const nowMs = Date.now();
  const validity = { notBefore: new Date(nowMs - dayMs), notAfter: new Date(nowMs + 365 * dayMs) };
  const rootCa = selfSigned({ commonName: 'quorate dev', isCa: true, ...validity });
  const member = rootCa.issue({ commonName: 'member', hosts: ['localhost', loopback], ...validity });
  // With auth enabled, the common name is the client's user name.
  const client = rootCa.issue({ commonName: 'root', ...validity });
  mkdirSync(dir, { recursive: true });
  const write = (name: string, content: string) => {
    const path = join(dir, name);
    writeFileSync(path, content, { mode: 0o600 });
    return path;
  };
  const ca = write('ca.crt', rootCa.cert);
  const [cert, key] = [write('member.crt', member.cert), write('member.key', member.key)];
  const [clientCert, clientKey] = [write('client.crt', client.cert), write('client.key', client.key)];
  return {
    serverFlags: [
      ...['', 'peer-'].flatMap((side) => [
        `--${side}cert-file=${cert}`,
        `--${side}key-file=${key}`,
        `--${side}trusted-ca-file=${ca}`,
        `--${side}client-cert-auth`,
      ]),
      '--peer-cert-allowed-cn=member',
    ],
    clientFlags: { cacert: ca, cert: clientCert, key: clientKey },
    client: { ca: rootCa.cert, cert: client.cert, key: client.key },
  };
}
