/** The keys and signature algorithms that Go accepts in certificates. `node:crypto` verifies the signatures. */
import { constants, createPublicKey, ECDH, type KeyObject, verify } from 'node:crypto';
import { constructedTag, DerReader, tag } from './der.js';

export const rsaBitsMin = 1024;
/** Larger keys take too long to verify. */
export const rsaBitsMax = 8192;

const keyTypes: Readonly<Record<string, KeyType>> = {
  '1.2.840.113549.1.1.1': 'RSA',
  '1.2.840.10045.2.1': 'ECDSA',
  '1.3.101.112': 'Ed25519',
};
const curves: Readonly<Record<string, string>> = {
  '1.3.132.0.33': 'secp224r1',
  '1.2.840.10045.3.1.7': 'prime256v1',
  '1.3.132.0.34': 'secp384r1',
  '1.3.132.0.35': 'secp521r1',
};

type KeyType = 'RSA' | 'ECDSA' | 'Ed25519';

export class PublicKey {
  /** Undefined for an unsupported algorithm. */
  readonly type: KeyType | undefined;
  /** The RSA key size, or 0 for other key types. */
  readonly rsaBits: number = 0;
  readonly encoded: Buffer;
  readonly #hasUsableExponent: boolean = true;
  #key: KeyObject | undefined;

  /** Reads a `SubjectPublicKeyInfo`. Throws if Go would reject it. */
  constructor(reader: DerReader) {
    this.encoded = reader.peekEncoded();
    const info = reader.enter(tag.sequence, 'public key');
    const algorithm = info.enter();
    const { bytes, unusedBits } = info.bitString();
    this.type = keyTypes[algorithm.objectId()];
    if (this.type !== undefined && unusedBits !== 0) throw info.malformed();
    if (this.type === 'RSA') {
      if (algorithm.isEmpty || !isNull(algorithm)) throw new Error('x509: RSA key missing NULL parameters');
      const numbers = new DerReader(bytes, 'RSA public key').enter();
      const [modulus, exponent] = [numbers.integer(), numbers.int64()];
      if (modulus <= 0n || exponent <= 0) throw numbers.malformed();
      this.rsaBits = modulus.toString(2).length;
      this.#hasUsableExponent = exponent > 1 && exponent < 2 ** 31 && exponent % 2 === 1;
    } else if (this.type === 'ECDSA') {
      if (!algorithm.has(tag.objectId)) throw new Error('x509: invalid ECDSA parameters');
      checkPoint(bytes, curves[algorithm.objectId()]);
    } else if (this.type === 'Ed25519' && (!algorithm.isEmpty || bytes.length !== 32)) throw info.malformed();
  }

  /** Why this key cannot be used to verify signatures, or undefined if it can. */
  get error(): string | undefined {
    if (this.type === undefined) return 'unsupported key type: use RSA, ECDSA or Ed25519';
    if (this.type === 'RSA' && this.rsaBits < rsaBitsMin)
      return `${this.rsaBits}-bit RSA keys are insecure: at least ${rsaBitsMin} bits are required`;
    return this.#hasUsableExponent ? undefined : 'unsupported RSA public exponent';
  }

