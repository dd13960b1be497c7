/**
 * A lenient PEM parser. It accepts what editors, shells and secret stores produce: UTF-8 or UTF-16, any line endings,
 * indentation, quotes, text between blocks, and missing line breaks.
 */

export interface PemBlock {
  /** The block type, such as `CERTIFICATE` or `EC PRIVATE KEY`. */
  readonly label: string;
  readonly bytes: Buffer;
  readonly isEncrypted: boolean;
}

export interface PemFile {
  readonly blocks: readonly PemBlock[];
  /** False if a block is cut off or damaged, for example because the file is being written. */
  readonly isComplete: boolean;
}

/**
 * Matches the start of a block. Only whitespace, a quote or the previous block's end may precede it on its line, so
 * `# -----BEGIN` is ignored.
 */
const blockStart = /-----BEGIN (?<=(?:^|-----END [^-\n]+-----)(?:[^\S\n]|["'])*-----BEGIN )/m;
const block = /^([^-\n]+)-----(.*?)-----END \1-----/s;
const header = /^[^\S\n]*[\w-]+:.*$/gm;

export function readPem(file: Uint8Array): PemFile {
  const [, ...parts] = pemText(file)
    .replace(/\r\n?|(?:\\r)?\\n/g, '\n')
    .split(blockStart);
  const blocks = parts.flatMap((part) => parseBlock(part) ?? []);
  return { blocks, isComplete: blocks.length === parts.length };
}

function parseBlock(part: string): PemBlock | undefined {
  const [, label, body] = block.exec(part) ?? [];
  if (label === undefined || body === undefined) return undefined;
  const base64 = body.replace(header, '').replace(/\s/g, '');
  if (!/^[A-Za-z\d+/]+={0,2}$/.test(base64)) return undefined;
  const isEncrypted = label.startsWith('ENCRYPTED ') || /Proc-Type:\s*4,\s*ENCRYPTED/.test(body);
  return { label, bytes: Buffer.from(base64, 'base64'), isEncrypted };
}

function pemText(file: Uint8Array): string {
  // PEM is ASCII, so stripping byte order marks and zero bytes decodes both UTF-8 and UTF-16.
  return Buffer.from(file)
    .toString('latin1')
    .replaceAll('\0', '')
    .replace(/\xef\xbb\xbf|\xff\xfe|\xfe\xff/g, '')
    .replaceAll('\xc2\xa0', ' ');
}

export function writePem({ label, bytes }: Pick<PemBlock, 'label' | 'bytes'>): string {
  return `-----BEGIN ${label}-----\n${bytes.toString('base64').replace(/.{1,64}/g, '$&\n')}-----END ${label}-----\n`;
}
