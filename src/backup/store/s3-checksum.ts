/**
 * The checksums of an upload, which a bucket with Object Lock requires. Every store knows MD5. In FIPS mode, Node lacks it,
 * and SHA-256 takes its place.
 */
import { createHash } from 'node:crypto';

type Headers = Readonly<Record<string, string>>;

export interface Checksum {
  /** For the request that uploads an object or a part. */
  readonly headers: Headers;
  /** For a part's entry in the request that completes its upload. */
  readonly xml: string;
}

function hasMd5(): boolean {
  try {
    createHash('md5');
    return true;
  } catch {
    return false;
  }
}

const digest = (algorithm: string, body: Buffer): string => createHash(algorithm).update(body).digest('base64');

export function checksumOf(body: Buffer): Checksum {
  if (hasMd5()) return { headers: { 'Content-MD5': digest('md5', body) }, xml: '' };
  const sum = digest('sha256', body);
  return {
    headers: { 'x-amz-sdk-checksum-algorithm': 'SHA256', 'x-amz-checksum-sha256': sum },
    xml: `<ChecksumSHA256>${sum}</ChecksumSHA256>`,
  };
}

/** For the request that begins a multipart upload. S3 rejects parts with a checksum that was not announced. */
export const multipartHeaders = (): Headers => (hasMd5() ? {} : { 'x-amz-checksum-algorithm': 'SHA256' });
