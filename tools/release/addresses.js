// @ts-check
/**
 * Where a release comes from and where it is published. The sources name no owner: every address derives from the
 * variables of the workflow, and a build without them has none.
 */
const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository, OCI_REGISTRY: registry } = process.env;

export const repositoryUrl = server && repository ? `${server}/${repository}` : undefined;

/** The field of `package.json`. npm rejects provenance unless this names the repository of the workflow. */
export const npmRepository = repositoryUrl === undefined ? undefined : { type: 'git', url: `git+${repositoryUrl}.git` };

/** The image without a tag. OCI registries accept only lowercase names. */
export const imageName = registry && repository ? `${registry}/${repository}`.toLowerCase() : undefined;

/** The chart without a version. Helm requires the last part to be the chart's name. */
export const chartName = imageName?.replace(/[^/]+$/, 'charts/quorate');
