/** The URLs in a new member's start command. */

/** Whether a member accepts `url` in its flags, which requires a port and no path, or a unix socket. */
export const isMemberUrl = (url: string): boolean => /^(https?:\/\/[^/?#]+:\d+|unixs?:\/\/.+)$/.test(url);

const isLoopback = (url: string): boolean => /^\w+:\/\/(localhost|127(\.\d+){3}|\[::1\])(:\d+)?$/i.test(url);
const usesTls = (url: string): boolean => /^(https|unixs):/i.test(url);

/** Whether every one of `existing` has TLS that `url` lacks, or is local while `url` is not. */
export const isMoreOpen = (url: string, existing: readonly string[]): boolean =>
  !existing.some((other) => (usesTls(url) || !usesTls(other)) && (!isRemote(url) || isRemote(other)));

const isRemote = (url: string): boolean => !isLoopback(url) && !url.startsWith('unix');

/** A member listens only on an IP address or on localhost. Only the user knows the address of another name. */
export const listenUrlOf = (url: string): string => url.replace(/^(https?:\/\/)(?!localhost:|[\d.]+:|\[)[^:]+/, '$1IP');

/** Returns port 2379 on the peer's host, with TLS if any member has it. Returns '' if that would be more open than theirs. */
export function defaultClientUrlOf(peerUrl: string, clientUrls: readonly string[]): string {
  const [, host] = /^https?:\/\/([^/?#]+):\d+$/.exec(peerUrl) ?? [];
  const url = `${clientUrls.some(usesTls) ? 'https' : 'http'}://${host}:2379`;
  return host === undefined || !isRemote(url) || isMoreOpen(url, clientUrls) ? '' : url;
}
