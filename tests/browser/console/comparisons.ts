/**
 * The command lines that run in the console and in a shell, in this order, on two members with the same data.
 * `{member}` stands for the ID that the last `member add` has printed, `{peer}` for an unused peer URL, and `{revision}`
 * for the revision at which authentication was enabled.
 */

export interface Comparison {
  readonly line: string;
  /** Part of the output, so that two equal failures do not pass for a success. */
  readonly has: string;
  /** Matches what differs between any two runs. */
  readonly varies?: RegExp | undefined;
}

const same = (line: string, has: string, varies?: RegExp): Comparison => ({ line, has, varies });
const withInput = (line: string, ...input: readonly string[]) => [`${line} <<'EOF'`, ...input, 'EOF'].join('\n');

const took = /[\d.]+[µm]?s\b/g;
const hexId = / *\b[\da-f]{12,16}\b/g;

const reads = [
  same('get config/name', 'ada'),
  same('get --prefix config/ --tree', '├── db/'),
  same('get --prefix odd/ --tree --keys-only', 'odd/'),
  same('get --prefix odd/', '\ufeffmarked'),
  same('get --prefix odd/ --hex', '\\xff'),
  same('get --prefix odd/ -w json', '"count":3'),
  same('get config/name -w protobuf', 'ada'),
  same('get config/ config0 --order=DESCEND --sort-by=MODIFY --limit=2 --print-value-only', 'ada'),
  same('get --from-key odd/ --count-only -w fields --consistency=s', '"Count"'),
  same('get --prefix config/ --min-create-rev=3 --max-create-rev=5 --min-mod-rev=3 --max-mod-rev=4', 'port'),
  same('get --prefix config/ --rev=2', 'host'),
  same('get config/name --rev=999', 'future revision'),
  same("get --glob 'config/*/p*'", '5432'),
  same("get --glob '**/host' --limit=1 -w json", '"more":true'),
  same("get 'config/*'", 'only with --glob'),
  same('get config/name --time "0s ago"', 'ada'),
  same('get config/name --time "1h ago"', 'is unknown'),
  same('get config/name --time soon', '--time'),
  same('get /registry/secrets/a/b --decode', '"Secret"'),
  same('get /registry/secrets/a/b --show-secrets', 'c2VjcmV0'),
  same('get --prefix config/ --max-recv-bytes=10', 'ResourceExhausted'),
  same('get config/name --command-timeout=1m --debug', 'ada', /^ETCDCTL_ENDPOINTS=.*/gm),
  same("get ''", 'key is not provided'),
  same('get a --prefx', 'did you mean --prefix'),
  same('get a -w table', 'not supported'),
  same('ls config/ --limit=2', 'config/db/'),
  same('ls --separator=o --rev=4', 'co'),
  same('ls --glob \'config/*/host\' --time "0s ago"', 'config/db/host'),
  same('export config/ --rev=3', '5432'),
  same('export odd/ --time "0s ago"', 'odd/'),
  same('du config/ --depth=2 --limit=1', '(total)'),
  same('locks', 'jobs', /:\d+|\d+s$/gm),
  same('services', '10.0.0.1:80'),
];

const writes = [
  same('put a 1', 'OK'),
  same('put a 2 --prev-kv -w json', 'prev_kv'),
  same('put a --ignore-value --lease=10', 'OK'),
  same('put a 3 --ignore-lease', 'OK'),
  same('put b 1 --lease=99', 'Error: etcdserver: requested lease not found'),
  same('put b 1234567890 --max-request-bytes=5', 'larger than max'),
  same("put 'b\ufffd' $'\\xff\\n'", 'OK'),
  same(withInput('put c', 'two', 'lines'), 'OK'),
  same('get a d --hex', '\\xff'),
  same(withInput('txn -i', 'value("a") = "3"', 'version("z") = "0"', '', 'put d 1', 'get d', '', 'del a', ''), 'SUCC'),
  same(withInput('txn -w json', 'mod("a") < "1"', '', '', 'del d --prev-kv', ''), 'prev_kvs'),
  same(withInput('txn', '', 'put d 1', 'put d 2', '', ''), 'duplicate key'),
  same(withInput('txn', '', 'put d 1', '', '', 'put e 1'), 'line 5'),
  same('del --prefix config/ --dry-run', 'nothing was deleted'),
  same('del b c --range --prev-kv', '1'),
  same('del --from-key zz', '0'),
  same('cp --prefix config/ copy/ --atomic --assume-no-index', 'opied'),
  same('cp --prefix config/ copy/ --dry-run --overwrite', 'would copy 4 keys'),
  same('cp config/name a --overwrite-older --force-leased', 'a'),
  same('mv --prefix copy/ moved/ --atomic --assume-no-index', 'enamed'),
  same('mv c moved/name --dry-run --overwrite', 'moved/name'),
  same('mv a moved/name --overwrite-older --force-leased', 'enamed'),
  same('queue show mails', '2 failed', /\d+s ago +|TIME +/g),
  same('queue show mails --state=failed --limit=1 -w json', '"failed":2', /"(host|failedAt)":"[^"]*"/g),
  same('queue retry mails one', '1 failed item retried'),
  same('queue remove mails --all', '1 failed item removed'),
  same('queue retry mails --all', '0 failed items'),
];