  /** Verifies a signature with this key. Returns the error, or undefined if the signature is valid. */
  checkSignature({ algorithm, signed, value }: Signature): string | undefined {
    if (algorithm === undefined) return 'x509: cannot verify signature: algorithm unimplemented';
    const { type, hash, saltLength } = algorithm;
    if (hash === 'MD5' || hash === 'SHA1')
      return `x509: cannot verify signature: insecure algorithm ${type === 'RSA' ? `${hash}-RSA` : `ECDSA-${hash}`}`;
    if (this.error !== undefined) return `x509: ${this.error}`;
    const failure = type === 'RSA' ? 'crypto/rsa: verification error' : `x509: ${type} verification failure`;
    if (type !== this.type) return failure;
    try {
      this.#key ??= createPublicKey({ key: this.encoded, format: 'der', type: 'spki' });
      const padding = saltLength === undefined ? {} : { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength };
      return verify(hash, signed, { key: this.#key, ...padding }, value) ? undefined : failure;
    } catch {
      return failure;
    }
  }
}

function checkPoint(point: Buffer, curve: string | undefined): void {
  if (curve === undefined) throw new Error('x509: unsupported elliptic curve');
  if (point[0] !== 4) throw new Error('x509: the ECDSA public key is compressed');
  try {
    ECDH.convertKey(point, curve);
  } catch (cause) {
    throw new Error('x509: the ECDSA public key is not on its curve', { cause });
  }
}

export interface Signature {
  /** Undefined if Go does not support the algorithm. */
  readonly algorithm: SignatureAlgorithm | undefined;
  readonly signed: Buffer;
  readonly value: Buffer;
}

interface SignatureAlgorithm {
  readonly type: KeyType;
  readonly hash: string | null;
  /** Only for RSA-PSS. */
  readonly saltLength?: number;
}

const algorithms: Readonly<Record<string, SignatureAlgorithm>> = {
  '1.2.840.113549.1.1.4': { type: 'RSA', hash: 'MD5' },
  '1.2.840.113549.1.1.5': { type: 'RSA', hash: 'SHA1' },
  '1.2.840.113549.1.1.11': { type: 'RSA', hash: 'SHA256' },
  '1.2.840.113549.1.1.12': { type: 'RSA', hash: 'SHA384' },
  '1.2.840.113549.1.1.13': { type: 'RSA', hash: 'SHA512' },
  '1.2.840.10045.4.1': { type: 'ECDSA', hash: 'SHA1' },
  '1.2.840.10045.4.3.2': { type: 'ECDSA', hash: 'SHA256' },
  '1.2.840.10045.4.3.3': { type: 'ECDSA', hash: 'SHA384' },
  '1.2.840.10045.4.3.4': { type: 'ECDSA', hash: 'SHA512' },
};
/** The RSA-PSS algorithms, by hash OID. The salt must be as long as the hash. */
const pssAlgorithms: Readonly<Record<string, SignatureAlgorithm>> = {
  '2.16.840.1.101.3.4.2.1': { type: 'RSA', hash: 'SHA256', saltLength: 32 },
  '2.16.840.1.101.3.4.2.2': { type: 'RSA', hash: 'SHA384', saltLength: 48 },
  '2.16.840.1.101.3.4.2.3': { type: 'RSA', hash: 'SHA512', saltLength: 64 },
};
const [ed25519, rsaPss, mgf1] = ['1.3.101.112', '1.2.840.113549.1.1.10', '1.2.840.113549.1.1.8'];

/** Reads the fields of an `AlgorithmIdentifier`. */
export function readSignatureAlgorithm(fields: DerReader): SignatureAlgorithm | undefined {
  const id = fields.objectId();
  if (id === ed25519) return fields.isEmpty ? { type: 'Ed25519', hash: null } : undefined;
  if (id !== rsaPss) return algorithms[id];
  try {
    return pssAlgorithm(fields.enter());
  } catch {
    // Omitted parameters imply SHA-1, which is not supported.
    return undefined;
  }
}

/** Parses RSA-PSS parameters. Source: RFC 4055, section 3.1. */
function pssAlgorithm(parameters: DerReader): SignatureAlgorithm | undefined {
  const hash = hashId(parameters.enter(constructedTag(0)));
  const mask = parameters.enter(constructedTag(1)).enter();
  const saltLength = parameters.enter(constructedTag(2)).int64();
  const trailer = parameters.isEmpty ? 1 : parameters.enter(constructedTag(3)).int64();
  const algorithm = pssAlgorithms[hash];
  const isSupported = mask.objectId() === mgf1 && hashId(mask) === hash && trailer === 1;
  return isSupported && saltLength === algorithm?.saltLength ? algorithm : undefined;
}

function hashId(reader: DerReader): string {
  const fields = reader.enter();
  const id = fields.objectId();
  return fields.isEmpty || isNull(fields) ? id : '';
}

const isNull = (reader: DerReader): boolean => reader.nextEncoded().toString('hex') === '0500';
