// Proves: for every algorithm, the library `jose` accepts our tokens and we accept its. Tokens that are forged, expired,
// malformed or meant for another algorithm are refused, and nothing of them gets into the log.
import { deepEqual, equal, ok, throws } from 'node:assert/strict';
import { constants, createHmac, createSecretKey, generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import { test } from 'node:test';
import { jwtVerify, SignJWT } from 'jose';
import { RecordingLogger } from '../../server/fixtures/recording-logger.js';
import { type JsonWebTokenOptions, JsonWebTokens, jwtAlgorithms } from './json-web-tokens.js';

const minuteMs = 60_000;
const login = { username: 'ada', authRevision: 7, secret: '', index: 9 };

/** For HMAC, both are the same secret. */
interface Keys {
  readonly privateKey: KeyObject;
  readonly publicKey: KeyObject;
}

const bytes = Buffer.from('a secret as long as HMAC with SHA-512 wants it, which is 64 bytes');
const secret: Keys = { privateKey: createSecretKey(bytes), publicKey: createSecretKey(bytes) };
const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 });
const ed25519 = generateKeyPairSync('ed25519');
const onCurve = (namedCurve: string) => generateKeyPairSync('ec', { namedCurve });
const keys: Readonly<Record<string, Keys>> = {
  HS: secret,
  RS: rsa,
  PS: rsa,
  ES256: onCurve('P-256'),
  ES384: onCurve('P-384'),
  ES512: onCurve('P-521'),
  EdDSA: ed25519,
};
const keysFor = (algorithm: string) => keys[algorithm] ?? keys[algorithm.slice(0, 2)] ?? secret;

const inFile = (key: KeyObject): Buffer =>
  key.type === 'secret'
    ? key.export()
    : Buffer.from(key.export({ type: key.type === 'private' ? 'pkcs8' : 'spki', format: 'pem' }));

const log = new RecordingLogger();

function tokensWith(algorithm: string, options: Partial<JsonWebTokenOptions> = {}): JsonWebTokens {
  const privateKey = inFile(keysFor(algorithm).privateKey);
  return new JsonWebTokens({ algorithm, privateKey, lifetimeMs: minuteMs, log, ...options });
}

function issuedBy(tokens: JsonWebTokens): string {
  const issued = tokens.issue(login);
  ok(issued.ok);
  return issued.token;
}

/** Returns the reason in the log. */
function errorOf(tokens: JsonWebTokens, token: string): unknown {
  log.lines.length = 0;
  equal(tokens.identify(token), undefined);
  return log.find('failed to parse a JWT token')?.error;
}

for (const algorithm of jwtAlgorithms.keys()) {
  test(`${algorithm}, as in jose`, async () => {
    const { privateKey, publicKey } = keysFor(algorithm);
    const tokens = tokensWith(algorithm);
    const ours = issuedBy(tokens);
    const { payload } = await jwtVerify(ours, publicKey, { algorithms: [algorithm] });
    deepEqual([payload.username, payload.revision], ['ada', 7]);
    const leftMs = (payload.exp ?? 0) * 1000 - Date.now();
    ok(leftMs <= minuteMs, `${leftMs} ms`);

    const theirs = await new SignJWT({ username: 'bob', revision: 8 })
      .setProtectedHeader({ alg: algorithm })
      .setExpirationTime('1h')
      .sign(privateKey);
    deepEqual(tokens.identify(theirs), { username: 'bob', authRevision: 8 });
    deepEqual(tokens.identify(theirs), { username: 'bob', authRevision: 8 }, 'remembered');
    const isSecret = publicKey.type === 'secret';
    const onlyVerifies = isSecret
      ? tokens
      : tokensWith(algorithm, { privateKey: undefined, publicKey: inFile(publicKey) });
    deepEqual(onlyVerifies.identify(ours), { username: 'ada', authRevision: 7 });
    if (!isSecret) deepEqual(onlyVerifies.issue(login), { ok: false, error: 'verifyOnlyKey' });

    const [header = '', claims = '', signature = ''] = ours.split('.');
    const changed = Buffer.from(signature, 'base64url');
    changed[9] = (changed[9] ?? 0) ^ 1;
    for (const forged of [changed.toString('base64url'), signature.slice(0, -8), ''])
      equal(errorOf(tokens, `${header}.${claims}.${forged}`), 'token signature is invalid');
    equal(errorOf(tokens, `${header}.${theirs.split('.')[1]}.${signature}`), 'token signature is invalid');
  });
}

