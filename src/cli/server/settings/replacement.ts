/** The settings of `--replace-lost-member`. */
import type { Logger } from '../../../base/logger.js';
import { readPassword } from '../../../host/credentials/password-file.js';
import type { HostOptions } from '../../../host/host-options.js';
import { SecureDialing } from '../../../net/tls/secure-dialing.js';
import type { TlsSettings } from '../../../net/tls/tls-settings.js';
import type { Config } from '../options.js';

export function replacementOf(config: Config, own: TlsSettings | undefined, log: Logger): HostOptions['replacement'] {
  if (!config.replaceLostMember) return undefined;
  const tls = clientTlsOf(config, own ?? {});
  const passwordFile = config.replacePasswordFile || undefined;
  // Read the credentials now, so that a wrong path is found before they are needed.
  if (passwordFile !== undefined) readPassword(passwordFile);
  if (config.replaceCertFile !== '' || config.replaceTrustedCaFile !== '') new SecureDialing(tls, log);
  return { credentials: { tls, user: config.replaceUser, passwordFile }, rejoins: config.rejoinAfterRemoval };
}

function clientTlsOf(config: Config, own: TlsSettings): TlsSettings {
  const ca = config.replaceTrustedCaFile || own.ca;
  return {
    cert: config.replaceCertFile || (own.clientCert ?? own.cert),
    key: config.replaceKeyFile || (own.clientKey ?? own.key),
    ca,
    // With `--auto-tls`, each member has signed its own certificate.
    isSelfSigned: config.autoTls && config.certFile === '' && ca === undefined,
  };
}
