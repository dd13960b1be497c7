/** The summary printed on a terminal after startup: where the member serves, and a command to try. */
import { resolve } from 'node:path';
import { shellCommand } from '../../../base/text/shell-word.js';
import { isSecure } from '../../../net/address.js';
import { ctlInvocation } from '../../ctl-invocation.js';
import type { Config } from '../options.js';

/** Returns the summary's lines. `listenUrls` are the client URLs with the ports that were actually bound. */
export function startSummary(config: Config, listenUrls: readonly string[]): readonly string[] {
  const [listenUrl = ''] = listenUrls;
  // With TLS, show the advertised URL, which matches the certificate. Otherwise show the bound address.
  const url = withAbsolutePath(
    (isSecure(listenUrl) && config.advertiseClientUrls.find(isSecure)) || dialableUrl(listenUrl),
  );
  const uiUrl = config.listenClientHttpUrls.map(dialableUrl)[0] ?? url;
  const hasUi = config.ui !== 'off' && uiUrl.startsWith('http');
  const needsCertificate = config.clientCertAuth || config.trustedCaFile !== '';
  const tls = isSecure(url) && {
    ...(config.certFile === '' ? { 'insecure-skip-tls-verify': true } : { cacert: config.trustedCaFile || 'ca.crt' }),
    ...(needsCertificate && { cert: 'client.crt', key: 'client.key' }),
  };
  return [
    'Quorate is ready. Press Ctrl-C to stop it.',
    '',
    `  Clients:    ${url}`,
    ...(hasUi ? [`  Dashboard:  ${uiUrl}/ui/`] : []),
    '',
    '  Try, in another terminal:',
    `  ${shellCommand(ctlInvocation(), { endpoints: url, ...tls })} endpoint status`,
  ];
}

const dialableUrl = (url: string): string => url.replace(/\/\/(0\.0\.0\.0|\[::\])?:/, '//localhost:');

/** Another terminal has another working directory. */
const withAbsolutePath = (url: string): string => url.replace(/(?<=^unixs?:\/\/).+/, (path) => resolve(path));
