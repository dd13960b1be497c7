// @ts-check

/**
 * Throws unless this process is root. A test that skipped instead would look like a success.
 *
 * @param {string} purpose Completes "this test needs root ...".
 */
export function requireRoot(purpose) {
  if (process.getuid?.() !== 0) throw new Error(`this test needs root ${purpose}`);
}
