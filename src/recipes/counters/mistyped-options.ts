/** What counters and rate limiters take and reject, under the rule in `base/call-options.ts`. */
import { checkerFor, filters, leaseOptions, notForWrites } from '../../base/call-options.js';

export const checkCounterOptions = checkerFor('counter', [], { 'pass it to add': leaseOptions });

const notForAdditions = {
  'use a transaction for conditional writes': ['revision', 'limit', ...filters],
  'subtract the amount from the result': ['previous'],
  ...notForWrites,
} as const;

export const checkCounterAddOptions = checkerFor('add', leaseOptions, notForAdditions);

export const checkCounterAddingOptions = checkerFor('adding', leaseOptions, {
  ...notForAdditions,
  'pass it to commit': ['token'],
});

const expiresItself = { 'its key expires when it is idle': leaseOptions };

export const checkRateLimiterOptions = checkerFor('rateLimiter', ['limit', 'intervalMs'], expiresItself);

export const checkAcquireOptions = checkerFor('acquire', [], {
  'pass it to rateLimiter': ['limit', 'intervalMs'],
  ...expiresItself,
});
