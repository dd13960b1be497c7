/** The global flags, which precede the command. Most can also be set by a variable such as `ETCDCTL_ENDPOINTS`. */
import type { CommandFlag } from '../command-tree.js';
import { duration, on, text } from '../flags.js';

const deprecated = 'DEPRECATED - "--endpoints" should be used instead';

export const globalFlags: readonly CommandFlag[] = [
  on('debug', 'output cURL commands which can be used to reproduce the request'),
  on('no-sync', "don't synchronize cluster information before sending request"),
  {
    ...text('output', 'output response in the given format (`simple`, `extended` or `json`)', 'simple'),
    short: 'o',
  },
  { ...text('discovery-srv', 'domain name to query for SRV records describing cluster endpoints'), short: 'D' },
  on('insecure-discovery', 'accept insecure SRV records describing cluster endpoints'),
  { ...text('peers', deprecated), short: 'C' },
  text('endpoint', deprecated),
  text(
    'endpoints',
    'a comma-delimited list of machine addresses in the cluster (default: "http://127.0.0.1:2379,http://127.0.0.1:4001")',
  ),
  text('cert-file', 'identify HTTPS client using this SSL certificate file'),
  text('key-file', 'identify HTTPS client using this SSL key file'),
  text('ca-file', 'verify certificates of HTTPS-enabled servers using this CA bundle'),
  { ...text('username', 'provide username[:password] and prompt if password is not supplied.'), short: 'u' },
  duration('timeout', 'connection timeout per request', '2s'),
  duration('total-timeout', 'timeout for the command execution (except watch)', '5s'),
];
