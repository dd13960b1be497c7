// @ts-check
/** The release that suites upgrade from, and that benchmarks compare with. Older ones live on in `frozen-data.js`. */

export const lastRelease = { version: '0.8.0', commit: '0a690a24' };

/** Its server, as a `program` of the harness. */
export const releasedProgram = `quorate-${lastRelease.commit}`;
