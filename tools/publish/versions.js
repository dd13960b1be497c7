// @ts-check
/** Decides where aliases such as `latest` point. They never move back, because an older release may not open newer data. */

/** @param {string} version */
export const isPrerelease = (version) => version.includes('-');

/**
 * Whether `version` should get an alias that now points to `current`.
 *
 * @param {string} version
 * @param {string | undefined} current
 */
export function takesAlias(version, current) {
  if (isPrerelease(version)) return false;
  return current === undefined || isPrerelease(current) || version.localeCompare(current, 'en', { numeric: true }) >= 0;
}

/**
 * npm needs a tag for every version that it publishes.
 *
 * @param {string} version
 * @param {string | undefined} latest
 */
export function npmTagOf(version, latest) {
  if (takesAlias(version, latest)) return 'latest';
  return isPrerelease(version) ? 'next' : 'backport';
}
