// @ts-check
/**
 * The names under which the packages are published. Only the uploaded copies and the site use them: the clone, the
 * built tarballs and the programs keep their own names.
 */

export const serverPackage = process.env.NPM_PACKAGE || 'quorate';
export const clientPackage = process.env.NPM_CLIENT_PACKAGE || `${serverPackage}-client`;

/** @type {(name: string) => string} */
export const publishedNameOf = (name) => (name === 'quorate' ? serverPackage : clientPackage);

/** The same words also name programs, folders and Kubernetes objects, so only these contexts count. */
const mentions = [
  /(?<=\b(?:from |import |import\(|require\()['"]|package ["`])quorate(?:-client)?(?=['"`])/,
  /(?<=['"`])quorate(?:-client)?(?=\/(?:client|recipes|testing|raft|package\.json)['"`]|` package)/,
  /(?<=node_modules\/)quorate(?:-client)?(?=\/)/,
  /(?<=^# |`)quorate-client(?=`|$)/,
];
const mention = new RegExp(mentions.map(({ source }) => source).join('|'), 'gm');

/**
 * Replaces the packages' names in code or in a page.
 *
 * @type {(text: string) => string}
 */
export const withPublishedNames = (text) => text.replace(mention, publishedNameOf);
