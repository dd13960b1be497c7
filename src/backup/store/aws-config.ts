/**
 * Resolves a bucket's address as the AWS CLI does: from options, then the environment, then the shared config files.
 * The AWS SDK picks the configured endpoint, and supplies the default AWS host names.
 *
 * Invariant: AWS is the default only if no setting that could name another store was skipped.
 */
import { errorText } from '../../base/error-text.js';
import { quote } from '../../base/text/go-text.js';
import { BackupError } from '../errors.js';
import type { S3Options } from '../options.js';
import { type AwsFiles, readAwsFiles } from './aws-files.js';
import { awsSdk, type Section } from './aws-sdk.js';
import { validateEndpoint } from './location.js';

export interface Address {
  /** The URL that a key is appended to. It ends with a slash. */
  readonly url: URL;
  readonly signingRegion: string;
}

export interface AwsConfig {
  /** Undefined if none is configured. */
  readonly region: string | undefined;
  /** The CA bundle from `AWS_CA_BUNDLE` or the profile. */
  readonly caBundle: string | undefined;
  addressIn(region: string): Address;
}

export const defaultRegion = 'us-east-1';

export const isRegion = (text: string): boolean => /^[\w-]+$/.test(text);

export async function awsConfig(bucket: string, options: S3Options): Promise<AwsConfig> {
  const { env } = process;
  const files = await readAwsFiles(options.credentialsFile);
  const profile = files.sections[files.profileName] ?? {};
  // The SDK ignores AWS_DEFAULT_REGION, and would ask the instance metadata service for a missing region.
  const region = (options.region || env.AWS_REGION || env.AWS_DEFAULT_REGION || profile.region)?.trim() || undefined;
  if (region && !isRegion(region)) throw new BackupError(`${quote(region)} is not an S3 region`);
  const endpoint = options.endpoint || (await configuredEndpoint(files, profile));
  const endpointFor = endpoint
    ? customEndpointResolver(endpoint)
    : await awsEndpointResolver(region ?? defaultRegion, profile);
  const styleOption = options.addressingStyle === 'auto' ? undefined : options.addressingStyle;
  const style = styleOption ?? profile['s3.addressing_style'] ?? profile.addressing_style ?? 'auto';
  // AWS's wildcard certificate does not cover bucket names with dots.
  const prefersVirtual = style === 'auto' ? !endpoint && /^[a-z\d-]+$/.test(bucket) : style === 'virtual';
  return {
    region,
    caBundle: env.AWS_CA_BUNDLE || profile.ca_bundle,
    addressIn(bucketRegion) {
      const { url: service, signingRegion } = endpointFor(bucketRegion);
      const url = new URL(service);
      const host = `${bucket}.${url.hostname}`;
      // The setter ignores an invalid name, such as one that ends in an IP address, and lowercases a valid one.
      if (prefersVirtual) url.hostname = host;
      const isVirtual = url.hostname === host;
      if (!isVirtual) url.hostname = service.hostname;
      url.pathname = url.pathname.replace(/\/*$/, isVirtual ? '/' : `/${bucket}/`);
      return { url, signingRegion };
    },
  };
}

/** Returns the custom endpoint from the environment or the profile, or undefined if the bucket is on AWS. */
async function configuredEndpoint(files: AwsFiles, profile: Section): Promise<string | undefined> {
  const { env } = process;
  if ((env.AWS_IGNORE_CONFIGURED_ENDPOINT_URLS || profile.ignore_configured_endpoint_urls) === 'true') return undefined;
  const found = await awsSdk().endpoints().resolveEndpointConfig({ serviceId: 'S3' }).serviceConfiguredEndpoint();
  if (found !== undefined && found !== profile.endpoint_url) return found;
  // Several providers document this nested form, which comes from a plugin for AWS's CLI.
  const endpoint = profile['s3.endpoint_url'] ?? profile['s3api.endpoint_url'] ?? profile.endpoint_url;
  const problem = endpoint === undefined ? checkSkippedSettings(files, profile) : undefined;
  if (problem !== undefined) throw new BackupError(`cannot tell whether the bucket is at AWS: ${problem}`);
  return endpoint;
}

/** Explains why an endpoint setting may have been skipped. The SDK would then silently use AWS. */
function checkSkippedSettings(
  { profileName, sections, text, skipped }: AwsFiles,
  { services }: Section,
): string | undefined {
  if (skipped !== undefined) return skipped;
  if (profileName !== 'default' && !text.includes(`[profile.${profileName}]`))
    return `the profile [${profileName}] is missing`;
  if (services === undefined) return undefined;
  const section = sections[`services.${services}`];
  if (section === undefined) return `the section [services ${services}] is missing or empty`;
  return section.endpoint_url && `endpoint_url in [services ${services}] must be indented under "s3 ="`;
}

/** Uses a custom endpoint verbatim. The FIPS and dual-stack settings do not apply. */
function customEndpointResolver(endpoint: string): (region: string) => Address {
  const problem = validateEndpoint(endpoint);
  if (problem !== undefined) throw new BackupError(`the S3 endpoint is invalid: ${problem}`);
  return (signingRegion) => ({ url: new URL(endpoint), signingRegion });
}

async function awsEndpointResolver(configured: string, profile: Section): Promise<(region: string) => Address> {
  const throwNoEndpoint = (cause: unknown): never => {
    throw new BackupError(`AWS has no S3 endpoint for the region ${configured}: ${errorText(cause)}`);
  };
  const { config } = new (awsSdk().s3().S3Client)({ region: configured, defaultsMode: 'standard' });
  // Resolve a pseudo-region such as "fips-us-east-1" to the real region and the FIPS setting.
  const real = await config.region().catch(throwNoEndpoint);
  const UseFIPS = await config.useFipsEndpoint();
  const nested = profile['s3.use_dualstack_endpoint'];
  const UseDualStack = nested === undefined ? await config.useDualstackEndpoint() : nested === 'true';
  return (region) => {
    const Region = region === configured ? real : region;
    try {
      const { url, properties } = config.endpointProvider({ Region, UseFIPS, UseDualStack });
      return { url, signingRegion: properties.authSchemes?.[0]?.signingRegion ?? Region };
    } catch (cause) {
      return throwNoEndpoint(cause);
    }
  };
}
