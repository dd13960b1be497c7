// @ts-check
/** Tests that share one machine, and a client that checks the data between them. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../../dist/client/index.js';

/** @import { TestContext } from 'node:test' */
/** @import { ConnectOptions, Etcd } from '../../../dist/client/index.js' */

let failed = '';

/**
 * A test that builds on the ones before it.
 *
 * @param {string} name
 * @param {(t: TestContext) => Promise<void>} body
 */
export function step(name, body) {
  void test(name, async (t) => {
    if (failed !== '') throw new Error(`not run, because "${failed}" failed`);
    failed = name;
    await body(t);
    failed = '';
  });
}

/**
 * @template T
 * @param {string} url
 * @param {(etcd: Etcd) => Promise<T>} use
 * @param {ConnectOptions} [options]
 */
export async function withClient(url, use, options) {
  const etcd = connect(url, {
    requestTimeoutMs: 180_000,
    keepaliveTimeoutMs: 120_000,
    dialTimeoutMs: 180_000,
    ...options,
  });
  try {
    return await use(etcd);
  } finally {
    await etcd.close();
  }
}

/**
 * Returns a check that finds the keys of all its earlier calls, with their revisions, and writes another.
 *
 * @param {string} url
 * @param {ConnectOptions} [options]
 */
export function dataCheck(url, options) {
  /** @type {number[]} */
  const revisions = [];
  const check = async (/** @type {Etcd} */ etcd) => {
    const { pairs } = await etcd.list({ prefix: '/step/' });
    deepEqual(
      pairs.map(({ modRevision }) => modRevision),
      revisions,
    );
    revisions.push((await etcd.put(`/step/${100 + revisions.length}`, '')).revision);
  };
  return () => withClient(url, check, options);
}
