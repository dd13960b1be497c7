// Proves: invalid flags, variables and files are refused with the texts and exit codes of etcd 3.7.1, which were
// recorded from it. What was probably meant is added.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { start } from '../../fixtures/server-start.js';
import type { Environment } from '../sources/environment.js';
import type { Start } from './server-config.js';

/**
 * Returns the exit code and the error: the first line on stderr, or the error of the last log line, ignoring warnings
 * that only repeat it.
 */
function ending(outcome: Start): readonly [number, string] {
  switch (outcome.kind) {
    case 'print':
      return [outcome.exitCode, outcome.stderr.split('\n')[0] ?? ''];
    case 'refused': {
      const verify = outcome.late.find((note) => note.msg === 'failed to verify flags');
      return [outcome.exitCode, String(verify?.fields?.error ?? outcome.late.at(-1)?.msg)];
    }
    case 'run':
      return [0, ''];
  }
}

const flagCases: readonly (readonly [readonly string[], number, string])[] = [
  [['--bogus'], 2, 'flag provided but not defined: -bogus'],
  [['-bogus=1'], 2, 'flag provided but not defined: -bogus'],
  [['--election-timeout=abc'], 2, 'invalid value "abc" for flag -election-timeout: parse error'],
  [
    ['--election-timeout=99999999999999999999'],
    2,
    'invalid value "99999999999999999999" for flag -election-timeout: value out of range',
  ],
  [['--election-timeout=-1'], 2, 'invalid value "-1" for flag -election-timeout: parse error'],
  [['--election-timeout'], 2, 'flag needs an argument: -election-timeout'],
  [
    ['--election-timeout=0x10', '--heartbeat-interval=1_0'],
    1,
    '--election-timeout[16ms] should be at least as 5 times as --heartbeat-interval[10ms]',
  ],
  [['--pre-vote=maybe'], 2, 'invalid boolean value "maybe" for -pre-vote: parse error'],
  [['--pre-vote', 'false'], 1, '"false" is not a valid flag'],
  [['---x'], 2, 'bad flag syntax: ---x'],
  [['--=x'], 2, 'bad flag syntax: --=x'],
  [['-'], 1, '"-" is not a valid flag'],
  [['--', 'foo'], 1, '"foo" is not a valid flag'],
  [['foo'], 1, '"foo" is not a valid flag'],
  [['--grpc-keepalive-min-time=5'], 2, 'invalid value "5" for flag -grpc-keepalive-min-time: parse error'],
  [['--grpc-keepalive-min-time=5x'], 2, 'invalid value "5x" for flag -grpc-keepalive-min-time: parse error'],
  [
    ['--max-concurrent-streams=x'],
    2,
    'invalid value "x" for flag -max-concurrent-streams: strconv.ParseUint: parsing "x": invalid syntax',
  ],
  [
    ['--max-concurrent-streams=4294967296'],
    2,
    'invalid value "4294967296" for flag -max-concurrent-streams: strconv.ParseUint: parsing "4294967296": value out of range',
  ],
  [
    ['--replica', '--auto-repair=false'],
    1,
    '--replica cannot be used with --auto-repair=false, because a replica with wrong data would go on serving it',
  ],
  [
    ['--replica', '--hash-check-interval=0'],
    1,
    '--replica cannot be used with --hash-check-interval=0, because a replica with wrong data would go on serving it',
  ],
  [['--max-learners=x'], 2, 'invalid value "x" for flag -max-learners: parse error'],
  [['--quota-backend-bytes=1.5'], 2, 'invalid value "1.5" for flag -quota-backend-bytes: parse error'],
  [['--initial-cluster-state=bad'], 2, 'invalid value "bad" for flag -initial-cluster-state: invalid value'],
  [['--v2-deprecation=soon'], 2, 'invalid value "soon" for flag -v2-deprecation: invalid value "soon"'],
  [
    ['--listen-client-urls=localhost:2379'],
    2,
    'invalid value "localhost:2379" for flag -listen-client-urls: URL scheme must be http, https, unix, or unixs: localhost:2379',
  ],
  [
    ['--listen-client-urls=127.0.0.1:2379'],
    2,
    'invalid value "127.0.0.1:2379" for flag -listen-client-urls: parse "127.0.0.1:2379": first path segment in URL cannot contain colon',
  ],
  [
    ['--listen-client-urls=http://127.0.0.1'],
    2,
    'invalid value "http://127.0.0.1" for flag -listen-client-urls: URL address does not have the form "host:port": http://127.0.0.1',
  ],
  [
    ['--listen-client-urls=http://127.0.0.1:a'],
    2,
    'invalid value "http://127.0.0.1:a" for flag -listen-client-urls: parse "http://127.0.0.1:a": invalid port ":a" after host',
  ],
  [
    ['--listen-client-urls=http://127.0.0.1:1/x'],
    2,
    'invalid value "http://127.0.0.1:1/x" for flag -listen-client-urls: URL must not contain a path: http://127.0.0.1:1/x',
  ],
  [
    ['--listen-client-urls=ftp://127.0.0.1:1'],
    2,
    'invalid value "ftp://127.0.0.1:1" for flag -listen-client-urls: URL scheme must be http, https, unix, or unixs: ftp://127.0.0.1:1',
  ],
  [
    ['--listen-client-urls=http://[::1'],
    2,
    'invalid value "http://[::1" for flag -listen-client-urls: parse "http://[::1": missing \']\' in host',
  ],
  [
    ['--listen-client-urls=http://a b:1'],
    2,
    'invalid value "http://a b:1" for flag -listen-client-urls: parse "http://a b:1": invalid character " " in host name',
  ],
  [
    ['--listen-client-urls=://x'],
    2,
    'invalid value "://x" for flag -listen-client-urls: parse "://x": missing protocol scheme',
  ],
  [
    ['--listen-client-urls= http://127.0.0.1:22001 , http://127.0.0.1:22001'],
    1,
    '--advertise-client-urls is required when --listen-client-urls is set explicitly',
  ],
  [['--listen-client-urls='], 1, '--advertise-client-urls is required when --listen-client-urls is set explicitly'],
  [['--cors=x'], 2, 'invalid value "x" for flag -cors: URL scheme must be http, https, unix, or unixs: x'],
  [['--feature-gates=Foo=true'], 2, 'invalid value "Foo=true" for flag -feature-gates: unrecognized feature gate: Foo'],
  [
    ['--feature-gates=AllAlpha'],
    2,
    'invalid value "AllAlpha" for flag -feature-gates: missing bool value for AllAlpha',
  ],
  [
    ['--feature-gates=AllAlpha=x'],
    2,
    'invalid value "AllAlpha=x" for flag -feature-gates: invalid value of AllAlpha=x, err: strconv.ParseBool: parsing "x": invalid syntax',
  ],
  [
    ['--feature-gates=LeaseCheckpointPersist=true'],
    1,
    'enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint',
  ],
  [
    ['--feature-gates=AllAlpha=true', '--listen-client-urls=http://foo.bar:1'],
    1,
    'expected IP in URL for binding (http://foo.bar:1)',
  ],
  [['--listen-client-urls=http://foo.bar:1'], 1, 'expected IP in URL for binding (http://foo.bar:1)'],
  [
    ['--listen-client-urls=http://127.0.0.1:22001'],
    1,
    '--advertise-client-urls is required when --listen-client-urls is set explicitly',
  ],
  [
    ['--listen-client-urls=http://127.0.0.1:22001', '--advertise-client-urls=http://:1'],
    1,
    '--advertise-client-urls "http://:1" must be in the format "host:port", "unix:/path/to/socket" or "unixs:/path/to/socket" (unexpected empty host (http://:1))',
  ],
  [
    ['--discovery-srv=x', '--discovery-endpoints=y'],
    1,
    'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", "discovery-endpoints" or "discovery-srv"',
  ],
  [
    ['--discovery-srv=x', '--initial-cluster=a=http://localhost:1'],
    1,
    'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", "discovery-endpoints" or "discovery-srv"',
  ],
  [['--discovery-endpoints=y'], 1, 'both --discovery-token and --discovery-endpoints must be set'],
  [['--discovery-token=y'], 1, 'both --discovery-token and --discovery-endpoints must be set'],
  [['--heartbeat-interval=0'], 1, '--heartbeat-interval must be >0 (set to 0ms)'],
  [['--election-timeout=0'], 1, '--election-timeout must be >0 (set to 0ms)'],
  [
    ['--heartbeat-interval=300'],
    1,
    '--election-timeout[1000ms] should be at least as 5 times as --heartbeat-interval[300ms]',
  ],
  [['--election-timeout=60000'], 1, '--election-timeout[60000ms] is too long, and should be set less than 50000ms'],
  [['--auto-compaction-mode=', '--auto-compaction-retention=1'], 1, 'undefined auto-compaction-mode'],
  [['--auto-compaction-mode=x'], 1, 'unknown auto-compaction-mode "x"'],
  [['--compact-hash-check-time=0s'], 1, '--compact-hash-check-time must be >0 (set to 0s)'],
  [['--tls-min-version=TLS1.1'], 1, 'unexpected TLS version "TLS1.1" (must be one of: TLS1.2, TLS1.3)'],
  [
    ['--tls-min-version=TLS1.3', '--tls-max-version=TLS1.2'],
    1,
    'min version (TLS1.3) is greater than max version (TLS1.2)',
  ],
  [
    ['--tls-min-version=TLS1.3', '--cipher-suites=a'],
    1,
    'cipher suites cannot be configured when only TLS1.3 is enabled',
  ],
  [['--logger=x'], 1, 'unknown logger option "x"'],
  [['--log-outputs=default,stdout'], 1, 'multi logoutput for "default" is not supported yet'],
  [['--log-format=x'], 1, 'unknown log format: x, supported values json, console'],
  [['--log-level=bad'], 2, 'panic: unrecognized level: "bad"'],
  [['--enable-log-rotation'], 1, '--log-outputs requires a single file path when --log-rotate-config-json is defined'],
  [
    ['--enable-log-rotation', '--log-outputs=/tmp/program/x.log', '--log-rotation-config-json={'],
    1,
    'improperly formatted log rotation config: unexpected end of JSON input',
  ],
  [
    ['--enable-log-rotation', '--log-outputs=/tmp/program/x.log', '--log-rotation-config-json={"maxsize":"a"}'],
    1,
    'invalid log rotation config: json: cannot unmarshal string into Go struct field logRotationConfig.Logger.maxsize of type int',
  ],
  [
    ['--enable-distributed-tracing', '--distributed-tracing-sampling-rate=-1'],
    1,
    'distributed tracing configurition is not valid: (tracing sampling rate must be positive)',
  ],
  [
    ['--enable-distributed-tracing', '--distributed-tracing-address=collector'],
    1,
    '--distributed-tracing-address "collector" must be "host:port"',
  ],
  [['--max-snapshots=3', '--heartbeat-interval=0'], 1, '--heartbeat-interval must be >0 (set to 0ms)'],
  [['--snapshot', '--vv=x', '--heartbeat-interval=0'], 1, '--heartbeat-interval must be >0 (set to 0ms)'],
  [['--config-file=/nonexist', '--name=x'], 1, 'open /nonexist: no such file or directory'],
  [
    ['--config-file=/nonexist', '--heartbeat-interval=x'],
    2,
    'invalid value "x" for flag -heartbeat-interval: parse error',
  ],
];

