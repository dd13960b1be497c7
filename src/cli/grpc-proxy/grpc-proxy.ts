/**
 * `quorate grpc-proxy start` is etcd's gRPC proxy, with the same flags, texts and exit codes.
 *
 * Exit codes: 0 after help, 1 for an invalid command line or if it cannot start. After SIGINT or SIGTERM it terminates
 * with that signal.
 */

import { honorNohup } from '../../host/process/signals.js';
import { type Command, runCommand } from '../command-tree.js';
import { withoutArguments } from '../extra-arguments.js';
import { bool, duration, int, text, texts, uint, uint32 } from '../flags.js';
import { standardOutput } from '../standard-output.js';
import { quorate } from '../tcp-gateway/gateway.js';
import { defaultEndpoint } from '../unused-discovery.js';
import { startGrpcProxy } from './start-grpc-proxy.js';

export const grpcProxyCommand: Command = {
  use: 'start',
  short: 'start the grpc proxy',
  flags: [
    text('listen-addr', 'listen address', '127.0.0.1:23790'),
    text('discovery-srv', 'domain name to query for SRV records describing cluster endpoints'),
    text('discovery-srv-name', 'service name to query when using DNS discovery'),
    text('metrics-addr', 'listen for endpoint /metrics requests on an additional interface'),
    bool('insecure-discovery', 'accept insecure SRV records'),
    texts('endpoints', 'comma separated etcd cluster endpoints', defaultEndpoint),
    duration('endpoints-auto-sync-interval', 'etcd endpoints auto sync interval (disabled by default)'),
    duration('dial-keepalive-time', 'keepalive time for client(grpc-proxy) connections (default 0, disable).'),
    duration('dial-keepalive-timeout', 'keepalive timeout for client(grpc-proxy) connections (default 20s).', '20s'),
    bool('permit-without-stream', 'Enable client(grpc-proxy) to send keepalive pings even with no active RPCs.'),
    text('advertise-client-url', 'advertise address to register (must be reachable by client)', '127.0.0.1:23790'),
    text('resolver-prefix', 'prefix to use for registering proxy (must be shared with other grpc-proxy members)'),
    int('resolver-ttl', 'specify TTL, in seconds, when registering proxy endpoints'),
    text('cors', 'comma separated origins that browsers may call from, or * for all (default: those of localhost)'),
    text('namespace', 'string to prefix to all keys for namespacing requests'),
    bool('enable-pprof', 'Enable runtime profiling data via HTTP server. Address is at client URL + "/debug/pprof/"'),
    text('data-dir', 'Data directory for persistent data', 'default.proxy'),
    int('max-send-bytes', 'message send limits in bytes (default value is 1.5 MiB)', '1572864'),
    int('max-recv-bytes', 'message receive limits in bytes (default value is math.MaxInt32)', '2147483647'),
    duration(
      'grpc-keepalive-min-time',
      'Minimum interval duration that a client should wait before pinging proxy.',
      '5s',
    ),
    duration(
      'grpc-keepalive-interval',
      'Frequency duration of server-to-client ping to check if a connection is alive (0 to disable).',
      '2h0m0s',
    ),
    duration(
      'grpc-keepalive-timeout',
      'Additional duration of wait before closing a non-responsive connection (0 to disable).',
      '20s',
    ),
    text('cert', 'identify secure connections with etcd servers using this TLS certificate file'),
    text('key', 'identify secure connections with etcd servers using this TLS key file'),
    text('cacert', 'verify certificates of TLS-enabled secure etcd servers using this CA bundle'),
    bool(
      'insecure-skip-tls-verify',
      'skip authentication of etcd server TLS certificates (CAUTION: this option should be enabled only for testing purposes)',
    ),
    text('cert-file', 'identify secure connections to the proxy using this TLS certificate file'),
    text('key-file', 'identify secure connections to the proxy using this TLS key file'),
    text('trusted-ca-file', 'verify certificates of TLS-enabled secure proxy using this CA bundle'),
    texts(
      'listen-cipher-suites',
      'Comma-separated list of supported TLS cipher suites between client/proxy (empty will be auto-populated by Go).',
    ),
    bool('auto-tls', 'proxy TLS using generated certificates'),
    text('client-crl-file', 'proxy client certificate revocation list file.'),
    uint('self-signed-cert-validity', 'The validity period of the proxy certificates, unit is year', '1'),
    text('tls-min-version', 'Minimum TLS version supported by grpc proxy. Possible values: TLS1.2, TLS1.3.', 'TLS1.2'),
    text(
      'tls-max-version',
      'Maximum TLS version supported by grpc proxy. Possible values: TLS1.2, TLS1.3 (empty defers to Go).',
    ),
    bool(
      'experimental-serializable-ordering',
      'Ensure serializable reads have monotonically increasing store revisions across endpoints.',
    ),
    text('experimental-leasing-prefix', 'leasing metadata prefix for disconnected linearized reads.'),
    bool('experimental-enable-grpc-logging', 'logging all grpc requests and responses'),
    bool('debug', 'Enable debug-level logging for grpc-proxy.'),
    uint32('max-concurrent-streams', 'Maximum concurrent streams that each client can open at a time.', '4294967295'),
  ],
  run: withoutArguments((_args, flags, output) => startGrpcProxy(flags, output)),
};

/** `argv` begins with `grpc-proxy`. */
export async function runGrpcProxy(argv: readonly string[]): Promise<void> {
  honorNohup('server');
  process.exitCode = await runCommand(withGrpcProxy, argv, standardOutput());
}

export const withGrpcProxy: Command = {
  ...quorate,
  commands: [
    {
      use: 'grpc-proxy <subcommand>',
      short: 'grpc-proxy related command',
      flags: [],
      commands: [grpcProxyCommand],
    },
  ],
};
