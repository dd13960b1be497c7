/**
 * Requests for the gateway, drawn from a seed: every path, with every spelling that JSON allows, and with every mistake
 * that clients make. The fields come from the generated descriptors.
 */
import { gatewayPaths } from '../../../dist/http/json/paths.js';

/** Streams have no end, and are compared one by one: see `streams.js`. */
const paths = Object.entries(gatewayPaths).filter(([, { methodKind }]) => methodKind === 'unary');

/** Requests that wait for one another if they lose their names. */
const waits = /lock\/lock|campaign/;

/** Without a lease, the server would draw one, and its id would be in the keys. */
const leases = ['"1"', '2', '3', '"60"', '9e3'];

/**
 * Values that keep both servers comparable: nothing that takes the cluster's majority away, enables auth, or waits for
 * another request. An unknown alarm action stops a Go etcd.
 */
const fixed = {
  'etcdserverpb.AlarmRequest.action': () => '"GET"',
  'etcdserverpb.DowngradeRequest.action': (random) => random.pick(['0', '"VALIDATE"', '7']),
  'etcdserverpb.MemberAddRequest.peerURLs': (random) => random.pick(['[]', '["x"]', '["ftp://a:1"]', '"http://a:1"']),
  // Leases must not expire on one server while they are still alive on the other.
  'etcdserverpb.LeaseGrantRequest.TTL': (random) => random.pick(['60000', '"9000"', '9e3', '"9223372036854775807"']),
  'v3lockpb.LockRequest.name': (random) => base64(random, `lock ${random.uint32()}`),
  'v3lockpb.LockRequest.lease': (random) => random.pick(leases),
  'v3electionpb.CampaignRequest.name': (random) => base64(random, `election ${random.uint32()}`),
  'v3electionpb.CampaignRequest.lease': (random) => random.pick(leases),
};

const words = ['a', 'b', 'ab', 'key/1', 'key/2', '\0', 'z', '', 'Grüße', 'x'.repeat(300)];
const names = ['ada', 'bob', 'reader', '', 'ü', '3.6.0', '3.7', 'x y', '<b>&"\\\n'];
const integers = [0, 1, 2, 3, 7, 60, 100, -1, 1_000_000];
const oddIntegers = [
  '1.0',
  '1e2',
  '10e-1',
  '1.5',
  '9223372036854775808',
  '-9223372036854775809',
  '1E+1',
  '0.5e1',
  '-0',
];
const wrongValues = [
  'true',
  '"text"',
  '{}',
  '[]',
  '12',
  '[1]',
  '{"a":1}',
  '"!!!"',
  '1.5',
  'false',
  '"1 2"',
  '" 1"',
  '""',
];

/** Wraps `Random` of `src/base`. */
export class Draw {
  constructor(random) {
    this.random = random;
  }

  uint32() {
    return this.random.uint32();
  }

  below(bound) {
    return this.random.below(bound);
  }

  oneIn(times) {
    return this.random.oneIn(times);
  }

  pick(list) {
    return list[this.random.below(list.length)];
  }
}

export function drawRequest(random) {
  const [path, { input }] = random.pick(paths);
  const plain = message(random, input, 0);
  const body = random.oneIn(12) && !waits.test(path) ? spoiled(random, plain) : plain;
  return {
    path: oddPath(random, path),
    method: oddMethod(random),
    headers: headers(random),
    pieces: cut(random, body),
  };
}

/** Paths in every spelling. An escaped slash is not the same as a plain one. */
export const spelledPaths = [
  '/v3%2fkv/put',
  '/v3/kv%2Fput',
  '/%763/k%76/put',
  '/v3//kv/put',
  '/v3/./kv/put',
  '/v3/%2e/kv/put',
  '/v3/%2e%2e/health',
  '/v3/kv/put%20',
  '/%2fhealth',
  '/v3beta%2fkv/put',
];

const oddPath = (random, path) => {
  if (random.oneIn(40))
    return random.pick([`${path}/`, `${path}x`, path.replace('/v3/', '/v3alpha/'), path.toUpperCase()]);
  return random.oneIn(20) ? path.replace('/v3/', '/v3beta/') : path;
};
const oddMethod = (random) =>
  random.oneIn(40) ? random.pick(['GET', 'PUT', 'DELETE', 'HEAD', 'PATCH', 'OPTIONS']) : 'POST';

