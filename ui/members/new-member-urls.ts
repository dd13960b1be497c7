/** Derives the URLs of a new member's start command from its peer URL. */

/** The same host, one port lower, as with 2379 and 2380. The scheme is that of `example`. Empty without a port. */
export function clientUrlBeside(peerUrl: string, example: string): string {
  const [, host, port] = /^https?:\/\/(.+):(\d+)$/.exec(peerUrl) ?? [];
  const scheme = example.startsWith('https:') ? 'https' : 'http';
  return host === undefined ? '' : `${scheme}://${host}:${Number(port) - 1}`;
}

/** A member listens only on an IP address or on localhost, so another name becomes all addresses. */
export const listenUrlOf = (url: string): string =>
  url.replace(/^(https?:\/\/)(?!localhost:|[\d.]+:|\[)[^:]+/, (_, scheme) => `${scheme}0.0.0.0`);