test('an RSA-PSS signature may have a salt of any length', () => {
  for (const bits of [256, 384, 512]) {
    const tokens = tokensWith(`PS${bits}`);
    const text = issuedBy(tokens).split('.').slice(0, 2).join('.');
    for (const saltLength of [0, 20, bits / 8, constants.RSA_PSS_SALTLEN_MAX_SIGN]) {
      const key = { key: rsa.privateKey, padding: constants.RSA_PKCS1_PSS_PADDING, saltLength };
      const signature = sign(`sha${bits}`, Buffer.from(text), key).toString('base64url');
      deepEqual(tokens.identify(`${text}.${signature}`), { username: 'ada', authRevision: 7 });
    }
    const withoutPss = sign(`sha${bits}`, Buffer.from(text), rsa.privateKey).toString('base64url');
    equal(errorOf(tokens, `${text}.${withoutPss}`), 'token signature is invalid');
  }
});

/** Any header and claims, with a valid signature of HS256. */
function signed(header: unknown, claims: unknown, key: Buffer = bytes): string {
  const text = [header, claims].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  return `${text}.${createHmac('sha256', key).update(text).digest('base64url')}`;
}
const hs256 = { alg: 'HS256', typ: 'JWT' };
const ada = { username: 'ada', revision: 7 };

test('the token does not choose its algorithm', () => {
  const wrong = 'token is unverifiable: error while executing keyfunc: invalid signing method';
  const unsigned = signed({ alg: 'none' }, ada).replace(/[^.]*$/, '');
  for (const algorithm of jwtAlgorithms.keys()) equal(errorOf(tokensWith(algorithm), unsigned), wrong);
  for (const alg of ['None', 'hs256', 'HS384', '', 256, undefined])
    equal(errorOf(tokensWith('HS256'), signed({ alg }, ada)), wrong);
  // Everybody may know the public key, so it must not become a secret.
  const publicKey = inFile(rsa.publicKey);
  equal(errorOf(tokensWith('RS256', { publicKey }), signed(hs256, ada, publicKey)), wrong);
});

test('a signed token must also make sense', () => {
  const tokens = tokensWith('HS256');
  const seconds = Math.floor(Date.now() / 1000);
  const hour = 3600;
  const invalid = 'token has invalid claims';
  const cases: readonly (readonly [claims: unknown, refusal: string | undefined])[] = [
    [ada, undefined],
    [{ ...ada, exp: seconds + hour, nbf: seconds - hour }, undefined],
    [{ ...ada, exp: 0, nbf: 0 }, undefined],
    [{ ...ada, revision: 7.9 }, undefined],
    [{ ...ada, exp: seconds - 1 }, `${invalid}: token is expired`],
    [{ ...ada, exp: 1e300 }, `${invalid}: token is expired`],
    [{ ...ada, nbf: seconds + hour }, `${invalid}: token is not valid yet`],
    [{ ...ada, exp: String(seconds + hour) }, `${invalid}: invalid type for claim`],
    [{ ...ada, exp: null }, `${invalid}: invalid type for claim`],
    [{ ...ada, nbf: [] }, `${invalid}: invalid type for claim`],
    [{ revision: 7 }, 'failed to obtain user claims from jwt token'],
    [{ ...ada, username: ['root'] }, 'failed to obtain user claims from jwt token'],
    [{ username: 'ada' }, 'failed to obtain revision claims from jwt token'],
    ...['7', -1, 1e300, null].map(
      (revision) => [{ ...ada, revision }, 'failed to obtain revision claims from jwt token'] as const,
    ),
    ...[null, 'ada', 7, []].map((claims) => [claims, 'failed to obtain user claims from jwt token'] as const),
  ];
  for (const [claims, error] of cases) {
    const token = signed(hs256, claims);
    if (error === undefined) deepEqual(tokens.identify(token), { username: 'ada', authRevision: 7 });
    else equal(errorOf(tokens, token), error, JSON.stringify(claims));
  }
});

