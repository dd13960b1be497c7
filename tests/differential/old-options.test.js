// Proves: every flag, variable, file key and feature gate of etcd 3.4, 3.5 and 3.6 is known here with the same type, and
// the command lines and files that installers write for those versions start a member. So does etcdctl's old way to restore.
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { featureNames } from '../../dist/cli/server/feature-gates.js';
import { oldFlags } from '../../dist/cli/server/options/old-options.js';
import { environmentName } from '../../dist/cli/server/options.js';
import { checkOptions } from '../../dist/cli/server/validation/check-options.js';
import { connect } from '../../dist/client/index.js';
import { Certificates } from '../harness/certificates.js';
import { freePort, Member, startMember } from '../harness/member.js';
import { pageOf } from '../harness/page.js';
import { outputOf, run, TestProcess } from '../harness/processes.js';
import { commandOf, go } from '../harness/programs.js';
import { defer, tempDir } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';

const versions = ['3.4', '3.5', '3.6'];

/** The source that defines a version's options. Its `--help` is written by hand, and lacks some. */
function sourceOf(version) {
  const module = version === '3.4' ? 'go.etcd.io/etcd' : 'go.etcd.io/etcd/server/v3';
  const dir = go('list', `-modfile=old/etcd-${version}.mod`, '-m', '-f', '{{.Dir}}', module).trim();
  return ['etcdmain', 'embed'].map((folder) => readFileSync(join(dir, folder, 'config.go'), 'utf8')).join('\n');
}

