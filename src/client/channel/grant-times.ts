/**
 * When the request for each granted lease was sent. Its TTL cannot have started before that, so the time that it took
 * to connect, to log in and to find a healthy member does not count against the lease.
 *
 * The key is the response, because that passes through all interceptors. A grant is never hedged, so its response belongs
 * to its last attempt.
 */
export const grantSentMs = new WeakMap<object, number>();
