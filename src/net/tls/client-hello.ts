/**
 * Reads a TLS ClientHello for its length, and to recognize a browser.
 *
 * Browsers add meaningless values, so that servers stay tolerant of new
 * ones: Chromium and Safari a reserved cipher suite (RFC 8701), and Firefox a dummy Encrypted Client Hello. OpenSSL, Go
 * and Java send neither by default.
 *
 *     record head (5) | message head (4) | version (2) | random (32) | session | suites | compression | extensions
 */

export const tlsHandshake = 0x16;
const sessionAt = 43;
const encryptedClientHello = 0xfe0d;

const isReserved = (suite: number): boolean => (suite & 0x0f0f) === 0x0a0a;

/** Returns false while the record is incomplete. */
export function isBrowserHello(bytes: Buffer): boolean {
  const end = bytes[0] === tlsHandshake && bytes.length > 5 ? 5 + bytes.readUInt16BE(3) : Number.POSITIVE_INFINITY;
  if (bytes.length < end) return false;
  const uint16At = (at: number) => (at + 2 <= end ? bytes.readUInt16BE(at) : 0);
  const suitesAt = sessionAt + 1 + (bytes[sessionAt] ?? 0);
  if (isReserved(uint16At(suitesAt + 2))) return true;
  const compressionAt = suitesAt + 2 + uint16At(suitesAt);
  for (let at = compressionAt + 3 + (bytes[compressionAt] ?? 0); at < end; at += 4 + uint16At(at + 2))
    if (uint16At(at) === encryptedClientHello) return true;
  return false;
}

/** The size of the buffers that a connection is charged for. Go accepts 64 KiB. */
export const helloBytesMax = 16_384;
/** The header of a record, and that of the handshake message in it. */
const headBytes = 9;

/**
 * Returns how much a client has announced or sent before any response, or undefined if more bytes are needed to tell.
 * What is not TLS counts as nothing, because OpenSSL rejects it at once.
 */
export function helloLengthOf(first: Buffer): number | undefined {
  if (first[0] !== tlsHandshake) return 0;
  return first.length < headBytes ? undefined : Math.max(first.length, headBytes + first.readUIntBE(6, 3));
}
