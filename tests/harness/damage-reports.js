// @ts-check

/**
 * Whether a member's log says that it has found damage or has begun a repair.
 *
 * @param {string} log
 */
export const reportsDamage = (log) =>
  /"msg":"((repairing|halting|the history of) this member|scrub found a damaged file|the data of members differs)/.test(
    log,
  );
