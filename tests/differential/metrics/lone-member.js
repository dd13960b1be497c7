// @ts-check
/** A member beside the cluster of `alerts.js`, with what that one lacks: certificates and backups. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Certificates } from '../../harness/certificates.js';
import { freePort, Member } from '../../harness/member.js';

const dayMs = 24 * 60 * 60 * 1000;

/** @param {string} work */
export async function startLoneMember(work) {
  const dir = join(work, 'lone');
  mkdirSync(dir);
  const certificates = new Certificates(dir);
  const flags = [`--backup-to=${join(dir, 'backups')}`];
  // The harness kills it when this process ends.
  const member = await Member.create({ after() {} }, { dir, certificates, flags });
  await member.start().ready();
  const restart = async () => {
    await member.stop();
    await member.start().ready();
  };
  return {
    metricsPort: member.metricsPort,
    stop: () => member.stop(),
    /** @param {number} days */
    expireIn(days) {
      certificates.issue(member.name, { hosts: ['127.0.0.1'], notAfter: new Date(Date.now() + days * dayMs) });
      return restart();
    },
    /** Nothing listens at the new store's address. */
    async loseStore() {
      Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test', AWS_REGION: 'test' });
      member.flags = ['--backup-to=s3://absent/backups', `--backup-s3-endpoint=http://127.0.0.1:${await freePort()}`];
      return restart();
    },
  };
}
