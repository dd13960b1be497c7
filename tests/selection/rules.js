// @ts-check
/**
 * Which suites test which part of the project. Imports cannot tell this, because most suites start the programs instead of
 * importing them. The files that a suite does load need no rule: see `own-files.js`.
 *
 * Every rule that matches a path adds its suites. `rules.test.js` fails if a source folder or a suite has no rule.
 */

/** @import { Suite } from '../suites.js' */

/**
 * @typedef {object} Rule
 * @property {string} subject What the paths contain. It is shown as the reason for the choice.
 * @property {string[]} paths `*` stays within a folder, and a final `/` matches everything below.
 * @property {string[] | ((suite: Suite) => boolean)} suites Names may contain `*`.
 * @property {true} [ofUnitTests] The rule is for the unit tests among its paths, which other rules ignore.
 */

/** @type {(subject: string, paths: string, suites: string) => Rule} Takes lists that are separated by spaces. */
const rule = (subject, paths, suites) => ({ subject, paths: paths.split(/\s+/), suites: suites.match(/\S+/g) ?? [] });

const deployed = 'archive release deploy* docker publish kubernetes helm* vm-*';
const packed = 'packages npm-names ecosystem examples opentelemetry platform wine';
const dashboards = 'dashboard* backup-dashboard diagnosis kubernetes-objects';

/** It adds to the other rules, and never makes up for a missing one. */
export const unitTests = rule(
  'unit tests cover it',
  'src/ ui/ bench/ tools/ examples/ tests/harness/ tests/selection/',
  'long node*',
);

