/** A thread that runs bcrypt. */
import { parentPort } from 'node:worker_threads';
import { hashSync, verifySync } from '@node-rs/bcrypt';
import { type PasswordTask, resultOf } from './password-task.js';

parentPort?.on('message', async (task: PasswordTask) =>
  parentPort?.postMessage(await resultOf(task, { hash: hashSync, verify: verifySync })),
);