test('a token expires even if it was accepted before', (t) => {
  const tokens = tokensWith('HS256');
  const token = issuedBy(tokens);
  ok(tokens.identify(token));
  const laterMs = Date.now() + minuteMs;
  t.mock.method(Date, 'now', () => laterMs);
  equal(tokens.identify(token), undefined);
});

test('what is no token is refused, and not logged', () => {
  const tokens = tokensWith('HS256');
  const malformed = 'token is malformed';
  const password = Buffer.from('{"password":hunter2}').toString('base64url');
  for (const [token, reason] of [
    ['', 'token contains an invalid number of segments'],
    ['hunter2', 'token contains an invalid number of segments'],
    ['a.b', 'token contains an invalid number of segments'],
    ['a.b.c.d', 'token contains an invalid number of segments'],
    ['.'.repeat(60_000), 'token contains an invalid number of segments'],
    ['hunter2!.b.c', 'could not base64 decode header'],
    [`${password}.b.c`, 'could not JSON decode header'],
    [signed(hs256, ada).replace(/\.[^.]*$/, '.hunter2+'), 'could not base64 decode signature'],
  ] as const)
    equal(errorOf(tokens, token), `${malformed}: ${reason}`);
});

test('a key may be saved in UTF-16, and an encrypted one is named as such', () => {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const saved = (more = {}) => privateKey.export({ type: 'pkcs8', format: 'pem', ...more }).toString();
  tokensWith('ES256', { privateKey: Buffer.from(`\ufeff${saved()}`, 'utf16le') });
  const encrypted = Buffer.from(saved({ cipher: 'aes-128-cbc', passphrase: 'secret' }));
  throws(() => tokensWith('ES256', { privateKey: encrypted }), /the private key is encrypted with a passphrase/);
});

test('keys that cannot do their work are refused at once', () => {
  const expectRejected = (algorithm: string, options: Partial<JsonWebTokenOptions>, message: string | RegExp) =>
    throws(() => tokensWith(algorithm, options), typeof message === 'string' ? { message } : message);
  const missing = 'auth: missing key data';
  const notPem = 'invalid key: Key must be a PEM encoded PKCS1 or PKCS8 key';
  const none = { privateKey: undefined };
  const empty = Buffer.alloc(0);
  const other = generateKeyPairSync('rsa', { modulusLength: 2048 });
  expectRejected('HS256', none, missing);
  expectRejected('HS256', { privateKey: empty }, missing);
  expectRejected('HS256', { ...none, publicKey: bytes }, missing);
  for (const algorithm of ['RS256', 'PS384', 'ES512', 'EdDSA']) {
    expectRejected(algorithm, none, missing);
    expectRejected(algorithm, { privateKey: empty, publicKey: empty }, missing);
    expectRejected(algorithm, { privateKey: bytes }, notPem);
    expectRejected(algorithm, { publicKey: bytes }, notPem);
  }
  expectRejected('RS256', { publicKey: inFile(other.publicKey) }, "auth: public and private keys don't match");
  expectRejected('RS256', { privateKey: inFile(ed25519.privateKey) }, 'key is not a valid RSA private key');
  expectRejected('ES256', { publicKey: inFile(rsa.publicKey) }, 'key is not a valid ECDSA public key');
  expectRejected('EdDSA', { privateKey: inFile(rsa.privateKey) }, 'key is not a valid Ed25519 private key');
  expectRejected(
    'ES256',
    { privateKey: inFile(onCurve('P-384').privateKey) },
    /^Error: key is invalid: its curve is secp384r1/,
  );
  const short = generateKeyPairSync('rsa', { modulusLength: 1024 });
  expectRejected(
    'PS512',
    { privateKey: inFile(short.privateKey) },
    /^Error: key is invalid: it cannot sign with PS512/,
  );
});
