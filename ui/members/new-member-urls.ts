/** The URLs in a new member's start command, which must not expose the data more than the other members do. */

const isLoopback = (url: string): boolean => /^\w+:\/\/(localhost|127(\.\d+){3}|\[::1\])(:\d+)?$/i.test(url);
const usesTls = (url: string): boolean => /^(https|unixs):/i.test(url);

/** Whether every one of `existing` has TLS that `url` lacks, or is on loopback while `url` is not. */
export const isMoreOpen = (url: string, existing: readonly string[]): boolean =>
  !existing.some((other) => (usesTls(url) || !usesTls(other)) && (isLoopback(url) || isRemote(other)));

const isRemote = (url: string): boolean => !isLoopback(url) && !url.startsWith('unix');

/** A member listens only on an IP address or on localhost. Only the user knows the address of another name. */
export const listenUrlOf = (url: string): string => url.replace(/^(https?:\/\/)(?!localhost:|[\d.]+:|\[)[^:]+/, '$1IP');
