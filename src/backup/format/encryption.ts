/**
 * Encrypts a file as a stream of chunks, each with AES-256-GCM.
 *
 *     "quorate-encrypted 1\n" | key id, 8 bytes | salt, 32 bytes | chunk, tag | chunk, tag | ...
 *
 * Each file has a key of its own, derived from the secret, the salt and the file's path. So files cannot be swapped.
 * The nonce is the number of the chunk and a flag for the last one, so chunks cannot be reordered or cut off. All
 * chunks but the last have 64 KiB. The last is shorter, and may be empty.
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';
import { BackupError, Damage } from '../errors.js';
import type { Pieces } from '../store/object-store.js';

const magic = Buffer.from('quorate-encrypted 1\n');
const idBytes = 8;
const saltBytes = 32;
const headBytes = magic.length + idBytes + saltBytes;
const chunkBytes = 64 << 10;
const tagBytes = 16;

export class EncryptionKey {
  /** A hex identifier that does not reveal the key. */
  readonly id: string;
  readonly #secret: Buffer;

  constructor(secretHex: string) {
    this.#secret = Buffer.from(secretHex, 'hex');
    this.id = this.#derive(Buffer.alloc(0), 'key id', idBytes).toString('hex');
  }

  async *encrypt(path: string, plain: Pieces): AsyncIterable<Uint8Array> {
    const salt = randomBytes(saltBytes);
    const key = this.#derive(salt, `file ${path}`, 32);
    yield Buffer.concat([magic, Buffer.from(this.id, 'hex'), salt]);
    let number = 0;
    for await (const chunk of chunksOf(plain, chunkBytes, chunkBytes)) {
      const cipher = createCipheriv('aes-256-gcm', key, nonceOf(number++, chunk.length < chunkBytes));
      yield Buffer.concat([cipher.update(chunk), cipher.final(), cipher.getAuthTag()]);
    }
  }

  /** Yields only authenticated bytes. The file is complete only if the iteration ends without an error. */
  async *decrypt(path: string, stored: Pieces): AsyncIterable<Uint8Array> {
    let key: Buffer | undefined;
    let number = 0;
    for await (const chunk of chunksOf(stored, headBytes, chunkBytes + tagBytes)) {
      if (key === undefined) key = this.#keyOf(path, chunk);
      else yield decryptChunk(path, key, number++, chunk);
    }
  }

  #keyOf(path: string, head: Buffer): Buffer {
    if (head.length < headBytes || !head.subarray(0, magic.length).equals(magic))
      throw new Damage(path, 'is damaged: it has no encryption header');
    const id = head.toString('hex', magic.length, magic.length + idBytes);
    if (id !== this.id) throw new Damage(path, `is encrypted with a different key: key ID ${id}, not ${this.id}`);
    return this.#derive(head.subarray(-saltBytes), `file ${path}`, 32);
  }

  #derive(salt: Buffer, purpose: string, bytes: number): Buffer {
    return Buffer.from(hkdfSync('sha256', this.#secret, salt, `quorate backup 1 ${purpose}`, bytes));
  }
}

/** Throws unless `key` is the one that a chain was written with. `keyId` is empty if the chain is not encrypted. */
export function requireKey(chain: string, keyId: string, key: EncryptionKey | undefined): void {
  if (keyId === (key?.id ?? '')) return;
  if (key === undefined) throw new BackupError(`chain ${chain} is encrypted: pass its key with --encryption-key-file`);
  // Otherwise anyone with write access to the location could substitute a forged plaintext backup.
  if (keyId === '') throw new BackupError(`chain ${chain} is not encrypted: if that is expected, omit the key`);
  throw new BackupError(
    `wrong key: chain ${chain} is encrypted with key ID ${keyId}, but the given key has ID ${key.id}`,
  );
}

function decryptChunk(path: string, key: Buffer, number: number, chunk: Buffer): Buffer {
  const nonce = nonceOf(number, chunk.length < chunkBytes + tagBytes);
  try {
    const decipher = createDecipheriv('aes-256-gcm', key, nonce, { authTagLength: tagBytes });
    decipher.setAuthTag(chunk.subarray(-tagBytes));
    const plain = decipher.update(chunk.subarray(0, -tagBytes));
    decipher.final();
    return plain;
  } catch {
    throw new Damage(path, 'is damaged or misplaced: authentication failed');
  }
}

function nonceOf(number: number, isLast: boolean): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeUIntBE(number, 5, 6);
  nonce[11] = isLast ? 1 : 0;
  return nonce;
}

/** Splits a stream into chunks: the first has `firstBytes`, the rest have `laterBytes`, and the last is shorter. */
async function* chunksOf(pieces: Pieces, firstBytes: number, laterBytes: number): AsyncIterable<Buffer> {
  let rest = Buffer.alloc(0);
  let nextBytes = firstBytes;
  for await (const piece of pieces) {
    rest = Buffer.concat([rest, piece]);
    for (; rest.length >= nextBytes; nextBytes = laterBytes) {
      yield rest.subarray(0, nextBytes);
      rest = rest.subarray(nextBytes);
    }
  }
  yield rest;
}
