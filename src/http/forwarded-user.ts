/**
 * Lets a member ask another on behalf of a user who has logged in by certificate, and so has no token to pass on.
 *
 * The request names the user in a header. Routes never read that header: they read `HttpHead.forwardedUser`, which is
 * set here, once the sender has proved that it is a member.
 */
import { CheckedRequest, type RequestCheck } from './checked-request.js';
import type { Serve } from './exchange.js';
import { errorResponse, type HttpHead } from './message.js';

export const forwardedUserHeader = 'x-quorate-user';

/** The name is escaped, because a common name may contain any character. */
export const forwardedUserHeaders = (name: string): Record<string, string> => ({
  [forwardedUserHeader]: new URLSearchParams({ name }).toString(),
});

type VerifySender = (headers: HttpHead['headers'], done: (isMember: boolean) => void) => void;

const notMember = errorResponse(403, 'only members may name a user, and the sender did not prove that it is one');

export function withForwardedUser(verifySender: VerifySender, serve: Serve): Serve {
  return (exchange) => {
    const { head } = exchange;
    const forwarded = head.headers[forwardedUserHeader];
    if (forwarded === undefined) return serve(exchange);
    const check: RequestCheck = (_, done) =>
      verifySender(head.headers, (isMember) => {
        if (isMember) exchange.head = { ...head, forwardedUser: new URLSearchParams(forwarded).get('name') ?? '' };
        done(isMember ? undefined : notMember);
      });
    return new CheckedRequest(exchange, check, serve);
  };
}
