/**
 * The checksums of an upload, which a bucket with Object Lock requires. Uses MD5, which every store supports, or
 * SHA-256 in FIPS mode, where Node lacks MD5.
 */
import { createHash } from 'node:crypto';

function hasMd5(): boolean {
  try {
    createHash('md5');
    return true;
  } catch {
    return false;
  }
}

const digest = (algorithm: string, body: Buffer): string => createHash(algorithm).update(body).digest('base64');

/** The parameters for PutObject or UploadPart. */
export const checksumOf = (body: Buffer): { readonly ContentMD5?: string; readonly ChecksumSHA256?: string } =>
  hasMd5() ? { ContentMD5: digest('md5', body) } : { ChecksumSHA256: digest('sha256', body) };

/** The parameter that declares the algorithm. CreateMultipartUpload needs it too, or S3 would reject the parts. */
export const checksumAlgorithm = () => (hasMd5() ? {} : { ChecksumAlgorithm: 'SHA256' });
