/** Reads and validates certificate and key files, using Go's error messages where they exist. */
import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto';
import { errorText } from '../../base/error-text.js';
import { type Certificate, parseCertificate } from './x509/parse.js';
import { type PemBlock, readPem, writePem } from './x509/pem.js';

export interface NamedFile {
  /** The file's name in error messages. */
  readonly name: string;
  readonly content: Uint8Array;
}

/** Returns a certificate with its intermediates and its key, as normalized PEM. Throws if they cannot be used. */
export function readKeyPair(cert: NamedFile, key: NamedFile): { readonly cert: string; readonly key: string } {
  const [first, ...others] = certificateBlocks(cert);
  const privateKey = readPrivateKey(key);
  const leaf = certificateIn(first, cert);
  if (leaf.key.error !== undefined) throw new Error(`tls: the key of ${cert.name} cannot be used: ${leaf.key.error}`);
  const publicKey = createPublicKey({ key: leaf.key.encoded, format: 'der', type: 'spki' });
  if (publicKey.asymmetricKeyType !== privateKey.asymmetricKeyType)
    throw new Error('tls: private key type does not match public key type');
  if (!publicKey.equals(createPublicKey(privateKey))) throw new Error('tls: private key does not match public key');
  return {
    cert: [first, ...others].map(writePem).join(''),
    key: privateKey.export({ format: 'pem', type: 'pkcs8' }).toString(),
  };
}

/** Returns the common name of the first certificate in a file. Empty if it has none. */
export const commonNameIn = (file: NamedFile): string =>
  certificateIn(certificateBlocks(file)[0], file).subject.commonName;

function certificateBlocks({ name, content }: NamedFile): readonly [PemBlock, ...PemBlock[]] {
  const { blocks, isComplete } = readPem(content);
  if (blocks.length === 0)
    throw new Error(`tls: failed to find any PEM data in certificate input${binaryFormatHint(content)}`);
  const [first, ...others] = blocks.filter(({ label }) => label === 'CERTIFICATE');
  if (first === undefined) {
    if (blocks.some(isKey))
      throw new Error(
        'tls: failed to find certificate PEM data in certificate input, but did find a private key; PEM inputs may have been switched',
      );
    throw new Error(
      `tls: failed to find "CERTIFICATE" PEM block in certificate input ${skippedBlocksText(blocks, name)}`,
    );
  }
  if (!isComplete) throw new Error(`tls: a PEM block in ${name} is incomplete or damaged`);
  return [first, ...others];
}

/** Lists a file's unexpected PEM blocks, such as a signing request or a public key. */
const skippedBlocksText = (blocks: readonly PemBlock[], name: string): string =>
  `after skipping PEM blocks of the following types: [${blocks.map(({ label }) => label).join(' ')}] (in ${name})`;

function readPrivateKey({ name, content }: NamedFile): KeyObject {
  const { blocks } = readPem(content);
  if (blocks.length === 0) throw new Error(`tls: failed to find any PEM data in key input${binaryFormatHint(content)}`);
  const block = blocks.find(isKey);
  if (block === undefined) {
    if (blocks.some(({ label }) => label === 'CERTIFICATE'))
      throw new Error('tls: found a certificate rather than a key in the PEM for the private key');
    throw new Error(
      `tls: failed to find PEM block with type ending in "PRIVATE KEY" in key input ${skippedBlocksText(blocks, name)}`,
    );
  }
  if (block.isEncrypted) throw new Error(`tls: failed to parse private key: ${name} ${encryptedKeyText}`);
  // As in Go, try every key format regardless of the PEM label.
  for (const type of ['pkcs8', 'pkcs1', 'sec1'] as const) {
    try {
      return createPrivateKey({ key: block.bytes, format: 'der', type });
    } catch {}
  }
  throw new Error(`tls: failed to parse private key: ${name} is not in PKCS #1, PKCS #8 or SEC 1`);
}

export const encryptedKeyText = 'is encrypted with a passphrase; decrypt it with "openssl pkey -in FILE -out NEW_FILE"';

/** Reads a CA bundle. Throws unless it holds only complete certificates, so that a half-written file is never used. */
export function readCas(file: NamedFile): readonly Certificate[] {
  const { blocks, isComplete } = readPem(file.content);
  if (blocks.length === 0 || !isComplete || !blocks.every(({ label }) => label.endsWith('CERTIFICATE')))
    throw new Error(
      `${file.name} contains no certificate, or something other than certificates${binaryFormatHint(file.content)}`,
    );
  return blocks.map((block) => certificateIn(block, file));
}

function certificateIn({ bytes }: PemBlock, { name }: NamedFile): Certificate {
  try {
    return parseCertificate(bytes);
  } catch (cause) {
    throw new Error(`${errorText(cause)} (in ${name})`, { cause });
  }
}

const isKey = ({ label }: PemBlock): boolean => label.endsWith('PRIVATE KEY');

/** Returns a hint if the file looks like DER or PKCS #12. Both begin with an ASN.1 SEQUENCE. */
const binaryFormatHint = ([first, second = 0]: Uint8Array): string =>
  first === 0x30 && second >= 0x80 ? ': the file seems to be in DER or PKCS #12; convert it to PEM' : '';
