/**
 * Signed tokens (JWT). They name the user and the auth revision of the login, so members need not remember them. After
 * any change of users, roles or permissions, they no longer give access to keys.
 *
 * Source: RFC 7515 and RFC 7518. The algorithm is configured. A token that names a different algorithm is invalid, so
 * an attacker can neither choose `none` nor have a public key used as a secret.
 */
import {
  constants,
  createHmac,
  createPrivateKey,
  createPublicKey,
  createSecretKey,
  type KeyObject,
  sign,
  timingSafeEqual,
  verify,
} from 'node:crypto';
import type { Identity } from '../../auth/caller.js';
import type { IssueResult, Login, Tokens } from '../../auth/tokens.js';
import type { Logger } from '../../base/logger.js';
import { encryptedKeyText } from '../../net/tls/certificate-files.js';
import { readPem, writePem } from '../../net/tls/x509/pem.js';

/** Signs and verifies with one secret. */
interface SecretAlgorithm {
  readonly family: 'HS';
  readonly digest: string;
}

/** Signs with a private key and verifies with the public one. */
interface KeyAlgorithm {
  readonly family: 'RS' | 'PS' | 'ES' | 'EdDSA';
  /** The hash function. Null for EdDSA, which has one built in. */
  readonly digest: string | null;
  /** The only curve that the algorithm may use, if it uses one. */
  readonly curve?: string;
}

type Algorithm = SecretAlgorithm | KeyAlgorithm;

const curves = { 256: 'prime256v1', 384: 'secp384r1', 512: 'secp521r1' } as const;
export const jwtAlgorithms: ReadonlyMap<string, Algorithm> = new Map<string, Algorithm>([
  ...([256, 384, 512] as const).flatMap((bits): [string, Algorithm][] => {
    const digest = `sha${bits}`;
    return [
      [`HS${bits}`, { family: 'HS', digest }],
      [`RS${bits}`, { family: 'RS', digest }],
      [`PS${bits}`, { family: 'PS', digest }],
      [`ES${bits}`, { family: 'ES', digest, curve: curves[bits] }],
    ];
  }),
  ['EdDSA', { family: 'EdDSA', digest: null }],
]);

/** The size of the cache of verified tokens. Verifying a signature costs more than serving a read. */
const cacheSizeMax = 10_000;

export interface JsonWebTokenOptions {
  readonly algorithm: string;
  /** A PEM key, or the shared secret for HMAC algorithms such as HS256. */
  readonly privateKey?: Buffer | undefined;
  /** PEM of a key or a certificate. Without a private key, tokens can be verified but not issued. */
  readonly publicKey?: Buffer | undefined;
  readonly lifetimeMs: number;
  readonly log: Logger;
}

interface Claims {
  readonly identity: Identity;
  readonly expiresMs: number;
}

export class JsonWebTokens implements Tokens {
  readonly #algorithm: Algorithm;
  readonly #options: JsonWebTokenOptions;
  readonly #signingKey: KeyObject | undefined;
  readonly #verifyingKey: KeyObject;
  readonly #header: string;
  readonly #cache = new Map<string, Claims>();

  /** Throws if the keys are missing, do not match, or have the wrong type. */
  constructor(options: JsonWebTokenOptions) {
    const algorithm = jwtAlgorithms.get(options.algorithm);
    if (algorithm === undefined) throw new Error('auth: invalid auth options');
    this.#options = options;
    this.#algorithm = algorithm;
    [this.#signingKey, this.#verifyingKey] = keysOf(options, algorithm);
    this.#header = encodePart({ alg: options.algorithm, typ: 'JWT' });
    if (this.#signingKey !== undefined) this.#checkSigningKey(this.#signingKey);
  }

  /** Signs once at startup, because a key that is too short would crash the process when a login is applied. */
  #checkSigningKey(key: KeyObject): void {
    try {
      this.#sign(this.#header, key);
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause);
      throw new Error(`key is invalid: it cannot sign with ${this.#options.algorithm}: ${reason}`);
    }
  }

  secret(): string {
    return '';
  }

