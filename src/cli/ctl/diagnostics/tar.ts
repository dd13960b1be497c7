/** Writes a tar archive of a few small files, in the ustar format. */

const blockBytes = 512;

/** Builds the archive. Paths must be ASCII and shorter than 100 characters. */
export function tarOf(files: ReadonlyMap<string, string>, timeMs: number): Buffer {
  const parts = [...files].flatMap(([path, text]) => {
    const content = Buffer.from(text);
    return [headerOf(path, content.length, timeMs), content, Buffer.alloc(-content.length & (blockBytes - 1))];
  });
  return Buffer.concat([...parts, Buffer.alloc(2 * blockBytes)]);
}

function headerOf(path: string, sizeBytes: number, timeMs: number): Buffer {
  const octal = (value: number, digits: number) => `${Math.floor(value).toString(8).padStart(digits, '0')}\0`;
  const header = Buffer.alloc(blockBytes);
  header.write(path);
  // Mode, uid, gid, size, mtime, checksum (spaces until it is computed) and type (0 for a regular file).
  header.write(
    `${octal(0o644, 7)}${octal(0, 7)}${octal(0, 7)}${octal(sizeBytes, 11)}${octal(timeMs / 1000, 11)}        0`,
    100,
  );
  header.write('ustar\x0000', 257);
  const checksum = header.reduce((sum, byte) => sum + byte, 0);
  header.write(octal(checksum, 6), 148);
  return header;
}
