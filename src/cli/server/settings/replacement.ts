/** The settings of `--replace-lost-member`. */
import type { Logger } from '../../../base/logger.js';
import { readPassword } from '../../../host/credentials/password-file.js';
import type { HostOptions } from '../../../host/host-options.js';
import { SecureDialing } from '../../../net/tls/secure-dialing.js';
import type { TlsSettings } from '../../../net/tls/tls-settings.js';
import type { Config } from '../options.js';

export function replacementOf(
  config: Config,
  server: TlsSettings | undefined,
  log: Logger,
): HostOptions['replacement'] {
  if (!config.replaceLostMember) return undefined;
  const tls = clientTlsOf(config, server ?? {});
  const passwordFile = config.replacePasswordFile || undefined;
  // Read the credentials now, so that a wrong path is found before they are needed.
  if (passwordFile !== undefined) readPassword(passwordFile);
  if (config.replaceCertFile !== '' || config.replaceTrustedCaFile !== '') new SecureDialing(tls, log);
  return { credentials: { tls, user: config.replaceUser, passwordFile }, rejoins: config.rejoinAfterRemoval };
}

function clientTlsOf(config: Config, server: TlsSettings): TlsSettings {
  const ca = config.replaceTrustedCaFile || server.ca;
  return {
    cert: config.replaceCertFile || (server.clientCert ?? server.cert),
    key: config.replaceKeyFile || (server.clientKey ?? server.key),
    ca,
    // Skip verification with `--auto-tls`, because each member's certificate is self-signed.
    isSelfSigned: config.autoTls && config.certFile === '' && ca === undefined,
  };
}