const namesIn = (text, pattern) => [...new Set([...text.matchAll(pattern)].map(([, name]) => name))];
const flagsIn = (source) => namesIn(source, /\bfs\.\w*Var\(\s*(?:[\w.]+\(.*?\)|[\w.&]+),\s*"([a-z][\w-]*)",/g);
const textOf = ({ stdout, stderr }) => stdout + stderr;

/** Tells a type by the texts that it accepts. */
const probes = ['true', '-1', '1', '1s', 'x'];

for (const version of versions) {
  const etcd = (...args) => run(commandOf(`etcd-${version}`, ...args));

  test(`the flags and variables of etcd ${version} are known`, async () => {
    const listed = namesIn(textOf(await etcd('--help')), /^ {2}--([a-z][\w-]*)/gm);
    const defined = flagsIn(sourceOf(version));
    ok(defined.length > 75, `found only ${defined.length} flags`);
    // The help also lists a few flags that the program does not have.
    for (const flag of listed.filter((name) => !defined.includes(name)))
      if (!/not defined/.test((await etcd(`--${flag}=x`, '--version')).stderr)) defined.push(flag);
    const unknown = defined.filter((flag) => {
      if (flag === 'version') return false;
      const byFlag = checkOptions({ args: [`--${flag}=x`] });
      const byVariable = checkOptions({ environment: { [environmentName(flag)]: 'x' } });
      return /not defined|unrecognized env/.test([...byFlag.problems, ...byVariable.notes].join());
    });
    deepEqual(unknown, []);
  });

  test(`the old flags of etcd ${version} take the same values`, async () => {
    for (const flag of flagsIn(sourceOf(version)).filter((name) => oldFlags.has(name)))
      for (const probe of probes) {
        const { code, stderr } = await etcd(`--${flag}=${probe}`, '--version');
        const ours = checkOptions({ args: [`--${flag}=${probe}`] }).problems.find((why) =>
          /^invalid (boolean )?value/.test(why),
        );
        // What is expected follows etcd's text, in parentheses.
        equal(
          ours?.replace(/ \(expected .*\)$/, ''),
          code === 0 ? undefined : stderr.split('\n')[0],
          `--${flag}=${probe}`,
        );
      }
  });

  test(`the file keys of etcd ${version} are known, with their types`, () => {
    const source = sourceOf(version);
    const [security] = /^type securityConfig struct \{.*?^\}/ms.exec(source);
    // No file can hold a list of Go's interfaces.
    const fields = (text) => [...text.matchAll(/ (?!\[\]grpc\.)(\S+) +`json:"([a-z][\w-]*)/g)];
    const sampleOf = (type) =>
      ({ bool: false, '[]string': ['a'] })[type] ??
      (/int|Duration/.test(type) ? 1 : /Opts|Config$/.test(type) ? {} : '');
    const files = [
      ...fields(source.replace(security, '')).map(([, type, key]) => ({ [key]: sampleOf(type) })),
      ...fields(security).flatMap(([, type, key]) =>
        // etcd checks the addresses of peers only.
        (key === 'skip-client-san-verification' ? ['peer'] : ['client', 'peer']).map((side) => ({
          [`${side}-transport-security`]: { [key]: sampleOf(type) },
        })),
      ),
    ].map((file) => JSON.stringify(file));
    ok(files.length > 70, `found only ${files.length} keys`);
    const isUnknown = (file) => {
      const { problems, notes } = checkOptions({ file });
      return /cannot unmarshal|unrecognized key/.test([...problems, ...notes].join());
    };
    deepEqual(files.filter(isUnknown), []);
  });

  test(`the flags of the proxies of etcd ${version} are known`, async () => {
    for (const proxy of ['grpc-proxy', 'gateway']) {
      const flagsOf = async (program) =>
        namesIn(textOf(await run(commandOf(program, proxy, 'start', '--help'))), /^ +(?:-\w, )?--([\w-]+)/gm);
      const [theirs, ours] = [await flagsOf(`etcd-${version}`), await flagsOf('quorate')];
      ok(theirs.length > 4);
      deepEqual(
        theirs.filter((flag) => !ours.includes(flag)),
        [],
      );
    }
  });
}

test('the feature gates of etcd 3.6 are known, and each old flag sets the gate that it sets there', async () => {
  const gates = namesIn(textOf(await run(commandOf('etcd-3.6', '--help'))), /(\w+)=true\|false/g);
  ok(gates.length > 6);
  deepEqual(
    gates.filter((gate) => !featureNames.includes(gate)),
    [],
  );
  for (const [flag, { meaning }] of oldFlags) {
    if (meaning.kind !== 'gate') continue;
    // The heartbeat keeps it from starting if the gate is another.
    const args = [`--${flag}`, `--feature-gates=${meaning.name}=true`, '--heartbeat-interval=0'];
    match((await run(commandOf('etcd-3.6', ...args))).stderr, /cannot specify both flags/, flag);
  }
});

/** Addresses and files for one member. */
async function placeOf(t, scheme) {
  const dir = tempDir(t);
  const certificates = new Certificates(dir);
  const own = certificates.issue('node', { hosts: ['127.0.0.1'] });
  const urlOf = async () => `${scheme}://127.0.0.1:${await freePort()}`;
  const [client, peer, http, metricsPort] = [await urlOf(), await urlOf(), await urlOf(), await freePort()];
  const member = {
    name: 'node',
    'data-dir': join(dir, 'data'),
    'listen-client-urls': client,
    'advertise-client-urls': client,
    'listen-peer-urls': peer,
    'initial-advertise-peer-urls': peer,
    'initial-cluster': `node=${peer}`,
    'listen-metrics-urls': `http://127.0.0.1:${metricsPort}`,
  };
  const tls = {
    'cert-file': `${own}.crt`,
    'key-file': `${own}.key`,
    'trusted-ca-file': certificates.path('authority.crt'),
    'client-cert-auth': true,
  };
  const tlsFlags = { ...tls, ...Object.fromEntries(Object.entries(tls).map(([key, value]) => [`peer-${key}`, value])) };
  return { dir, certificates, client, http, metricsPort, member, tls, tlsFlags };
}

const asFlags = (settings) => ({ args: Object.entries(settings).map(([flag, value]) => `--${flag}=${value}`) });
const asVariables = (settings) => ({
  environment: Object.fromEntries(Object.entries(settings).map(([flag, value]) => [environmentName(flag), `${value}`])),
});
const kubernetes = { 'experimental-initial-corrupt-check': true, 'experimental-watch-progress-notify-interval': '5s' };

/** The options that each installer sets, with addresses and paths of the test. */
const installers = {
  'kubeadm 1.28 to 1.33': {
    scheme: 'https',
    given: ({ member, tlsFlags }) => asFlags({ ...member, ...tlsFlags, ...kubernetes, 'snapshot-count': 10000 }),
  },
  Talos: {
    scheme: 'https',
    given: ({ member, tlsFlags }) =>
      asFlags({
        ...member,
        ...tlsFlags,
        ...kubernetes,
        'auto-tls': false,
        'peer-auto-tls': false,
        'initial-cluster-state': 'new',
        'experimental-compact-hash-check-enabled': true,
      }),
  },
  'k3s and RKE2': {
    scheme: 'https',
    given: ({ member, tls, http }) => ({
      file: JSON.stringify({
        ...member,
        ...kubernetes,
        'experimental-watch-progress-notify-interval': 5e9,
        'listen-client-http-urls': http,
        'client-transport-security': tls,
        'peer-transport-security': tls,
        'socket-options': { 'reuse-address': true, 'reuse-port': true },
        'snapshot-count': 10000,
        'heartbeat-interval': 500,
        'election-timeout': 5000,
        logger: 'zap',
        'log-outputs': ['stderr'],
      }),
    }),
  },
  "Debian's package, with settings for 3.4": {
    scheme: 'http',
    given: ({ member }) =>
      asVariables({
        ...member,
        'enable-v2': true,
        'discovery-fallback': 'proxy',
        proxy: 'off',
        debug: false,
        logger: 'capnslog',
        'log-package-levels': 'etcdserver=WARNING',
      }),
  },
  "Bitnami's chart": {
    scheme: 'http',
    given: ({ member }) =>
      asVariables({
        ...member,
        'log-level': 'info',
        'auto-tls': false,
        'cert-file': '',
        'initial-cluster-state': '',
        'initial-cluster-token': 'etcd-cluster-k8s',
        // The image's scripts have variables of their own with etcd's prefix.
        'on-k8s': 'yes',
        'conf-file': 'etcd.yaml',
        'root-password': 'secret-of-root',
        'start-from-snapshot': 'no',
      }),
  },
};

async function started(t, place, { args = [], environment, file }) {
  const path = join(place.dir, 'config');
  if (file !== undefined) writeFileSync(path, file);
  const command = commandOf('quorate', ...(file === undefined ? args : [`--config-file=${path}`]));
  const server = new TestProcess(command, { env: environment });
  defer(t, () => server.stop('SIGKILL'));
  await waitFor('the member to be healthy', async () => {
    if (!server.isRunning) throw new Error(server.tail);
    return (await pageOf(place.metricsPort, '/health', 10_000)) !== undefined;
  });
  return server;
}

function clientOf(t, { client: url, certificates }, name) {
  const client = connect(url, url.startsWith('https') ? { tls: certificates.client(name) } : {});
  defer(t, () => client.close());
  return client;
}

for (const [name, { scheme, given }] of Object.entries(installers))
  test(`the options of ${name} start a member`, async (t) => {
    const place = await placeOf(t, scheme);
    const server = await started(t, place, given(place));
    await clientOf(t, place, 'good').put('a', 'b');
    equal(server.stderr.split('accepted options of an older etcd').length - 1, name.startsWith('Bitnami') ? 0 : 1);
    equal(/unrecognized key|secret-of-root/.test(server.stderr), false);
    if (scheme === 'https')
      match(await pageOf(place.metricsPort, '/metrics', 10_000), /feature_enabled\{name="InitialCorruptCheck".*\} 1/);
  });

test("the file's allowed-cn for clients keeps other certificates out", async (t) => {
  const place = await placeOf(t, 'https');
  place.certificates.issue('other');
  const security = { 'client-transport-security': { ...place.tls, 'allowed-cn': ['good'] } };
  await started(t, place, {
    file: JSON.stringify({ ...place.member, ...security, 'peer-transport-security': place.tls }),
  });
  await clientOf(t, place, 'good').put('a', 'b');
  await rejects(clientOf(t, place, 'other').put('a', 'c'));
});

test("etcdctl's old commands for files work, whatever flags for connecting they have", async (t) => {
  const quoratectl = (...args) => outputOf(commandOf('quoratectl', ...args));
  const [source, target] = [await startMember(t), await Member.create(t)];
  const backup = join(tempDir(t), 'a backup.db');
  await source.connect().put('a', 'b');
  await quoratectl('--endpoints', source.url, 'snapshot', 'save', backup);
  await quoratectl('--endpoints', source.url, 'defrag');
  await source.stop();
  const connecting = ['--endpoints', source.url, '--cacert=missing.crt'];
  equal(JSON.parse(await quoratectl(...connecting, 'snapshot', 'status', backup, '-w', 'json')).revision, 2);
  const place = ['--data-dir', target.dataDir, '--initial-cluster', target.initialCluster];
  const more = [`--initial-advertise-peer-urls=${target.peerUrl}`, '--bump-revision', '100', '--mark-compacted'];
  await quoratectl(...connecting, 'snapshot', 'restore', backup, ...place, ...more);
  await quoratectl('defrag', '--data-dir', target.dataDir, ...connecting);
  await target.start().ready();
  const { header, kvs } = JSON.parse(await quoratectl('--endpoints', target.url, 'get', 'a', '-w', 'json'));
  deepEqual([header.revision, atob(kvs[0].value)], [102, 'b']);
  equal((await run(commandOf('quoratectl', 'snapshot', 'restore', backup, ...place))).code, 1);
});
