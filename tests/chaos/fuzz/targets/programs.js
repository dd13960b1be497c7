// @ts-check
/** What the programs read besides flags: variables, schedules, small files, and the JSON of other programs. */

import { equal, ok } from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { BackupError } from '../../../../dist/backup/errors.js';
import { readKeyFile } from '../../../../dist/backup/format/key-file.js';
import { text, utf8 } from '../../../../dist/base/bytes.js';
import { Unservable } from '../../../../dist/base/storage/unservable.js';
import { parseJson } from '../../../../dist/base/text/json.js';
import { parseTime } from '../../../../dist/cli/backup-flags.js';
import { readVariables } from '../../../../dist/cli/ctl/environment.js';
import { Failure } from '../../../../dist/cli/ctl/failure.js';
import { globalFlags } from '../../../../dist/cli/ctl/global-flags.js';
import { KeyError } from '../../../../dist/cli/ctl-v2/client/errors.js';
import { parseAdminReply, parseKeyReply } from '../../../../dist/cli/ctl-v2/client/responses.js';
import { Failure as V2Failure } from '../../../../dist/cli/ctl-v2/failure.js';
import { isNotable, memberLine } from '../../../../dist/cli/dev/view.js';
import { readUsersFile } from '../../../../dist/cli/reconcile/users-file.js';
import { anyOption, environmentNames, optionNames } from '../../../../dist/cli/server/options.js';
import { readEnvironment } from '../../../../dist/cli/server/sources/environment.js';
import { GivenOptions } from '../../../../dist/cli/server/sources/given-options.js';
import { parseVersion } from '../../../../dist/cluster/version.js';
import { checkFormat, dataFormat } from '../../../../dist/disk/data-dir/data-format.js';
import { RegistryError } from '../../../../dist/host/bootstrap/discovery/registry.js';
import { nodeOf, throwError } from '../../../../dist/host/bootstrap/discovery/url-registry.js';
import { readPassword } from '../../../../dist/host/credentials/password-file.js';
import { hostsOf } from '../../../../dist/net/tls/certificate-hosts.js';
import { ClusterFile } from '../../../../dist/proxy/http/cluster-file.js';
import { Cron } from '../../../../dist/recipes/schedules/cron.js';
import { readInstance } from '../../../../dist/recipes/services/instance.js';
import { asFile } from '../memory-files.js';
import { jsonTokens } from '../mutate.js';
import { anyOf, plainJson, texts } from '../oracles.js';

/** @import { Target } from '../engine.js' */

const secret = 'hunter2';

/** One variable in each line. */
const environmentOf = (/** @type {string} */ content) =>
  Object.fromEntries(content.split('\n', 8).map((line) => [line.split('=', 1)[0], line.slice(line.indexOf('=') + 1)]));

const serverVariables = [
  'ETCD_NAME=a\nQUORATE_SNAPSHOT_COUNT=0x10',
  'ETCD_LISTEN_PEER_URLS=http://a:1,https://[::1]:2',
  'ETCD_FEATURE_GATES=AllAlpha=true\nETCD_GRPC_KEEPALIVE_TIMEOUT=1m2.5s',
  'ETCD_EXPERIMENTAL_COMPACTION_BATCH_LIMIT=5',
];

const optionOf = new Map(
  optionNames.flatMap((option) => environmentNames(anyOption(option).flag).map((name) => [name, option])),
);

/** @type {Target} Each variable is used or reported. */
const ofServer = texts(serverVariables, (content) => {
  const environment = environmentOf(content);
  // Looking up all options takes a hundred times as long as parsing a value, so only some inputs go that far.
  if (content.length % 32 !== 0)
    return Object.entries(environment).every(([name, value]) => {
      const option = optionOf.get(name);
      return option === undefined || new GivenOptions().read(option, value, name).ok;
    });
  const { notes, conflicts, errors } = readEnvironment(environment, new GivenOptions());
  const ours = Object.keys(environment).filter((name) => /^(ETCD|QUORATE)_/.test(name));
  equal(notes.length + conflicts.length + errors.length, ours.length);
  return ours.length > 0 && errors.length === 0;
});