function headers(random) {
  if (!random.oneIn(10)) return {};
  return random.pick([
    { 'Content-Type': 'application/json' },
    { 'Content-Type': 'text/plain' },
    { 'Content-Type': ';;' },
    { 'Content-Type': 'application/x-protobuf', Accept: 'application/x-protobuf' },
    { 'Content-Type': 'application/x-www-form-urlencoded' },
    { 'Grpc-Timeout': '1000S' },
    { 'Grpc-Timeout': random.pick(['', '1', '1x', 'S', '-1S', '0S', '+500S']) },
    { 'Grpc-Metadata-X-Bin': random.pick(['YQ==', 'YQ', '!', 'YQ=']) },
    { 'Grpc-Metadata-Hasleader': 'true' },
    { Authorization: 'Bearer x.1' },
  ]);
}

function message(random, type, depth) {
  const members = [];
  for (const field of type.fields) {
    // etcd has no patterns.
    if (field.name === 'glob') continue;
    if (random.oneIn(3) && !isFixed(type, field)) continue;
    if (depth > 3 && field.message !== undefined) continue;
    if (field.oneof !== undefined && !random.oneIn(field.oneof.fields.length)) continue;
    const name = random.oneIn(2) ? field.name : field.jsonName;
    members.push(`"${escaped(random, name)}"${space(random)}:${space(random)}${value(random, type, field, depth)}`);
    if (random.oneIn(200)) members.push(members[members.length - 1]);
  }
  if (random.oneIn(10))
    members.push(random.pick(['"unknown":{"a":[1,{}]}', '"__proto__":{"key":1}', '"constructor":null']));
  return `${space(random)}{${members.join(`${space(random)},`)}}`;
}

const isFixed = (type, { name }) => fixed[`${type.typeName}.${name}`] !== undefined;

function value(random, type, field, depth) {
  const given = fixed[`${type.typeName}.${field.name}`];
  if (given !== undefined) return given(random);
  if (random.oneIn(60)) return 'null';
  if (random.oneIn(60)) return random.pick(wrongValues);
  if (field.fieldKind !== 'list') return single(random, field, depth);
  return `[${Array.from({ length: random.below(4) }, () => single(random, field, depth)).join(',')}]`;
}

function single(random, field, depth) {
  if (field.message !== undefined) return message(random, field.message, depth + 1);
  if (field.enum !== undefined) {
    const { name, number } = random.pick(field.enum.values);
    return random.pick([`"${name}"`, `${number}`, '"NO_SUCH_NAME"', `"${name}"`]);
  }
  switch (ofKind(field)) {
    case 'bool':
      return random.pick(['true', 'false']);
    case 'string':
      return JSON.stringify(random.pick(names));
    case 'bytes':
      return base64(random, random.pick(words));
    default: {
      const digits = random.oneIn(8) ? random.pick(oddIntegers) : String(random.pick(integers));
      return random.oneIn(2) ? digits : `"${digits}"`;
    }
  }
}

/** By protobuf's numbers of scalar types. */
const ofKind = ({ scalar }) => ({ 8: 'bool', 9: 'string', 12: 'bytes' })[scalar] ?? 'integer';

function base64(random, text) {
  const plain = Buffer.from(text).toString('base64');
  const spelled = random.oneIn(4)
    ? random.pick([
        plain.replace(/=+$/, ''),
        Buffer.from(text).toString('base64url'),
        `${plain}\\n`,
        `${plain}=`,
        plain.replace(/^./, '\\u0041'),
        plain.slice(1),
        `${plain}-`,
      ])
    : plain;
  return `"${spelled}"`;
}

function escaped(random, name) {
  return random.oneIn(30) ? name.replace(/^./, (first) => `\\u00${first.charCodeAt(0).toString(16)}`) : name;
}

const space = (random) => (random.oneIn(12) ? random.pick([' ', '\n', '\t\r\n', '  ']) : '');

/** Changes one place of a text. */
function spoiled(random, text) {
  const at = random.below(text.length + 1);
  const odd = random.pick([
    '"',
    '{',
    '}',
    ',',
    ':',
    '\\',
    'x',
    '0',
    '-',
    '\u0001',
    'é',
    '[',
    '\\ud800',
    '.',
    "'",
    '\u00ff',
  ]);
  return random.pick([
    text.slice(0, at),
    text.slice(0, at) + text.slice(at + 1),
    text.slice(0, at) + odd + text.slice(at),
    text + odd,
    text + text,
    random.pick(['', ' ', 'null', '12', '"a"', '[]', 'nul', '[{}]', '\ufeff{}']),
  ]);
}

/** Most bodies are sent whole. */
function cut(random, text) {
  const bytes = Buffer.from(text);
  if (!random.oneIn(6)) return [bytes];
  const first = random.below(bytes.length + 1);
  const second = first + random.below(bytes.length + 1 - first);
  return [bytes.subarray(0, first), bytes.subarray(first, second), bytes.subarray(second)].filter(
    (piece) => piece.length > 0,
  );
}
