/**
 * Maps each LeaseGrant response to the time its request was sent. The TTL cannot have started earlier, so time spent
 * connecting, logging in and finding a healthy member does not count against the lease.
 *
 * The key is the response, because that passes through all interceptors. A grant is never hedged, so its response belongs
 * to its last attempt.
 */
export const grantSentMs = new WeakMap<object, number>();