/** @type {Target} No warning shows the password. */
const ofClient = texts(
  ['ETCDCTL_ENDPOINTS=a:1,b:2\nQUORATECTL_DIAL_TIMEOUT=2s', `ETCDCTL_DEBUG=1\nETCDCTL_PASSWORD=${secret}`],
  (content) => {
    const environment = environmentOf(content);
    const values = readVariables(environment, globalFlags, new Map([['cacert', 'ca.crt']]), (_, variable) =>
      ok(!/^\w*PASSWORD\w*=hunter2$/.test(variable), 'the password is hidden'),
    );
    for (const name of values.keys()) ok(globalFlags.some((flag) => flag.name === name));
    return values.size > 0;
  },
);

const someMs = Date.UTC(2030, 0, 1);

/** @type {Target} */
const cron = texts(['30 3 * * MON-FRI', '5-50/20 1,2 ? jan-dec 7', '0 0 1 FEB,3 fri-mon', '@daily'], (content) => {
  const next = new Cron(content).next(someMs);
  ok(next > someMs && next % 60_000 === 0, 'the next time is a later minute');
  return true;
});

const times = anyOf([
  texts(['2026-03-01T14:30:00Z', '2026-03-01 14:30:00,5+0530'], (content) => {
    const time = parseTime(content, someMs);
    ok(!time.ok || (time.value.kind === 'time' && Number.isFinite(time.value.timeMs)));
    return time.ok;
  }),
  texts(['3.7.1', '3.7.0-rc.1'], (content) => {
    const version = parseVersion(content);
    ok(version === undefined || version.major + version.minor + version.patch >= 0);
    return version !== undefined;
  }),
]);

const passwordFile = fileURLToPath(new URL('../password.txt', import.meta.url));
const role = '{"name":"r","permissions":[{"access":"read","key":"a"},{"access":"readwrite","prefix":""}]}';
const usersFiles = [
  `{"roles":[${role}],"users":[{"name":"u","roles":["r","root"]}]}`,
  '\ufeff{"users":[{"name":"u"},{"name":"v","passwordFile":"P"}]}\r\n',
];

/** @type {Target} */
const usersFile = texts(usersFiles, (content) => {
  // No path is made up by a mutation, because the parser would open it.
  const listed = plainJson(content.replace(/^\ufeff/, ''))?.users;
  const paths = Array.isArray(listed) ? listed.map((user) => user?.passwordFile) : [];
  const known = content.split('"passwordFile":"P"');
  if (paths.filter((path) => path && typeof path === 'string').length > known.length - 1) return false;
  if (paths.some((path) => path && typeof path === 'string' && path !== 'P')) return false;
  const file = known.join(`"passwordFile":${JSON.stringify(passwordFile)}`);
  const { roles, users } = readUsersFile({ output: { out() {}, err() {} } }, asFile('users.json', utf8(file)));
  const names = ['root', ...roles.map(({ name }) => name)];
  equal(new Set(names).size, names.length);
  ok(
    users.every((user) => user.name !== 'root' && user.roles.every((each) => names.includes(each))),
    'users have known roles',
  );
  return true;
});

const smallFiles = anyOf([
  {
    valid: () => `\ufeff${secret}\r\n`,
    parse: (input) => /[^\r\n]$/.test(readPassword(asFile('password', input)).slice(-1)),
  },
  {
    valid: (random) => (random.oneIn(2) ? `${'5a'.repeat(32)}\n` : Uint8Array.of(0, ...random.bytes(31))),
    parse(input) {
      ok(readKeyFile(asFile('key', input)).length >= 64, 'a key has at least 32 bytes');
      return true;
    },
  },
  {
    valid: () => '{"PeerURLs":["http://a:1","http://b:1"]}',
    parse(input) {
      const file = Object.assign(new ClusterFile(''), { path: asFile('cluster', input) });
      ok(file.read()?.every((url) => typeof url === 'string'));
      return true;
    },
  },
  {
    valid: () => `${dataFormat}\n`,
    parse(input) {
      asFile('member/format', input);
      equal(checkFormat('fuzz-input'), Number(text(input)));
      return true;
    },
  },
]);