  issue({ username, authRevision }: Login): IssueResult {
    if (this.#signingKey === undefined) return { ok: false, error: 'verifyOnlyKey' };
    const exp = Math.floor((Date.now() + this.#options.lifetimeMs) / 1000);
    const signed = `${this.#header}.${encodePart({ username, revision: authRevision, exp })}`;
    return { ok: true, token: `${signed}.${this.#sign(signed, this.#signingKey).toString('base64url')}` };
  }

  identify(token: string): Identity | undefined {
    const claims = this.#cache.get(token) ?? this.#verifyAndCache(token);
    return claims !== undefined && Date.now() < claims.expiresMs ? claims.identity : undefined;
  }

  loginIndexOf(): number {
    return 0;
  }

  /**
   * Does nothing, because a signed token cannot be revoked. `AuthStore.isLoginValid` rejects revoked logins instead.
   */
  revoke(): void {}
  revokeAll(): void {}
  tick(): void {}

  #verifyAndCache(token: string): Claims | undefined {
    try {
      const claims = this.#claimsOf(token);
      if (this.#cache.size >= cacheSizeMax) this.#cache.delete(this.#cache.keys().next().value ?? '');
      this.#cache.set(token, claims);
      return claims;
    } catch (cause) {
      this.#options.log.warn('failed to parse a JWT token', { error: cause instanceof Error ? cause.message : '' });
      return undefined;
    }
  }

  /** Verifies a token and returns its claims. Errors match Go's library, and never quote the token. */
  #claimsOf(token: string): Claims {
    const [header = '', payload = '', signature, more] = token.split('.', 4);
    if (signature === undefined || more !== undefined)
      throw new Error('token is malformed: token contains an invalid number of segments');
    if (decodePart(header, 'header').alg !== this.#options.algorithm)
      throw new Error('token is unverifiable: error while executing keyfunc: invalid signing method');
    if (!this.#verifySignature(`${header}.${payload}`, decodeBase64Url(signature, 'signature')))
      throw new Error('token signature is invalid');
    const { username, revision, exp, nbf } = decodePart(payload, 'claim');
    if (Date.now() < claimTimeMs(nbf, 0)) throw new Error('token has invalid claims: token is not valid yet');
    const expiresMs = claimTimeMs(exp, Number.POSITIVE_INFINITY);
    if (Date.now() >= expiresMs) throw new Error('token has invalid claims: token is expired');
    if (typeof username !== 'string') throw new Error('failed to obtain user claims from jwt token');
    return { identity: { username, authRevision: revisionOf(revision) }, expiresMs };
  }

  #sign(text: string, key: KeyObject): Buffer {
    const { family, digest } = this.#algorithm;
    if (family === 'HS') return createHmac(digest, key).update(text).digest();
    return sign(digest, Buffer.from(text), { key, ...paddings[family] });
  }

  #verifySignature(text: string, signature: Buffer): boolean {
    const { family, digest } = this.#algorithm;
    const key = this.#verifyingKey;
    // Accept any salt length, as etcd does, because several libraries sign with the maximum length.
    const salt = family === 'PS' && { saltLength: constants.RSA_PSS_SALTLEN_AUTO };
    if (family !== 'HS') return verify(digest, Buffer.from(text), { key, ...paddings[family], ...salt }, signature);
    const expected = this.#sign(text, key);
    return expected.length === signature.length && timingSafeEqual(expected, signature);
  }
}

const paddings = {
  RS: { padding: constants.RSA_PKCS1_PADDING },
  PS: { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST },
  ES: { dsaEncoding: 'ieee-p1363' },
  EdDSA: {},
} as const;

/** Returns the verification key and, if available, the signing key. Error messages match etcd's. */
function keysOf(
  { privateKey, publicKey }: JsonWebTokenOptions,
  algorithm: Algorithm,
): [KeyObject | undefined, KeyObject] {
  if (algorithm.family === 'HS') {
    if (!privateKey?.length) throw new Error('auth: missing key data');
    const secret = createSecretKey(privateKey);
    return [secret, secret];
  }
  const signing = privateKey?.length ? parseKey(privateKey, 'private', algorithm) : undefined;
  const verifying = publicKey?.length ? parseKey(publicKey, 'public', algorithm) : undefined;
  const derived = signing && createPublicKey(signing);
  const key = derived ?? verifying;
  if (key === undefined) throw new Error('auth: missing key data');
  if (derived !== undefined && verifying?.equals(derived) === false)
    throw new Error("auth: public and private keys don't match");
  return [signing, key];
}

const keyTypes = {
  RS: { type: 'rsa', name: 'RSA' },
  PS: { type: 'rsa', name: 'RSA' },
  ES: { type: 'ec', name: 'ECDSA' },
  EdDSA: { type: 'ed25519', name: 'Ed25519' },
} as const;

function parseKey(file: Buffer, kind: 'private' | 'public', { family, curve }: KeyAlgorithm): KeyObject {
  const { blocks } = readPem(file);
  if (blocks.some(({ isEncrypted }) => isEncrypted))
    throw new Error(`invalid key: the ${kind} key ${encryptedKeyText}`);
  const pem = blocks.map(writePem).join('');
  let key: KeyObject;
  try {
    key = kind === 'private' ? createPrivateKey(pem) : createPublicKey(pem);
  } catch {
    throw new Error('invalid key: Key must be a PEM encoded PKCS1 or PKCS8 key');
  }
  const { type, name } = keyTypes[family];
  if (key.asymmetricKeyType !== type) throw new Error(`key is not a valid ${name} ${kind} key`);
  const found = key.asymmetricKeyDetails?.namedCurve;
  if (curve !== undefined && found !== curve) throw new Error(`key is invalid: its curve is ${found}, not ${curve}`);
  return key;
}

const encodePart = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');

function decodeBase64Url(part: string, name: string): Buffer {
  if (!/^[\w-]*$/.test(part)) throw new Error(`token is malformed: could not base64 decode ${name}`);
  return Buffer.from(part, 'base64url');
}

function decodePart(part: string, name: string): Readonly<Record<string, unknown>> {
  const bytes = decodeBase64Url(part, name);
  try {
    // A JSON value that is not an object is treated as having no fields.
    return Object(JSON.parse(bytes.toString()));
  } catch {
    // The error of `JSON.parse` quotes the text, which may be a secret that was sent by mistake.
    throw new Error(`token is malformed: could not JSON decode ${name}`);
  }
}

/** Converts a time claim from seconds to ms. As in Go's library, 0 means unset, and an overflow is in the past. */
function claimTimeMs(claim: unknown, fallback: number): number {
  if (claim === undefined || claim === 0) return fallback;
  if (typeof claim !== 'number') throw new Error('token has invalid claims: invalid type for claim');
  return claim < 2 ** 63 ? claim * 1000 : Number.NEGATIVE_INFINITY;
}

/**
 * Parses the revision claim, dropping any fraction as Go does. A negative value is rejected: Go reads it as a huge
 * revision, which no later change would invalidate.
 */
function revisionOf(claim: unknown): number {
  if (typeof claim !== 'number' || !(claim >= 0 && claim <= Number.MAX_SAFE_INTEGER))
    throw new Error('failed to obtain revision claims from jwt token');
  return Math.floor(claim);
}
