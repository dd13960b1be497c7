/** Command lines of `grpc-proxy` that print something and end. */
import { endAlike } from '../proxy/command-lines.js';

const start = (...flags) => ['grpc-proxy', 'start', ...flags];

const ends = [
  ['grpc-proxy'],
  ['grpc-proxy', '--listen-addr=a'],
  start('--help'),
  start('--listen=a'),
  start('--resolver-ttl=x'),
  start('--max-concurrent-streams=4294967296'),
  start('--max-concurrent-streams=-1'),
  start('--resolver-prefix=a'),
  start('--resolver-ttl=5'),
  start('--resolver-prefix=a', '--resolver-ttl=5', '--advertise-client-url='),
  start('--auto-tls', '--self-signed-cert-validity=0'),
  start('--tls-min-version=TLS1.1'),
  start('--tls-max-version=1.3'),
  start('--tls-min-version=TLS1.3', '--tls-max-version=TLS1.2'),
  start('--tls-min-version=TLS1.3', '--listen-cipher-suites=a'),
  start('--listen-addr=a'),
];

// etcd's proxy has no `--cors`.
export const commandLines = () => endAlike(ends, (text) => text.replace(/^ +--cors .*\n/m, ''));
