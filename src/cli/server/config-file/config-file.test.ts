// Proves: the configuration file means what it means to Go etcd, however it was saved, or is refused with the reason.
// `tests/differential/config-file.test.js` asks Go itself.
import { deepEqual, match } from 'node:assert/strict';
import { test } from 'node:test';
import { decodeTextFile } from '../../../base/text/text-file.js';
import type { Config } from '../options.js';
import { readConfigFile } from './config-file.js';

function read(content: string | Buffer): Config | string {
  const text = decodeTextFile(Buffer.from(content));
  const file = text.ok ? readConfigFile(text.value, 'etcd.yml') : text;
  return file.ok ? file.given.config : file.why;
}

function expect(content: string | Buffer, expected: Partial<Config>): void {
  const config = read(content);
  deepEqual(config, typeof config === 'string' ? expected : { ...config, ...expected }, JSON.stringify(content));
}

const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le');

test('every encoding and line end', () => {
  for (const end of ['\n', '\r\n', '\r', '\x85', '\u2028']) {
    const text = ['# A comment', 'name: é', 'pre-vote: no', ''].join(end);
    for (const content of [text, `\ufeff${text}`, utf16(text), utf16(text).swap16()])
      expect(content, { name: 'é', preVote: false });
  }
});

test('values, merges and spellings of keys', () => {
  expect('max-wals: 0x_10\nmax-txn-ops: 010\nname: 1:30', { walsMax: 16, maxTxnOps: 8, name: '1:30' });
  expect('quota-backend-bytes: 9223372036854775807', { quotaBackendBytes: 2 ** 63 });
  expect('name: a\n<<: [{name: b}, {name: c}]', { name: 'b' });
  expect('Name: b\nNAME: a', { name: 'b' });
  expect("name: 'a,\nb'\nlog-outputs: [\nstdout\n]", { name: 'a, b', logOutputs: ['stdout'] });
  const both = 'peer-transport-security: {cert-file: a}\nPeer-Transport-Security: {key-file: b}';
  expect(both, { peerCertFile: 'a', peerKeyFile: 'b' });
  expect('PeerTLSInfo: {CRLFile: a}', { peerCrlFile: 'a' });
});

test('a comment between a key and its value changes nothing', () => {
  for (const comment of ['#why', '\n# why', '#one\n\n#two\n # three']) {
    expect(`name:\n${comment}\n  a\npre-vote: no`, { name: 'a', preVote: false });
    expect(`name: &x !!str\n${comment}\n  a\npre-vote: no`, { name: 'a', preVote: false });
    expect(`name:\n${comment}\n  |\n  k:\n  #a\n    b\npre-vote: no`, { name: 'k:\n#a\n  b\n', preVote: false });
    expect(`name:\n${comment}\n  "k:\n#a\n b"\npre-vote: no`, { name: 'k: #a b', preVote: false });
    expect(`log-outputs:\n-\n${comment}\n  a\n- "b:\n  #c\n  d"`, { logOutputs: ['a', 'b: #c d'] });
    expect(`log-outputs:\n  -\n${comment}\n    a\n  - b`, { logOutputs: ['a', 'b'] });
  }
  const nested = 'peer-transport-security:\n  cert-file:\n  #old.crt\n    a\n  key-file: b';
  expect(nested, { peerCertFile: 'a', peerKeyFile: 'b' });
});

test('a comment after a key without a value may be indented with a tab', () => {
  for (const comment of ['\t# why', ' \t# why', '\t#one\n\t#two'])
    expect(`peer-transport-security:\n  cert-file:\n${comment}\n  key-file: b`, { peerKeyFile: 'b' });
});

test('what cannot be read as etcd reads it is refused', () => {
  const bomb = [...'abcdefgh'].map((name, at) => `${name}: &${name} [${`*${'0abcdefg'[at]},`.repeat(9)}]`);
  for (const [content, reason] of [
    [Buffer.from('name: a\r\ndata-dir: donn\xe9es', 'latin1'), /line 2: invalid UTF-8/],
    [Buffer.from('name: a', 'utf16le'), /line 1: a zero byte; save the file as UTF-8/],
    ['\nname: a\x1b', /line 2: control characters/],
    ['# A comment\n\ufeffname: a', /line 2: a byte order mark/],
    ['name: "a\u2028 b"', /line 1: .* U\+2028/],
    ["name: 'a\npre-vote: no", /Missing closing 'quote at line/],
    ['{"name": "a",\n  // why\n  "pre-vote": false}', /line 2: a key inside brackets must be on one line/],
    ['name: a\n---\ndata-dir: b', /line 2: a second document begins/],
    ['# A comment\n...\nname: a', /line 2: "..." ends the document/],
    ['? '.repeat(510), /nested too deeply/],
    ['{"name": "a", {"pre-vote": false}}', /line 1: invalid map key/],
    ['client-transport-security: {{ tls }}', /line 1: invalid map key/],
    ['name: a\n: b', /line 2: invalid map key/],
    ['{:"pre-vote": false}', /must not begin with ":"/],
    ['{"name":"a",:"pre-vote":false}', /must not begin with ":"/],
    ['{"data-dir"::"/d"}', /must not begin with ":"/],
    ['{"pre-vote"!:false}', /a ":" must follow the key/],
    ['{"data-dir"&:"/d"}', /a ":" must follow the key/],
    ['a: &a [*a]', /contains itself/],
    [['z: &0 x', ...bomb].join('\n'), /excessive aliasing/],
    ['PeerTLSInfo: {AllowedCN: a}', /PeerTLSInfo.AllowedCN is an internal field/],
  ] as const)
    match(String(read(content)), reason);
});

test('no refusal quotes a password', () => {
  for (const password of [
    '*secret',
    '|secret',
    '"\\usecret"',
    '"a" secret',
    '[secret',
    '@secret',
    '{secret: 1}',
    '&secret.',
  ]) {
    const reason = read(`discovery-config:\n  client:\n    auth:\n      password: ${password}\n`);
    deepEqual([typeof reason, /secr/.test(String(reason))], ['string', false], String(reason));
  }
});

test('a collection or string that breaks off is refused', () => {
  for (const marker of ['...', '---']) {
    match(String(read(`{"name": "a",\n${marker}\n"pre-vote": false}`)), /end with a } at line 2/);
    match(String(read(`log-outputs: [a,\n${marker}\nb]`)), /end with a ] at line 2/);
  }
  match(String(read('data-dir: "D:\\etcd\\"\nname: "b"')), /line 1: missing closing quote$/);
});
