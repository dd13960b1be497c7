/** Turns the security options into the TLS settings of a member. */
import type { Logger } from '../../../base/logger.js';
import { ensureSelfSigned } from '../../../host/credentials/auto-tls.js';
import { addressOfUrl } from '../../../net/address.js';
import { type FileOrContent, pathOf } from '../../../net/file-backed.js';
import {
  hasCertificate,
  requiresCertificates,
  type TlsSettings,
  type TlsVersion,
} from '../../../net/tls/tls-settings.js';
import type { Config } from '../options.js';

/** Returns the TLS settings, generating certificates for `--auto-tls` and `--peer-auto-tls` if needed. */
export function tlsOf(config: Config, log: Logger): Record<'client' | 'peer', TlsSettings> {
  const peer = peerSettings(config);
  const client = clientSettings(config);
  return {
    peer: config.peerAutoTls ? withAutoTls('peer', peer, config, log) : peer,
    client: config.autoTls ? withAutoTls('client', client, config, log) : client,
  };
}

function withAutoTls(traffic: 'client' | 'peer', tls: TlsSettings, config: Config, log: Logger): TlsSettings {
  if (hasCertificate(tls)) {
    log.warn(`ignoring ${traffic} auto TLS since certs given`);
    return tls;
  }
  const urls =
    traffic === 'peer' ? config.listenPeerUrls : [...config.listenClientUrls, ...config.listenClientHttpUrls];
  const hosts = urls.map(addressOfUrl).flatMap(({ host }) => (host === '' ? [] : [host]));
  const { dataDir, selfSignedCertValidity: validityYears } = config;
  const files = ensureSelfSigned({ dataDir, traffic, hosts: [...new Set(hosts)], validityYears }, log);
  if (traffic === 'client') return { ...tls, ...files };
  // Self-signed peers cannot verify each other, so the other peer TLS settings are ignored, as in etcd.
  if (requiresCertificates(tls)) log.warn('ignoring peer client cert auth since each member signs its own certificate');
  return { ...sharedSettings(config), ...files, isSelfSigned: true };
}

/** Logs the client or peer TLS settings as etcd does, if a certificate is configured. */
export function logTls(traffic: 'client' | 'peer', tls: TlsSettings, log: Logger): void {
  if (!hasCertificate(tls)) return;
  const shown = (path: FileOrContent | undefined) => pathOf(path) ?? '';
  const info = [
    `cert = ${shown(tls.cert)}, key = ${shown(tls.key)}`,
    `client-cert=${shown(tls.clientCert)}, client-key=${shown(tls.clientKey)}, trusted-ca = ${shown(tls.ca)}`,
    `client-cert-auth = ${tls.requestCert === true}, crl-file = ${shown(tls.crl)}`,
  ];
  log.info(`starting with ${traffic} TLS`, { 'tls-info': info.join(', '), 'cipher-suites': tls.cipherSuites });
}

function clientSettings(config: Config): TlsSettings {
  return {
    ...sharedSettings(config),
    cert: file(config.certFile),
    key: file(config.keyFile),
    ca: file(config.trustedCaFile),
    requestCert: config.clientCertAuth,
    crl: file(config.clientCrlFile),
    allowedCommonNames: config.clientCertAllowedCn,
    allowedHosts: config.clientCertAllowedHostname,
    clientCert: file(config.clientCertFile),
    clientKey: file(config.clientKeyFile),
  };
}

function peerSettings(config: Config): TlsSettings {
  return {
    ...sharedSettings(config),
    cert: file(config.peerCertFile),
    key: file(config.peerKeyFile),
    ca: file(config.peerTrustedCaFile),
    requestCert: config.peerClientCertAuth,
    crl: file(config.peerCrlFile),
    allowedCommonNames: config.peerCertAllowedCn,
    allowedHosts: config.peerCertAllowedHostname,
    clientCert: file(config.peerClientCertFile),
    clientKey: file(config.peerClientKeyFile),
    skipAddressCheck: config.peerSkipClientSanVerification,
  };
}

function sharedSettings({ cipherSuites, tlsMinVersion, tlsMaxVersion }: Config): TlsSettings {
  return { cipherSuites, minVersion: version(tlsMinVersion), maxVersion: version(tlsMaxVersion) };
}

const file = (path: string): string | undefined => (path === '' ? undefined : path);

function version(name: string): TlsVersion | undefined {
  return name === 'TLS1.2' ? 'TLSv1.2' : name === 'TLS1.3' ? 'TLSv1.3' : undefined;
}
