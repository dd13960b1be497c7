/**
 * Finds TLS and authentication options that were passed under the wrong name or at the wrong level. Ignoring one would
 * leave the member less secure than its caller intended, so these are errors, unlike other unknown options.
 */
import type { TlsSettings } from '../net/tls/tls-settings.js';

/** Other names for each TLS setting, from etcd's flags and from Node. */
const tlsNames: Readonly<Partial<Record<keyof TlsSettings, readonly string[]>>> = {
  cert: ['cert', 'certFile', 'certPath', 'certificate', 'tlsCert', 'tlsCertFile', 'pfx', 'autoTls'],
  key: ['keyFile', 'privateKey', 'tlsKey', 'tlsKeyFile'],
  ca: ['ca', 'caFile', 'caCert', 'trustedCaFile'],
  requestCert: ['requestCert', 'clientCertAuth'],
  crl: ['crl', 'crlFile', 'clientCrlFile'],
  allowedCommonNames: ['allowedCommonNames', 'certAllowedCn'],
  allowedHosts: ['allowedHosts', 'certAllowedHostname', 'clientCertAllowedHostname'],
  clientCert: ['clientCert', 'clientCertFile'],
  clientKey: ['clientKey', 'clientKeyFile'],
  cipherSuites: ['cipherSuites'],
  minVersion: ['tlsMinVersion'],
  maxVersion: ['tlsMaxVersion'],
};

const normalize = (name: string): string => name.toLowerCase().replace(/[-_]/g, '');

const aliases = (path: string, names: readonly string[]) => names.map((name) => [normalize(name), path] as const);

/** The correct path for each misplaced name. It is empty if `startMember` has no equivalent. */
const correctPaths = new Map([
  ...Object.entries(tlsNames).flatMap(([setting, names]) => {
    const peerNames = names.map((name) => `peer${name}`);
    return [...aliases(`tls.${setting}`, names), ...aliases(`peerTls.${setting}`, peerNames)];
  }),
  ...aliases('tls', ['tls', 'ssl', 'https', 'secure', 'clientTls', 'clientTlsInfo', 'clientTransportSecurity']),
  ...aliases('peerTls', ['peerTls', 'peerSsl', 'peerTlsInfo', 'peerTransportSecurity']),
  ...aliases('authToken', ['authToken', 'jwt']),
  ...aliases('', ['auth', 'authentication', 'enableAuth', 'authEnabled', 'rootPassword', 'rootPasswordFile']),
]);

export interface MisplacedOption {
  readonly name: string;
  readonly correctPath: string;
}

export const authAdvice = 'add users and enable authentication through a client';

/** Returns the first enabled security setting in `input` that the `effective` options lack. */
export function findMisplaced(input: object, effective: object): MisplacedOption | undefined {
  for (const [name, value] of Object.entries(input)) {
    const correctPath = correctPaths.get(normalize(name));
    if (value && correctPath !== undefined && !valueAt(effective, correctPath)) return { name, correctPath };
  }
  return undefined;
}

const valueAt = (options: object, path: string): unknown =>
  path.split('.').reduce<unknown>((parent, name) => Reflect.get(Object(parent), name), options);
