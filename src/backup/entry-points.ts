/** The modules that are loaded by their path. The paths also hold for bundles, which lie in a folder next to this one. */

export const workerUrl = (): URL => new URL('../backup/worker.js', import.meta.url);
export const verifierUrl = (): URL => new URL('../backup/verifier.js', import.meta.url);
export const awsCredentialsUrl = (): URL => new URL('../backup/aws-credentials.cjs', import.meta.url);
