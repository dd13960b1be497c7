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
const packed = 'packages installs publish examples platform';
const dashboards = 'dashboard* diagnosis kubernetes-objects';

/** It adds to the other rules, and never makes up for a missing one. */
export const unitTests = rule(
  'unit tests cover it',
  'src/ ui/ bench/ tools/ examples/ tests/harness/ tests/selection/',
  'long',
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
    `raft simulator* peers members mixed robustness* matrix* soak stalled-disk preferred-leader catch-up
     recovery repair replacement replicas* departures upgrade etcd-e2e etcd-common`,
  ),
  rule(
    'the key-value store',
    'src/mvcc/',
    `twin turns robustness* etcd-e2e etcd-common mixed crash soak utl formats upgrade memory scrub catch-up
     applications kubernetes client backup`,
  ),
  rule(
    'leases',
    'src/lease/',
    `leases renewals twin robustness* etcd-e2e etcd-common matrix* overload neighbors stalled-disk recipes client
     upgrade`,
  ),
  rule(
    'users and permissions',
    'src/auth/',
    'auth guards twin etcd-e2e etcd-common ctl gateway v2 tls grpc-proxy recipes* client documents formats upgrade',
  ),
  rule(
    'membership',
    'src/cluster/ src/cli/discovery/ src/host/bootstrap/ src/disk/data-dir/start-records.ts',
    `simulator members mistakes discovery replacement replicas* mixed moving utl procedures repair upgrade etcd-e2e etcd-common
     helm*`,
  ),
  rule('the v2 API', 'src/v2/ src/cli/ctl-v2/', 'v2 proxy discovery formats upgrade moving backup'),
  rule(
    'the gRPC services',
    'src/rpc/',
    `twin drain applications grpc* gateway etcd-e2e etcd-common robustness* client* ctl auth leases members utl
     costly-requests limits overload neighbors memory turns renewals operators quotas* guards ways-in tracing metrics
     recipes kubernetes`,
  ),
  rule(
    'the HTTP routes',
    'src/http/',
    `gateway v2 twin metrics alerts etcd-e2e peers members leases mixed repair scrub limits guards ways-in drain
     operators quotas screens documents helm* ${dashboards}`,
  ),
  rule(
    'storage',
    'src/disk/',
    `wal crash damage repair scrub soak failpoints robustness* matrix* failover formats upgrade directories *-disk
     moving utl procedures replacement catch-up memory overload limits departures platform vm-power-*
     backup-faults backup mistakes recovery etcd-e2e`,
  ),
  rule(
    'connections and TLS',
    'src/net/',
    `grpc* gateway v2 proxy network tls certificates guards peers mixed soak matrix* failover catch-up discovery
     limits memory neighbors overload vm-overloads ways-in twin client* ctl etcd-e2e etcd-common documents tracing`,
  ),
  rule(
    'the client',
    'src/client/ src/*.ts',
    `simulator-applications client client-gaps drain recipes* replicas ctl endpoints operators grpc-proxy certificates
     network backup ${packed}`,
  ),
  rule('the recipes', 'src/recipes/', `simulator-applications recipes* operators client ${packed}`),
  rule(
    'the proxies',
    'src/proxy/ src/cli/grpc-proxy/ src/cli/tcp-gateway/',
    `simulator-applications client-gaps drain proxy grpc-proxy twin costly-requests failover limits memory guards
     ways-in certificates etcd-e2e`,
  ),
  rule('quotas', 'src/quotas/', 'quotas* operators alerts simulator*'),
  rule('the cost of a request', 'bench/cost/ src/raft/ src/mvcc/ src/lease/ src/rpc/ src/disk/ src/net/', 'cost'),
  rule('backups', 'src/backup/', 'backup* dashboard procedures helm* vm-chart archive release'),
  rule(
    'the rules of doctor',
    'src/diagnosis/',
    `alerts drain screens operators quotas repair procedures helm* ${dashboards}`,
  ),
  rule("Kubernetes' objects", 'src/kubernetes/', 'kubernetes-objects operators'),
  rule('the simulator', 'src/sim/ tools/*sim*.js', 'simulator* backup raft'),
  rule('`quorate/testing` and `quorate dev`', 'src/testing/ src/cli/dev/', `documents ${packed}`),
  rule(
    'quoratectl',
    'src/cli/ctl/ src/cli/migrate/ src/cli/reconcile/',
    `ctl v2 drain operators undo screens quotas diagnosis etcd-e2e etcd-common documents procedures replacement replicas
     moving utl guards certificates upgrade backup* dashboard kubernetes-objects platform ${deployed}`,
  ),
  rule(
    'quorateutl',
    'src/cli/utl/',
    `utl formats upgrade auth damage directories procedures moving client etcd-e2e backup* dashboard platform
     ${deployed}`,
  ),
  rule("the release's executable", 'src/cli/launcher/', deployed),
  rule(
    'the server with failpoints',
    'src/cli/fixtures/ tests/chaos/failpoints/',
    'failpoints robustness* etcd-e2e etcd-common',
  ),
  rule('the dashboard', 'ui/ tools/page.js', `${dashboards} packages installs archive release`),
  rule(
    'the deployment files',
    'deploy/ tools/manifests.js tools/alerts.js tests/harness/kubernetes/etcd-chart/',
    `alerts workflow ${deployed}`,
  ),
  rule('the release', 'tools/release.js tools/release/ tools/edits.js LICENSE', deployed),
  rule(
    'the npm packages',
    'tools/pack.js tools/pack/ tools/edits.js tools/prepare.js tools/start.js examples/',
    `${packed} deploy archive release`,
  ),
  rule('the manual', 'docs/ README*.md tools/docs/', 'examples documents packages installs long'),
  rule('a guide that runs as a test', 'docs/how-to/settings.md', 'operators'),
  rule('the guide to undo', 'docs/how-to/undo.md', 'undo'),
  rule('examples in other languages', 'docs/how-to/languages.md', 'languages'),
  rule('the guide to patterns', 'docs/how-to/patterns.md', 'operators'),
  rule('the site', 'site/ tools/site/ tools/docs/ docs/ README*.md', 'site'),
  rule('the runner of unit tests', 'tools/test.js tools/test/ tools/reporter.js', 'long'),
  rule('publishing', 'tools/publish.js tools/publish/', 'publish'),
  rule('the mutation tool', 'tools/mutants.js tools/mutants/', 'raft'),
  rule('the workflow', '.github/workflows/', 'workflow'),
  { subject: 'the Go programs', paths: ['tests/go/'], suites: ({ needs }) => needs.includes('go') },
  { ...rule('the suite runs these unit tests', 'src/raft/', 'raft'), ofUnitTests: true },
  { ...rule('the suite runs these unit tests', 'src/client/', 'client'), ofUnitTests: true },
  { ...rule('the suite runs these unit tests', 'src/recipes/', 'recipes recipes-rest'), ofUnitTests: true },
  rule(
    'the gate is enough',
    `api/ bench/ tests/selection/ tests/full.js tests/suites.js tests/durations.json tools/api* tools/api/ tools/check.js tools/gen* tools/gen/ tools/complete-lock.js
     tools/kubernetes-messages.js tools/put-path.js tools/planted* */tsconfig.json biome.json buf*.yaml .ci/run .github/ISSUE_TEMPLATE/
     CHANGELOG.md CONTRIBUTING.md SECURITY.md tests/README.md`,
    '',
  ),
];

/** These suites need no rule of their own: their imports, and the rules that choose every suite, cover what they test. */
export const withoutRule = ['go', 'fuzz', 'configuration', 'options'];
