/** Connects to the cluster given by the global flags. */
import { errorText } from '../../base/error-text.js';
import { Channel } from '../../client/channel/channel.js';
import { type ChannelOptions, channelDefaults } from '../../client/channel/options.js';
import type { Output } from '../command-tree.js';
import { badArguments, EmptyPassword, exitCode, Failure } from './failure.js';
import { checkedPassword, readPasswordFile } from './passwords.js';
import { promptPassword } from './prompt-password.js';
import type { Session } from './session.js';

// Re-exported here so that the dashboard's console, which replaces this module, can stub out contexts.
export { contextSettings } from './context/selection.js';

export type Identity = Pick<ChannelOptions, 'user' | 'password' | 'authToken'>;

/** Opens a channel. `identity` and `endpoints` override the flags. */
export async function openChannel(
  session: Session,
  identity?: Identity,
  endpoints?: readonly string[],
  features: Pick<ChannelOptions, 'detectsHistoryReset'> = {},
): Promise<Channel> {
  const options: ChannelOptions = {
    ...features,
    endpoints: endpoints ?? (await endpointsOf(session)),
    order: 'given',
    ...securityOf(session),
    ...(identity ?? (await session.identity())),
    dialTimeoutMs: session.connectTimeoutMs,
    // This timeout applies to the login.
    requestTimeoutMs: Math.max(channelDefaults.requestTimeoutMs, session.durationMs('command-timeout')),
    keepaliveTimeMs: session.durationMs('keepalive-time'),
    keepaliveTimeoutMs: session.durationMs('keepalive-timeout'),
  };
  try {
    return new Channel(options);
  } catch (cause) {
    throw badArguments(errorText(cause));
  }
}

/** Whether to use SRV discovery. It wins, as in etcdctl, but `--endpoints` beats an environment variable. */
export function usesDiscovery(session: Session): boolean {
  const { given } = session.line;
  return session.text('discovery-srv') !== '' && (given.has('discovery-srv') || !given.has('endpoints'));
}

export async function endpointsOf(session: Session): Promise<readonly string[]> {
  const domain = session.text('discovery-srv');
  const endpoints = session.text('endpoints').split(',');
  if (!usesDiscovery(session)) return endpoints.map((endpoint) => endpoint.trim().replace(/^"(.*)"$/, '$1'));
  const { srvEndpoints } = await import('../../client/srv-endpoints.js');
  const found = await srvEndpoints(domain, session.text('discovery-srv-name')).catch((cause: unknown) => {
    throw new Failure(errorText(cause), exitCode.error);
  });
  const urls = found.map(({ url }) => url);
  if (session.isOn('insecure-discovery')) return urls;
  for (const url of urls.filter(isPlaintext)) session.output.err(`ignoring discovered insecure endpoint "${url}"\n`);
  return urls.filter((url) => !isPlaintext(url));
}

const isPlaintext = (url: string) => url.startsWith('http://');

/** Returns the TLS settings. Any certificate flag enables TLS for endpoints without a scheme. */
export function securityOf(session: Session): Pick<ChannelOptions, 'tls' | 'serverName'> {
  const pathFlag = (name: string) => {
    const path = session.text(name);
    if (path === '' && session.isGiven(name)) throw badArguments(`empty string is passed to --${name} option`);
    return path === '' ? undefined : path;
  };
  const [cert, key, ca] = [pathFlag('cert'), pathFlag('key'), pathFlag('cacert')];
  const isSelfSigned = session.isOn('insecure-skip-tls-verify');
  const skipsVerify = isSelfSigned && (usesDiscovery(session) || /(https|unixs):/.test(session.text('endpoints')));
  const isPlaintext =
    session.isOn('insecure-transport') && !skipsVerify && [cert, key, ca].every((path) => path === undefined);
  const domain = session.isOn('insecure-discovery') ? '' : session.text('discovery-srv');
  return {
    ...(!isPlaintext && { tls: { cert, key, ca, isSelfSigned } }),
    ...(domain !== '' && { serverName: domain }),
  };
}

export async function identityOf(session: Session): Promise<Identity> {
  const [user, authToken] = [session.text('user'), session.text('auth-jwt-token')];
  // Variables and contexts hold defaults, so only a flag that would have no effect is an error.
  const isPassed = (flag: string) => session.line.given.has(flag) && session.text(flag) !== '';
  if (isPassed('auth-jwt-token') && isPassed('user')) throw badArguments('pass either --auth-jwt-token or --user');
  for (const flag of ['password', 'password-file'])
    if (isPassed(flag) && user === '') throw badArguments(`--${flag} needs --user`);
  if (isPassed('password') && isPassed('password-file'))
    throw badArguments('pass either --password or --password-file');
  if (authToken !== '') return { authToken };
  if (user === '') {
    // An unset shell variable must not turn the command into one of the certificate's user. With a context, an
    // empty flag is the way to drop the context's user.
    const emptied = ['user', 'auth-jwt-token'].find((flag) => session.line.given.has(flag));
    if (emptied !== undefined && session.text('cert') !== '' && session.text('context') === '')
      throw badArguments(`--${emptied} is empty: to act as the certificate's user, leave it out`);
    return {};
  }
  const passwordFile = session.text('password-file');
  if (passwordFile !== '') return { user, password: readPasswordFile(session, passwordFile) };
  return userAndPassword(session, user, session.text('password'), 'Password: ');
}

/** Parses `name:password`, and prompts for the password if it is missing. Throws if either part is empty. */
export async function userAndPassword(session: Session, word: string, given: string, prompt: string) {
  const colon = given === '' ? word.indexOf(':') : -1;
  const user = colon < 0 ? word : word.slice(0, colon);
  if (user === '') throw badArguments('the user name is empty');
  const password =
    given === '' && colon < 0
      ? await promptPassword(promptOutputOf(session), prompt)
      : checkedPassword(session, given || word.slice(colon + 1));
  if (password === '') throw new EmptyPassword(user);
  return { user, password };
}

/**
 * etcdctl prompts on standard output, and scripts that pipe a password in skip that line. So its commands keep the
 * prompt there, unless it would ruin a stream. All other commands prompt on standard error.
 */
function promptOutputOf({ output, line }: Session): Output {
  const keepsOutputClean = line.path.some(({ isExtension, streamsData }) => isExtension || streamsData);
  return keepsOutputClean ? { ...output, out: (text) => output.err(String(text)) } : output;
}
