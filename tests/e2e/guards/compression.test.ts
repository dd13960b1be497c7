// Proves: a member that requires client certificates compresses no value against another, and an open one does.
import { ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { Certificates } from '../../harness/certificates.js';
import { startMember } from '../../harness/member.js';
import { tempDir } from '../../harness/scope.js';

const [count, valueBytes] = [1000, 200];

for (const requiresCertificates of [true, false])
  test(`equal values ${requiresCertificates ? 'do not shrink with' : 'shrink without'} client certificates`, async (t) => {
    const member = await startMember(t, requiresCertificates ? { certificates: new Certificates(tempDir(t)) } : {});
    await using etcd = member.connect();
    const value = randomBytes(valueBytes);
    await Promise.all(Array.from({ length: count }, (_, i) => etcd.put(`key-${i}`, value)));
    await member.restart('SIGTERM');
    const bytes = await member.metric('quorate_db_compressed_size_bytes');
    ok(requiresCertificates ? bytes > count * valueBytes : bytes < (count * valueBytes) / 2, `${bytes} bytes`);
  });
