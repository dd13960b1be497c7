/** Starts the host, with automatic replacement if `--replace-lost-member` is set. */
import type { Logger } from '../../../base/logger.js';
import { readPassword } from '../../../host/credentials/password-file.js';
import { type Host, type HostOptions, startHost } from '../../../host/host.js';
import { SecureDialing } from '../../../net/tls/secure-dialing.js';
import type { TlsSettings } from '../../../net/tls/tls-settings.js';
import type { Config } from '../options.js';

export async function startConfiguredHost(config: Config, options: HostOptions, log: Logger): Promise<Host> {
  if (!config.replaceLostMember) return startHost(options, log);
  const tls = clientTlsOf(config, options.tls.client ?? {});
  const passwordFile = config.replacePasswordFile || undefined;
  // Read the credentials now, so that a wrong path is found before they are needed.
  if (passwordFile !== undefined) readPassword(passwordFile);
  if (config.replaceCertFile !== '' || config.replaceTrustedCaFile !== '') new SecureDialing(tls, log);
  const { startReplacingHost } = await import('../../../host/bootstrap/replacement/replacing-host.js');
  return startReplacingHost(options, log, {
    folders: config,
    credentials: { tls, user: config.replaceUser, passwordFile },
    rejoins: config.rejoinAfterRemoval,
  });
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
