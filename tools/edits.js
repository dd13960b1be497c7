// @ts-check
/** Edits the copy of a file that goes into a package. */

/** @typedef {readonly [passage: string | RegExp, replacement: string]} Edit */

/**
 * Throws if a passage is missing, because the package would otherwise silently keep text that is wrong there.
 *
 * @param {string} path The source of the text, for the message.
 * @param {string} text
 * @param {readonly Edit[]} edits
 * @returns {string}
 */
export function edited(path, text, edits) {
  return edits.reduce((before, [passage, replacement]) => {
    const isThere = typeof passage === 'string' ? before.includes(passage) : before.search(passage) >= 0;
    if (!isThere) throw new Error(`${path} no longer contains ${passage}, which is edited for the packages`);
    return before.replace(passage, replacement);
  }, text);
}
