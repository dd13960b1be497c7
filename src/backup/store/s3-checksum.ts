/**
 * The checksums of an upload, which a bucket with Object Lock requires. Uses MD5, which every store supports, or
 * SHA-256 in FIPS mode, where Node lacks MD5.
 */
import { createHash } from 'node:crypto';

type Headers = Readonly<Record<string, string>>;

export interface Checksum {
  /** The headers for PutObject or UploadPart. */
  readonly headers: Headers;
  /** The XML for this part's entry in CompleteMultipartUpload. */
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

/** Headers for CreateMultipartUpload. They declare the checksum algorithm, or S3 would reject the parts. */
export const multipartHeaders = (): Headers => (hasMd5() ? {} : { 'x-amz-checksum-algorithm': 'SHA256' });
