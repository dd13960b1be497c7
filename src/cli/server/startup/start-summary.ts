/** The summary printed on a terminal after startup: where the member serves, and a command to try. */
import { resolve } from 'node:path';
import { shellCommand } from '../../../base/text/shell-word.js';
import { isSecure } from '../../../net/address.js';
import { ctlInvocation } from '../../ctl-invocation.js';
import type { Config } from '../options.js';

/** `listenUrls` are the client URLs with the ports that the system chose. */
export function startSummary(config: Config, listenUrls: readonly string[]): readonly string[] {
  const [listenUrl = ''] = listenUrls;
  // A certificate is made for the advertised name. Without one, the address that is bound is the safer choice.
  const url = withAbsolutePath(
    (isSecure(listenUrl) && config.advertiseClientUrls.find(isSecure)) || reachable(listenUrl),
  );
  const pageUrl = config.listenClientHttpUrls.map(reachable)[0] ?? url;
  const hasPage = config.ui !== 'off' && pageUrl.startsWith('http');
  const needsCertificate = config.clientCertAuth || config.trustedCaFile !== '';
  const tls = isSecure(url) && {
    ...(config.certFile === '' ? { 'insecure-skip-tls-verify': true } : { cacert: config.trustedCaFile || 'ca.crt' }),
    ...(needsCertificate && { cert: 'client.crt', key: 'client.key' }),
  };
  return [
    'Quorate is ready. Press Ctrl-C to stop it.',
    '',
    `  Clients:    ${url}`,
    ...(hasPage ? [`  Dashboard:  ${pageUrl}/ui/`] : []),
    '',
    '  Try, in another terminal:',
    `  ${shellCommand(ctlInvocation(), { endpoints: url, ...tls })} endpoint status`,
  ];
}

const reachable = (url: string): string => url.replace(/\/\/(0\.0\.0\.0|\[::\])?:/, '//localhost:');

/** Another terminal has another working directory. */
const withAbsolutePath = (url: string): string => url.replace(/(?<=^unixs?:\/\/).+/, (path) => resolve(path));
