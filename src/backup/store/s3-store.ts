/** Stores backups in S3 or an S3-compatible service. */
import { BackupError, Missing, Unreadable } from '../errors.js';
import { defaultPartBytes, type S3Options } from '../options.js';
import { type ListedObject, type ObjectStore, type Pieces, wholeOf } from './object-store.js';
import { checksumOf, multipartHeaders } from './s3-checksum.js';
import { type S3Client, S3Error } from './s3-client.js';
import { elementsOf, elementText, escapeXml } from './xml.js';

/** S3 allows up to 10,000 parts. All but the last must be at least 5 MiB, and some stores require equal sizes. */
const partsMax = 9000;

export const partBytesFor = (sizeBytes: number, partBytesMin = defaultPartBytes): number =>
  Math.max(partBytesMin, Math.ceil(sizeBytes / partsMax));

export class S3Store implements ObjectStore {
  readonly name: string;
  readonly #client: S3Client;
  readonly #prefix: string;
  readonly #partBytes: number;
  /** Server-side encryption headers, sent only when creating an object. S3 rejects them on parts and reads. */
  readonly #encryptionHeaders: Readonly<Record<string, string>>;

  constructor(
    client: S3Client,
    { bucket, prefix }: { readonly bucket: string; readonly prefix: string },
    { sse, sseKmsKeyId, partBytes }: S3Options = {},
  ) {
    this.name = `s3://${bucket}/${prefix}`.replace(/\/$/, '');
    this.#client = client;
    this.#prefix = prefix;
    this.#partBytes = partBytes ?? defaultPartBytes;
    this.#encryptionHeaders = {
      ...((sse || sseKmsKeyId) && { 'x-amz-server-side-encryption': sse || 'aws:kms' }),
      ...(sseKmsKeyId && { 'x-amz-server-side-encryption-aws-kms-key-id': sseKmsKeyId }),
    };
  }

  prepare(): void {}

  list(folder: string): AsyncIterable<ListedObject> {
    return this.#list(folder, '', { delimiter: '/' });
  }

  walk(folder: string, after: string): AsyncIterable<ListedObject> {
    return this.#list(folder, after, {});
  }

  async *#list(folder: string, after: string, grouping: { readonly delimiter?: string }): AsyncIterable<ListedObject> {
    const prefix = this.#prefix + folder;
    let from: Readonly<Record<string, string>> = after === '' ? {} : { 'start-after': prefix + after };
    for (;;) {
      const query = { 'list-type': '2', prefix, ...grouping, ...from };
      const { xml } = await this.#client.call({ method: 'GET', key: '', query, expects: 'ListBucketResult' });
      for (const object of elementsOf(xml, 'Contents')) {
        const name = elementText(object, 'Key').slice(prefix.length);
        // Some tools create an empty object for each folder.
        if (name > after && !name.endsWith('/'))
          yield { name, isFolder: false, sizeBytes: Number(elementText(object, 'Size')) };
      }
      for (const common of elementsOf(xml, 'CommonPrefixes'))
        yield { name: elementText(common, 'Prefix').slice(prefix.length, -1), isFolder: true, sizeBytes: 0 };
      // A page may be short, or even empty, without being the last.
      if (elementText(xml, 'IsTruncated') !== 'true') return;
      const token = elementText(xml, 'NextContinuationToken');
      if (token === '' || token === from['continuation-token'])
        throw new BackupError(`${this.name} cannot paginate its listing: the store must support ListObjectsV2`);
      from = { 'continuation-token': token };
    }
  }

  async *get(path: string): AsyncIterable<Uint8Array> {
    let received = 0;
    for (let failedAt = -1; ; failedAt = received) {
      try {
        for await (const piece of this.#client.download(this.#prefix + path, received)) {
          received += piece.length;
          yield piece;
        }
        return;
      } catch (cause) {
        if (isNoSuchKey(cause)) throw new Missing(path);
        if (!(cause instanceof S3Error) || !objectRefusal.test(cause.s3Code)) throw cause;
        // Under a policy that limits listings to a prefix, a missing key is also denied.
        if (!(await this.#exists(path))) throw new Missing(path);
        // Blame the object for a server error only if it fails at the same byte before and after a successful listing.
        if (!cause.isTransient || failedAt === received) throw new Unreadable(path, cause.message);
      }
    }
  }

  async #exists(path: string): Promise<boolean> {
    const prefix = this.#prefix + path;
    const query = { 'list-type': '2', prefix, delimiter: '/' };
    const { xml } = await this.#client.call({ method: 'GET', key: '', query, expects: 'ListBucketResult' });
    return elementsOf(xml, 'Contents').some((object) => elementText(object, 'Key') === prefix);
  }

  async put(path: string, pieces: Pieces, sizeBytes: number): Promise<void> {
    const key = this.#prefix + path;
    if (sizeBytes > this.#partBytes)
      return this.#putInParts(key, partsOf(pieces, partBytesFor(sizeBytes, this.#partBytes)));
    const body = await wholeOf(pieces);
    const headers = { ...this.#encryptionHeaders, ...checksumOf(body).headers };
    await this.#client.call({ method: 'PUT', key, headers, body });
  }

  async remove(path: string): Promise<void> {
    await this.#client.call({ method: 'DELETE', key: this.#prefix + path }).catch((cause: unknown) => {
      if (!isNoSuchKey(cause)) throw cause;
    });
  }

  async makeFolder(): Promise<void> {}

  async removeFolder(): Promise<void> {}

  /** The parts of an interrupted upload cost money until it is aborted. Each call handles one page of uploads. */
  async removeUnfinished(folder: string, beforeMs: number): Promise<void> {
    const prefix = this.#prefix + folder;
    try {
      const { xml } = await this.#client.call({ method: 'GET', key: '', query: { uploads: '', prefix } });
      for (const upload of elementsOf(xml, 'Upload')) {
        const key = elementText(upload, 'Key');
        if (key.startsWith(prefix) && Date.parse(elementText(upload, 'Initiated')) < beforeMs)
          await this.#abort(key, elementText(upload, 'UploadId'));
      }
    } catch (cause) {
      // This cleanup needs an optional permission.
      if (!(cause instanceof S3Error && ['AccessDenied', 'NotImplemented'].includes(cause.s3Code))) throw cause;
    }
  }

  close(): void {
    this.#client.close();
  }

  async #putInParts(key: string, parts: AsyncIterable<Buffer>): Promise<void> {
    const client = this.#client;
    const begun = await client.call({
      method: 'POST',
      key,
      query: { uploads: '' },
      headers: { ...this.#encryptionHeaders, ...multipartHeaders() },
      expects: 'UploadId',
    });
    const uploadId = elementText(begun.xml, 'UploadId');
    try {
      const listed: string[] = [];
      for await (const body of parts) {
        const partNumber = String(listed.length + 1);
        const { headers, xml } = checksumOf(body);
        const stored = await client.call({ method: 'PUT', key, query: { partNumber, uploadId }, headers, body });
        const etag = escapeXml(stored.headers.etag ?? '');
        listed.push(`<Part><PartNumber>${partNumber}</PartNumber><ETag>${etag}</ETag>${xml}</Part>`);
      }
      const body = Buffer.from(`<CompleteMultipartUpload>${listed.join('')}</CompleteMultipartUpload>`);
      // A checksum header here would stand for the whole object. The signature covers the body.
      await client.call({ method: 'POST', key, query: { uploadId }, body, expects: 'CompleteMultipartUploadResult' });
    } catch (cause) {
      // If this fails too, `removeUnfinished` does it later.
      await this.#abort(key, uploadId).catch(() => {});
      throw cause;
    }
  }

  async #abort(key: string, uploadId: string): Promise<void> {
    await this.#client.call({ method: 'DELETE', key, query: { uploadId } });
  }
}

/** Errors specific to one object: it is denied, archived, lost by the store, or encrypted with a disabled KMS key. */
const objectRefusal = /^(AccessDenied|InvalidObjectState|InternalError|IncompleteBody|SlowDownRead|403|500|KMS\..*)$/;

const isNoSuchKey = (cause: unknown): boolean => cause instanceof S3Error && cause.s3Code === 'NoSuchKey';

/** Each part is valid until the next one is requested. */
async function* partsOf(pieces: Pieces, partBytes: number): AsyncIterable<Buffer> {
  const part = Buffer.allocUnsafe(partBytes);
  let filled = 0;
  for await (const piece of pieces) {
    for (let at = 0; at < piece.length; ) {
      const taken = piece.subarray(at, at + partBytes - filled);
      part.set(taken, filled);
      filled += taken.length;
      at += taken.length;
      if (filled < partBytes) continue;
      yield part;
      filled = 0;
    }
  }
  if (filled > 0) yield part.subarray(0, filled);
}