for (const [args, exitCode, text] of flagCases) {
  test(`flags: ${args.join(' ')}`, () => deepEqual(ending(start(args)), [exitCode, text]));
}

const environmentCases: readonly (readonly [Environment, readonly string[], number, string])[] = [
  [{ ETCD_HEARTBEAT_INTERVAL: 'zz' }, [], 1, 'invalid value "zz" for ETCD_HEARTBEAT_INTERVAL: parse error'],
  [
    { ETCD_HEARTBEAT_INTERVAL: 'zz', ETCD_NAME: 'a' },
    [],
    1,
    'invalid value "zz" for ETCD_HEARTBEAT_INTERVAL: parse error',
  ],
  [
    { ETCD_NAME: 'a', ETCD_HEARTBEAT_INTERVAL: '0', ETCD_FOO: '1' },
    [],
    1,
    '--heartbeat-interval must be >0 (set to 0ms)',
  ],
  [{ ETCD_VERSION: '1' }, ['--heartbeat-interval=0'], 1, '--heartbeat-interval must be >0 (set to 0ms)'],
  [{ ETCD_CONFIG_FILE: '/nonexist' }, [], 1, 'open /nonexist: no such file or directory'],
];

for (const [environment, args, exitCode, text] of environmentCases) {
  test(`environment: ${JSON.stringify(environment)} ${args.join(' ')}`, () => {
    deepEqual(ending(start(args, environment)), [exitCode, text]);
  });
}