const past = [
  same('put config/name bob', 'OK'),
  same('del config/db/port', '1'),
  same('history config/name', 'bob'),
  same('history --prefix config/ --since "1h ago" -w json', '"delete"'),
  same('history /registry/secrets/a/b --show-secrets', 'Secret'),
  same('diff 5 --prefix config/ --show-secrets', '+ config/name'),
  same('diff --time "1h ago"', 'is unknown'),
  same('undo config/ --rev=5 --dry-run', 'dry run'),
  same('undo config/ --rev=5', 'add --yes'),
  same('undo config/ --time "0s ago"', 'Nothing to undo'),
  same('undo config/ --rev=5 --yes --assume-no-index', 'Undid 2 of 2'),
  same('get --prefix config/', '5432'),
  same('compaction 4 --physical', 'compacted revision 4'),
  same('compaction 4', 'Error: etcdserver: mvcc: required revision has been compacted'),
  same('history --prefix config/', 'were compacted'),
  same('undo config/ --rev=2', 'has been compacted'),
];

const leases = [
  same('lease list', '0000000000000010', /^0{14}[12]0$/gm),
  same('lease timetolive 20 --keys', 'jobs/20', /remaining\(\d+s\)/g),
  same('lease keep-alive 10 --once', 'keepalived'),
  same('lease keep-alive 99 --once', 'not found'),
  same('lease revoke 10', 'revoked'),
  same('lease grant 600', 'granted', hexId),
  same('lease grant 99999999999', 'too large lease TTL'),
];

const maintenance = [
  same('alarm list', 'NOSPACE'),
  same('endpoint health', 'NOSPACE'),
  same('alarm disarm', 'NOSPACE'),
  same('endpoint health -w json', '"health":true', took),
  same('endpoint status', 'true', /[\d.]+ [kM]?B|\d+%|\d+, \d+, , /g),
  same('endpoint hashkv --rev=5', ', 5'),
  same('defrag', 'Finished', took),
  same('move-leader default', 'Leadership transferred'),
  same('downgrade validate 3.6', 'success'),
  same('downgrade enable 3.1', 'invalid downgrade target'),
  same('downgrade cancel', 'cancel success'),
  same('config get log-level quota-backend-bytes', 'info'),
  same('config get --all', 'max-txn-ops', /^\S*(urls|dir|cluster|log-outputs) .*\n| +/gm),
  same('config get log-levl', 'did you mean'),
  same('config set log-level=warn --for=10m', 'log-level is warn'),
  same('config set log-level=loud', 'Error'),
  same('config set auto-compaction-retention=9h', 'add --yes'),
  same('config set auto-compaction-retention=9h --yes', 'shortens'),
  same('config limit ip:192.0.2.1 5 --for=1m', 'is limited'),
  same('config reset log-level', 'info again'),
  same('config reset --all --yes', 'is lifted'),
  same('clients', 'BUSIEST METHODS', /^default .*\n| +/gm),
  same('clients close 192.0.2.1:1', 'found no connection'),
  same('version', 'API version'),
  same('options', '--write-out', /\(default \[.*/g),
  same('help undo', '--dry-run'),
  same('config set --help', '--for'),
  same('gett a', 'Did you mean this?'),
  same('d a', 'unknown command'),
  same('doctr', 'did you mean "quoratectl doctor"'),
];

const members = [
  same('member list -w table --consistency=s', 'IS LEARNER', /[- ]{2,}/g),
  same('member add r --peer-urls={peer} --replica', 'rror'),
  same('member add l --peer-urls={peer} --learner', 'added as learner', new RegExp(`${hexId.source}|CLUSTER=.*`, 'g')),
  same('member update {member} --peer-urls={peer}', 'updated', hexId),
  same('member promote {member}', 'in sync with leader'),
  same('member remove {member}', 'removed', hexId),
  same('member remove 1', 'member not found'),
];

const accounts = [
  same('auth status', 'false'),
  same('auth enable', 'root user does not exist'),
  same('auth disable', 'Disabled'),
  same('role add app', 'created'),
  same('role add app', 'Error: etcdserver: role name already exists'),
  same('role grant-permission app readwrite config/ --prefix', 'updated'),
  same('role grant-permission app write z --from-key', 'updated'),
  same('role get app', 'KV Write'),
  same('role get app -w json', 'permType'),
  same('role revoke-permission app z --from-key', 'revoked'),
  same('role revoke-permission app y --prefix', 'not granted'),
  same('role list', 'app'),
  same('user add root:root', 'created'),
  same('user add ada --new-user-password=ada', 'created'),
  same('user add cert --no-password', 'created'),
  same(withInput('user add bob --interactive=false', 'one'), 'created'),
  same(withInput('user passwd bob', 'two', 'two'), 'Password updated'),
  same(withInput('user passwd bob --interactive=false', 'three'), 'Password updated'),
  same('user grant-role ada app', 'granted'),
  same('user get ada --detail', 'config/'),
  same('user revoke-role bob app', 'not granted'),
  same('user delete bob', 'deleted'),
  same('user list', 'cert'),
  same('role delete none', 'not found'),
];

export const withoutLogin = [...reads, ...writes, ...past, ...leases, ...members, ...maintenance, ...accounts];

export const asAda = [
  same('put config/name eve', 'OK'),
  same('put other 1', 'Error: etcdserver: permission denied'),
  same('history config/name', 'eve'),
  same('history other', 'permission denied'),
  same('undo config/ --rev=5 --by=ada', 'needs the role root'),
  same('config get', 'permission denied'),
  same('config set log-level=warn', 'permission denied'),
  same('du', 'config/'),
  same('defrag', 'permission denied', took),
];

export const asRoot = [
  same('history config/name', 'ada  eve'),
  same('undo config/ --rev=5 --by=nobody', 'is unknown'),
  same('undo config/name --rev={revision} --by=ada --yes', 'Undid 1 of 1'),
];

export const besideLearner = [
  same('config get log-level name', 'm2'),
  same('clients', 'BUSIEST METHODS', /^m[12] .*\n| +/gm),
];
