// @ts-check
/** A member beside the cluster of `alerts.js`, with what that one lacks: certificates and backups. */
import { join } from 'node:path';
import { Certificates } from '../../harness/certificates.js';
import { freePort, startMember } from '../../harness/member.js';
import { processScope, tempDir } from '../../harness/scope.js';

const dayMs = 24 * 60 * 60 * 1000;

export async function startLoneMember() {
  const dir = tempDir(processScope);
  const certificates = new Certificates(dir);
  const flags = [`--backup-to=${join(dir, 'backups')}`];
  const member = await startMember(processScope, { dir, certificates, flags });
  return {
    metricsPort: member.metricsPort,
    /** @param {number} days */
    expireIn(days) {
      certificates.issue(member.name, { hosts: ['127.0.0.1'], notAfter: new Date(Date.now() + days * dayMs) });
      return member.restart();
    },
    /** Nothing listens at the new store's address. */
    async loseStore() {
      Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test', AWS_REGION: 'test' });
      member.flags = ['--backup-to=s3://absent/backups', `--backup-s3-endpoint=http://127.0.0.1:${await freePort()}`];
      return member.restart();
    },
  };
}