/** @type {Rule[]} */
export const rules = [
  rule(
    'every request or start passes through it',
    'src/base/ src/gen/ src/wire/ src/formats/ src/apply/ src/member/ src/repair/ src/server/ src/host/ src/cli/* src/cli/server/ proto/ bin/',
    '*',
  ),
  rule(
    'every build depends on it',
    'package*.json tsconfig.json .npmrc tools/build.js tools/run.js tools/*bundle*.js',
    '*',
  ),
  rule(
    'consensus',
    'src/raft/',
    `raft* transcripts codec simulator* peers bad-peers members mixed failures robustness* matrix* soak stalled-disk preferred-leader
     catch-up forced-cluster safe-recovery repair replacement replicas* departures upgrade etcd-e2e etcd-common`,
  ),
  rule(
    'the key-value store',
    'src/mvcc/',
    `twin corners history turns mixed-loads watch-framing robustness* etcd-e2e etcd-common mixed crash failures snapshot utl formats
     upgrade memory scrub catch-up applications kubernetes client-faults backup-restore`,
  ),
  rule(
    'leases',
    'src/lease/',
    'leases renewals twin robustness* etcd-e2e etcd-common matrix* overload neighbors stalled-disk recipes client-faults upgrade',
  ),
  rule(
    'users and permissions',
    'src/auth/',
    'auth guards twin etcd-e2e etcd-common ctl gateway v2 tls grpc-proxy recipes* client-restore documents formats upgrade',
  ),
  rule(
    'membership',
    'src/cluster/ src/cli/discovery/',
    `members mistakes discovery replacement replicas* mixed moving* migrate-check in-place snapshot runbooks procedures repair upgrade etcd-e2e
     etcd-common helm*`,
  ),
  rule('the v2 API', 'src/v2/ src/cli/ctl-v2/', 'v2 ctl-v2 proxy discovery formats upgrade in-place backup-restore'),
  rule(
    'the gRPC services',
    'src/rpc/',
    `twin corners drain patroni grpc* gateway etcd-e2e etcd-common robustness* client* ctl auth leases members snapshot watch-framing
     encodings costly-requests limits floods overload neighbors memory turns history renewals usage quotas* guards call-endings tracing metrics recipes applications kubernetes`,
  ),
  rule(
    'the HTTP routes',
    'src/http/',
    `gateway v2 ctl-v2 watch-framing metrics alerts etcd-e2e peers bad-peers members leases mixed repair scrub floods limits
     guards call-endings web-pages drain usage quotas operators screens documents helm* ${dashboards}`,
  ),
  rule(
    'storage',
    'src/disk/',
    `wal crash damage* repair scrub soak failpoints robustness* matrix* failover formats upgrade directories *-disk in-place moving*
     migrate-check snapshot utl runbooks procedures replacement catch-up memory overload limits departures platform* wine vm-power-*
     backup-repair backup-restore mistakes forced-cluster safe-recovery etcd-e2e`,
  ),
  rule(
    'connections and TLS',
    'src/net/',
    `h2spec grpc* gateway v2 proxy network tls certificates* guards peers bad-peers mixed failures matrix* failover catch-up discovery
     floods limits memory neighbors overload overloads vm-overloads call-endings watch-framing client* ctl etcd-e2e etcd-common documents tracing`,
  ),
  rule(
    'the client',
    'src/client/ src/*.ts',
    `simulator-applications client-* drain recipes* replicas services ctl endpoints operators grpc-proxy certificates-in-programs network backup-restore ${packed}`,
  ),
  rule('the recipes', 'src/recipes/', `simulator-applications recipes* services operators client-faults ${packed}`),
  rule(
    'the proxies',
    'src/proxy/ src/cli/grpc-proxy/ src/cli/tcp-gateway/',
    'simulator-applications client-gaps drain proxy grpc-proxy encodings costly-requests failover watch-framing limits memory guards call-endings web-pages certificates-in-programs etcd-e2e',
  ),
  rule('quotas', 'src/quotas/', 'quotas* alerts simulator*'),
  rule('the cost of a request', 'bench/cost/ src/raft/ src/mvcc/ src/lease/ src/rpc/ src/disk/ src/net/', 'cost'),
  rule('backups', 'src/backup/', 'backup-* procedures helm* vm-chart archive release'),
  rule(
    'the rules of doctor',
    'src/diagnosis/',
    `alerts drain screens operators usage quotas repair runbooks helm* ${dashboards}`,
  ),
  rule("Kubernetes' objects", 'src/kubernetes/', 'kubernetes-objects usage'),
  rule('the simulator', 'src/sim/ tools/*sim*.js tools/raft-mutants.js', 'simulator* backup-simulation raft*'),
  rule('`quorate/testing` and `quorate dev`', 'src/testing/ src/cli/dev/', `documents ${packed}`),
  rule(
    'quoratectl',
    'src/cli/ctl/',
    `ctl* drain prompts mirror unattended screens operators usage quotas diagnosis etcd-e2e etcd-common documents runbooks procedures replacement replicas moving* migrate-check
     snapshot guards certificates-in-programs upgrade backup-* kubernetes-objects platform wine ${deployed}`,
  ),
  rule(
    'quorateutl',
    'src/cli/utl/',
    `utl snapshot formats upgrade auth damage* directories runbooks procedures in-place moving* client-restore etcd-e2e backup-*
     platform wine ${deployed}`,
  ),
  rule("the release's executable", 'src/cli/launcher/', deployed),
  rule(
    'the server with failpoints',
    'src/cli/fixtures/ tests/chaos/failpoints/',
    'failpoints robustness* etcd-e2e etcd-common',
  ),
  rule('the dashboard', 'ui/ tools/page.js', `${dashboards} packages archive release`),
  rule(
    'the deployment files',
    'deploy/ tools/manifests.js tools/alerts.js tests/harness/kubernetes/etcd-chart/',
    `alerts workflow ${deployed}`,
  ),
  rule('the release', 'tools/release.js tools/release/ tools/edits.js LICENSE', deployed),
  rule(
    'the npm packages',
    'tools/pack.js tools/pack/ tools/edits.js tools/prepare.js tools/start.js examples/',
    `${packed} installs deploy archive release publish`,
  ),
  rule('the manual', 'docs/ README*.md tools/docs/', 'examples documents packages long'),
  rule('examples in other languages', 'docs/how-to/languages.md', 'languages'),
  rule('the site', 'site/ tools/site/ tools/docs/ docs/ README*.md', 'site'),
  rule('the runner of unit tests', 'tools/test.js tools/test/ tools/reporter.js', 'long node* wine'),
  rule('publishing', 'tools/publish.js tools/publish/', 'publish npm-names'),
  rule('the workflow', '.github/workflows/', 'workflow'),
  { subject: 'the Go programs', paths: ['tests/go/'], suites: ({ needs }) => needs.includes('go') },
  { ...rule('the suite runs these unit tests', 'src/raft/', 'raft-mutants'), ofUnitTests: true },
  { ...rule('the suite runs these unit tests', 'src/disk/', 'wine'), ofUnitTests: true },
  { ...rule('the suite runs these unit tests', 'src/client/', 'client-api'), ofUnitTests: true },
  { ...rule('the suite runs these unit tests', 'src/recipes/', 'recipes services'), ofUnitTests: true },
  rule(
    'the gate is enough',
    `api/ bench/ tests/selection/ tests/full.js tests/suites.js tests/durations.json tools/api* tools/api/ tools/check.js tools/gen* tools/gen/ tools/complete-lock.js
     tools/kubernetes-messages.js tools/mutants.js tools/mutants/ tools/put-path.js */tsconfig.json biome.json buf*.yaml .ci/run .github/ISSUE_TEMPLATE/
     CHANGELOG.md CONTRIBUTING.md SECURITY.md tests/README.md`,
    '',
  ),
];

/** These suites need no rule of their own: their imports, and the rules that choose every suite, cover what they test. */
export const withoutRule = ['go', 'fuzzer', 'fuzz', 'configuration', 'old-options', 'logs'];
