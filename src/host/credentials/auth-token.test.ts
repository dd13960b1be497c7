// Proves: `--auth-token` is read as in etcd, with the same texts in errors and in the log, and no key is ever logged.
import { deepEqual, equal, ok, throws } from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, beforeEach, test } from 'node:test';
import { noTokens } from '../../auth/tokens.js';
import { RecordingLogger } from '../../server/fixtures/recording-logger.js';
import { tokensOf } from './auth-token.js';
import { JsonWebTokens } from './json-web-tokens.js';

const folder = mkdtempSync(join(tmpdir(), 'quorate-auth-token-'));
after(() => rmSync(folder, { recursive: true }));

function file(name: string, content: string | Buffer): string {
  const path = join(folder, name);
  writeFileSync(path, content);
  return path;
}
const secret = file('secret', 'hunter2');
const empty = file('empty', '');
const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
const rsa = file('rsa.pem', privateKey.export({ type: 'pkcs1', format: 'pem' }));
const rsaPublic = file('rsa.pub', publicKey.export({ type: 'pkcs1', format: 'pem' }));
const other = generateKeyPairSync('rsa', { modulusLength: 2048 }).publicKey;
const otherPublic = file('other.pub', other.export({ type: 'spki', format: 'pem' }));

const login = { username: 'ada', authRevision: 1, secret: '', index: 1 };

let log = new RecordingLogger();
beforeEach(() => {
  log = new RecordingLogger();
});

/** In seconds. */
function lifetimeOf(option: string): number {
  const tokens = tokensOf(option, log);
  ok(tokens instanceof JsonWebTokens);
  const issued = tokens.issue(login);
  ok(issued.ok);
  return JSON.parse(Buffer.from(issued.token.split('.')[1] ?? '', 'base64url').toString()).exp;
}

test('simple tokens, signed ones and none', (t) => {
  t.mock.method(Date, 'now', () => 0);
  equal(tokensOf('simple', log), undefined);
  deepEqual(log.lines.splice(0), [{ msg: 'simple token is not cryptographically signed', fields: {} }]);
  equal(tokensOf('', log), noTokens);
  equal(lifetimeOf(`jwt,sign-method=HS256,priv-key=${secret}`), 300);
  equal(lifetimeOf(`jwt,sign-method=RS256,priv-key=${rsa},pub-key=${rsaPublic},ttl=1h`), 3600);
  equal(lifetimeOf(`jwt,sign-method=PS512,priv-key=${rsa},ttl=`), 300);
  const verifying = tokensOf(`jwt,sign-method=RS256,pub-key=${rsaPublic}`, log);
  deepEqual(verifying?.issue(login), { ok: false, error: 'verifyOnlyKey' });
  deepEqual(log.lines, []);
  lifetimeOf(`jwt,sign-method=HS256,priv-key=${secret},color=red`);
  deepEqual(log.lines, [{ msg: 'unknown JWT options', fields: { keys: ['color'] } }]);
});

test('every invalid option has the error and the log line of etcd', () => {
  const invalid = 'auth: invalid auth options';
  const jwt = 'problem loading JWT options';
  const option = 'invalid token option';
  const cases: readonly (readonly [option: string, error: string, line?: string, reason?: string])[] = [
    ['magic', invalid, 'unknown token type', invalid],
    ['simple,', invalid, option],
    ['simple,a', invalid, option],
    ['jwt,a=b=c', invalid, option],
    ['jwt,ttl=1m,ttl=2m', invalid, option],
    ['jwt', invalid, jwt, 'auth: invalid auth signature method'],
    ['jwt,sign-method=HS1', invalid, jwt, 'auth: invalid auth signature method'],
    ['jwt,sign-method=HS256,ttl=soon', invalid, jwt, 'time: invalid duration "soon"'],
    ['jwt,sign-method=HS256', 'auth: missing key data'],
    [`jwt,sign-method=HS256,priv-key=${empty}`, 'auth: missing key data'],
    [`jwt,sign-method=ES256,pub-key=${empty}`, 'auth: missing key data'],
    [`jwt,sign-method=RS256,priv-key=${secret}`, 'invalid key: Key must be a PEM encoded PKCS1 or PKCS8 key'],
    [`jwt,sign-method=ES256,priv-key=${rsa}`, 'key is not a valid ECDSA private key'],
    [`jwt,sign-method=RS256,priv-key=${rsa},pub-key=${otherPublic}`, "auth: public and private keys don't match"],
  ];
  for (const [given, message, line, reason] of cases) {
    log.lines.length = 0;
    throws(() => tokensOf(given, log), { message }, given);
    const [first] = log.lines;
    deepEqual([first?.msg, first?.fields.error], [line, reason], given);
    ok(!JSON.stringify(log.lines).includes('hunter2'));
  }
});

test('a file that cannot be read is named', () => {
  throws(() => tokensOf(`jwt,sign-method=HS256,priv-key=${join(folder, 'missing')}`, log));
  ok(String(log.find('problem loading JWT options')?.error).includes(join(folder, 'missing')));
});
