/**
 * Returns a text of Go's protobuf library with plain spaces.
 *
 * The library writes "proto: " with a no-break space in about every second build, depending on a hash of the program, so
 * that nobody relies on its texts. Every suite that compares them must remove the difference.
 */
export const withPlainSpaces = (text) => text.replaceAll('\u00a0', ' ');