const fileCases: readonly (readonly [string, number, string])[] = [
  [
    'name: 5\ngrpc-keepalive-timeout: soon\n',
    1,
    'error unmarshaling JSON: while decoding JSON: json: cannot unmarshal string into Go struct field configYAML.Config.grpc-keepalive-timeout of type time.Duration',
  ],
  [
    'heartbeat-interval: x\n',
    1,
    'error unmarshaling JSON: while decoding JSON: json: cannot unmarshal string into Go struct field configYAML.Config.heartbeat-interval of type uint',
  ],
  [
    'Heartbeat-Interval: 0\nfoo: 1\nname: 123\n',
    1,
    'error unmarshaling JSON: while decoding JSON: json: cannot unmarshal number into Go struct field configYAML.Config.name of type string',
  ],
  [
    'heartbeat-interval: -1\n',
    1,
    'error unmarshaling JSON: while decoding JSON: json: cannot unmarshal number -1 into Go struct field configYAML.Config.heartbeat-interval of type uint',
  ],
  [
    'name: [a]\n',
    1,
    'error unmarshaling JSON: while decoding JSON: json: cannot unmarshal array into Go struct field configYAML.Config.name of type string',
  ],
  [
    'pre-vote: "x"\n',
    1,
    'error unmarshaling JSON: while decoding JSON: json: cannot unmarshal string into Go struct field configYAML.Config.pre-vote of type bool',
  ],
  [
    'log-outputs: a\n',
    1,
    'error unmarshaling JSON: while decoding JSON: json: cannot unmarshal string into Go struct field configYAML.Config.log-outputs of type []string',
  ],
  [
    'listen-client-urls: foo\n',
    1,
    'unexpected error setting up listen-client-urls: URL scheme must be http, https, unix, or unixs: foo',
  ],
  [
    'listen-client-urls: 5\n',
    1,
    'error unmarshaling JSON: while decoding JSON: json: cannot unmarshal number into Go struct field configYAML.configJSON.listen-client-urls of type string',
  ],
  [
    'client-transport-security: {cert-file: 5, auto-tls: y}\n',
    1,
    'error unmarshaling JSON: while decoding JSON: json: cannot unmarshal number into Go struct field securityConfig.configJSON.client-transport-security.cert-file of type string',
  ],
  ['feature-gates: Foo=true\n', 1, 'unrecognized feature gate: Foo'],
  ['initial-cluster-state: odd\n', 1, 'unexpected clusterState "odd"'],
  [
    'listen-client-urls: http://127.0.0.1:22001\nheartbeat-interval: 0\nmax-snapshots: 3\n',
    1,
    '--heartbeat-interval must be >0 (set to 0ms)',
  ],
  ['cors: foo\n', 2, 'panic: new UniqueURLs should never fail: URL scheme must be http, https, unix, or unixs: foo'],
  [
    'socket-options: 5\n',
    1,
    'error unmarshaling JSON: while decoding JSON: json: cannot unmarshal number into Go struct field configYAML.Config.socket-options of type transport.SocketOpts',
  ],
  [
    'heartbeat-interval: 1.5\n',
    1,
    'error unmarshaling JSON: while decoding JSON: json: cannot unmarshal number 1.5 into Go struct field configYAML.Config.heartbeat-interval of type uint',
  ],
  [
    '[a]\n',
    1,
    'error unmarshaling JSON: while decoding JSON: json: cannot unmarshal array into Go value of type embed.configYAML',
  ],
];

