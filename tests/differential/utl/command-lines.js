/**
 * Command lines for both tools. They run in folders with the same files, one after the other, so later ones see what
 * earlier ones have changed.
 *
 *     saved.db      a snapshot from a Go etcd, with its digest
 *     go.etcd       the data directory of a Go etcd
 *     copy.db       the same, for hashkv: etcdutl changes the file, so that its digest is wrong afterwards
 *     nothing.txt   no database
 */
const formats = ['simple', 'json', 'fields', 'table', 'protobuf', 'yaml', ''];
const badFlags = [
  '--nosuch',
  '-x',
  '--write-out',
  '-w',
  '--timeout',
  '--timeout=5',
  '--timeout=x',
  '--help=maybe',
  '-hx',
  '--=',
  '---',
];
const commands = [
  'defrag',
  'hashkv',
  'migrate',
  'snapshot',
  'snapshot restore',
  'snapshot status',
  'version',
  'completion',
  'help',
];
/** Only quorateutl raises the revision by default, and needs no `--mark-compacted` for that. */
const restore = 'snapshot restore saved.db --bump-revision=0 --data-dir';

export const commandLines = [
  '',
  'help',
  '--help',
  '-h',
  'nosuch',
  'nosuch --help',
  'vers',
  'versoin',
  'snapshots',
  's',
  'd',
  'help snapshot status',
  'version -w json',
  'snapshot nosuch --help',
  ...commands.flatMap((command) => [`${command} --help`, `help ${command}`]),
  ...badFlags.flatMap((flag) => [flag, `snapshot status ${flag}`]),
  ...formats.flatMap((format) => [
    `snapshot status saved.db --write-out=${format}`,
    `hashkv copy.db --write-out=${format}`,
  ]),
  'snap stat saved.db -wjson',
  '-w json snapshot status saved.db',
  '--write-out json snapshot status -- saved.db',
  'snapshot status',
  'snapshot status a b',
  'snapshot status nofile',
  'snapshot status nofile -w yaml',
  'snapshot status go.etcd/member/snap/db',
  'hashkv',
  'hashkv a b',
  'hashkv nofile',
  'hashkv nofile -w yaml',
  'hashkv copy.db --rev 0',
  'hashkv copy.db --rev 100',
  'hashkv copy.db --rev 120',
  'hashkv copy.db --rev=-1',
  'hashkv copy.db --rev 1',
  'hashkv copy.db --rev 1000000',
  'hashkv copy.db --rev x',
  'hashkv copy.db --rev 9223372036854775808',
  'hashkv copy.db --rev 0x70',
  'hashkv go.etcd/member/snap/db',
  'snapshot status copy.db',
  'completion',
  'completion tcsh',
  'completion bash zsh',
  'migrate',
  'migrate --data-dir go.etcd',
  'migrate --target-version 3.6',
  'migrate --data-dir nowhere --target-version 3.6',
  ...['3', '3.6.0', 'x', '3.x', 'x.6', '3.4', '2.9', '3.', '.6', '3.-6'].map(
    (version) => `migrate --data-dir go.etcd --target-version ${version}`,
  ),
  ...['3.6', '3.6', '3.5', '3.5', '3.7', '3.8', '4.0', '3.8 --force', '3.6 --force', '3.7'].map(
    (version) => `migrate --data-dir go.etcd --target-version ${version}`,
  ),
  'defrag',
  'defrag --data-dir nowhere',
  'defrag --data-dir go.etcd',
  'hashkv go.etcd/member/snap/db',
  'snapshot restore',
  'snapshot restore a b',
  'snapshot restore nofile',
  `${restore} one.etcd`,
  `${restore} one.etcd`,
  `${restore} two.etcd --bump-revision 5 --mark-compacted`,
  `${restore} hex.etcd --bump-revision 0x5 --mark-compacted`,
  `${restore} three.etcd --bump-revision x`,
  `${restore} three.etcd --bump-revision 18446744073709551616`,
  `${restore} three.etcd --bump-revision -5`,
  `${restore} three.etcd --skip-hash-check=perhaps`,
  `${restore} three.etcd --name a`,
  `${restore} three.etcd --name a --initial-cluster a=http://127.0.0.1:1`,
  `${restore} three.etcd --initial-advertise-peer-urls nonsense`,
  `${restore} three.etcd --initial-cluster nonsense`,
  'snapshot restore go.etcd/member/snap/db --data-dir four.etcd',
  'snapshot restore go.etcd/member/snap/db --data-dir five.etcd --skip-hash-check --bump-revision=0',
];

/** etcdutl ignores the argument and succeeds, whereas quorateutl rejects it. */
export const linesWithExtraArgument = ['version x', 'defrag more --data-dir go.etcd', 'help snapshot nosuch'];