const v2Error = '{"errorCode":100,"message":"Key not found","cause":"/a","index":7}';

/** @type {(read: () => unknown, kind: Function) => boolean} An error's body is accepted if it gives an error of that kind. */
function failsWith(read, kind) {
  try {
    read();
  } catch (cause) {
    if (cause instanceof kind) return true;
    throw cause;
  }
  throw new Error('an error is taken for a success');
}

const v2Answers = anyOf([
  texts([v2Error], (body) => failsWith(() => parseKeyReply(/** @type {any} */ ({ status: 404, body })), KeyError)),
  texts([v2Error], (body) => failsWith(() => parseAdminReply(/** @type {any} */ ({ status: 400, body })), V2Failure)),
  texts([v2Error], (body) => failsWith(() => throwError(/** @type {any} */ ({ status: 404, body })), RegistryError)),
  texts(['{"key":"/t","nodes":[{"key":"/t/a1","value":"a=http://a:1","createdIndex":4}]}'], (body) => {
    const { nodes } = nodeOf(parseJson(body));
    ok(nodes.every(({ key, value }) => typeof key === 'string' && typeof value === 'string'));
    return nodes.length > 0;
  }),
]);

const logLine = '{"level":"warn","ts":"2030-01-01T00:00:00.000Z","logger":"raft","msg":"a","ids":["b",7],"c":{"d":1}}';

const otherTexts = anyOf([
  texts([logLine], (line) => {
    ok(!/\p{Cc}/u.test(memberLine('m', 0, line, { color: false, columns: 200 })), 'a line cannot control the terminal');
    return isNotable(line);
  }),
  texts(['{"Op":0,"Addr":"a:1","Metadata":{"zone":"a"}}'], (content) => {
    const instance = readInstance(/** @type {any} */ ({ json: () => JSON.parse(content) }), undefined);
    ok(instance === undefined || (typeof instance.address === 'string' && instance.address !== ''));
    return instance !== undefined;
  }),
  // Node writes this list, and quotes a name that has a comma or a quote.
  texts(['a.test', 'a, DNS:b.test'], (name) => {
    const written = /[^\w.*-]/.test(name) ? JSON.stringify(name) : name;
    const { names, addresses } = hostsOf({ subjectAltName: `DNS:${written}, IP Address:10.0.0.1` });
    ok(names.length === 1 && names[0] === name && addresses.length === 1, 'one name cannot pass for two');
    return true;
  }),
]);

/** @type {Record<string, Target>} */
export const targets = {
  'environment-server': { bytesMax: 30_000, words: ['\nETCD_', '\nQUORATE_', 'VERSION=', '_', '1h'], ...ofServer },
  'environment-client': {
    bytesMax: 30_000,
    words: ['\nETCDCTL_', '\nQUORATECTL_', 'CACERT=', 'API=3'],
    refusal: (error) => error instanceof Failure,
    ...ofClient,
  },
  cron: {
    words: ['*/', '-', '/0', '?', '31', 'SUN', '@'],
    refusal: (error) => error instanceof TypeError && error.message.startsWith("'"),
    ...cron,
  },
  'times-and-versions': { words: ['-02-30', '+24', 'T24:00'], ...times },
  'users-file': {
    words: [...jsonTokens, '"root"', '"key":"a",'],
    // The reader turns every error into a `Failure`, so those of a bug are told by their text.
    refusal: (error) => error instanceof Failure && !/: (Cannot |Maximum call)|is not a function$/.test(error.message),
    ...usersFile,
  },
  'small-files': {
    words: [...jsonTokens, '\r\n'],
    refusal: (error) =>
      error instanceof BackupError ||
      /; save the file as UTF-8$/.test(String(error)) ||
      error instanceof Unservable ||
      /contains no password|list peer URLs/.test(error.message),
    ...smallFiles,
  },
  'v2-answers': { words: [...jsonTokens, '"nodes":[{'], ...v2Answers },
  'logs-and-names': { words: jsonTokens, ...otherTexts },
};