for (const [content, exitCode, text] of fileCases) {
  test(`file: ${content}`, () => deepEqual(ending(start(['--config-file=f'], {}, { f: content })), [exitCode, text]));
}

/** Returns the error and its suggested correction. */
function hintOf(outcome: Start): unknown {
  if (outcome.kind === 'print') return /^did you mean (.*)\?$/m.exec(outcome.stderr)?.[1];
  const notes = [...outcome.early, ...outcome.late];
  return notes.map(({ fields }) => fields?.['did-you-mean']).find((hint) => hint !== undefined);
}

const hintCases: readonly (readonly [Start, string | undefined])[] = [
  [start(['--listen-client-url=x']), '--listen-client-urls'],
  [start(['--listenPeerUrls', 'x']), '--listen-peer-urls'],
  [start(['--experimental-watch-progress-notify-intervall=1s']), '--watch-progress-notify-interval'],
  [start(['--experimental-initial-corupt-check']), '--feature-gates=InitialCorruptCheck=true'],
  [start(['--experimental-lease-checkpoint']), '--feature-gates=LeaseCheckpoint=true'],
  [start(['--bogus']), undefined],
  [start(['--feature-gates=LeaseCheckPiont=true']), 'LeaseCheckpoint'],
  [start(['--pre-vote', 'false']), '--pre-vote=false'],
  [start(['--name', 'false', 'true']), undefined],
  [start([], { ETCD_HEARTBEET_INTERVAL: '1' }), 'ETCD_HEARTBEAT_INTERVAL'],
  [start([], { QUORATE_DATADIR: '1' }), 'QUORATE_DATA_DIR'],
  [start([], { ETCD_EXPERIMENTAL_INITIAL_CORUPT_CHECK: '1' }), 'ETCD_FEATURE_GATES=InitialCorruptCheck=true'],
  [start([], { ETCD_FEATURE_GATES: 'CompactHashChek=true' }), 'CompactHashCheck'],
  [start(['--config-file=f'], {}, { f: 'heartbeat-intervall: 1' }), 'heartbeat-interval'],
  [
    start(['--config-file=f'], {}, { f: 'peer-transport-security: {certfile: a}' }),
    'peer-transport-security.cert-file',
  ],
  [start(['--config-file=f'], {}, { f: 'feature-gates: FastLeaseKeepalives=true' }), 'FastLeaseKeepAlive'],
];

for (const [i, [outcome, hint]] of hintCases.entries()) {
  test(`did you mean ${hint}? (${i})`, () => equal(hintOf(outcome), hint));
}

test('what Node cannot do is refused', () => {
  equal(ending(start(['--memory-mlock']))[0], 1);
  match(ending(start(['--memory-mlock']))[1], /^--memory-mlock is not supported/);
});
