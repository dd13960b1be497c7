// Proves: `migrate check` and `doctor` name the release of etcd that agrees with Quorate, and only where it is needed.
import { deepEqual, match } from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { olderEtcdFindings as ofDoctor, requiredUpgradeFor } from '../../diagnosis/older-etcd.js';
import { InternalRaftRequestSchema } from '../../gen/etcdserverpb/raft_internal_pb.js';
import { entryType } from '../../wire/raftpb/types.js';
import { olderEtcdFindings, unappliedFindings } from './incompatibilities.js';

const running = (...versions: string[]) => versions.map((version, i) => ({ name: `m${i + 1}`, version }));

test('each minor version has its own first release', () => {
  const versions = ['3.4.37', '3.5.9', '3.5.29', '3.5.30', '3.6.10', '3.6.11', '3.7.0', ''];
  deepEqual(
    versions.map((version) => requiredUpgradeFor('txnPermissions', version) ?? 'fine'),
    ['3.5.30', '3.5.30', '3.5.30', 'fine', '3.6.11', 'fine', 'fine', 'fine'],
  );
});

test('only a rolling move with authentication is blocked', () => {
  const levels = (hasAuth: boolean | undefined, ...versions: string[]) =>
    olderEtcdFindings(running(...versions), hasAuth).map(({ level }) => level);
  deepEqual(levels(true, '3.7.5', '3.6.4'), ['obstacle', 'note']);
  deepEqual(levels(undefined, '3.7.5', '3.6.4'), ['unchecked', 'note']);
  deepEqual(levels(false, '3.7.5', '3.6.4'), ['note']);
  deepEqual(levels(true, '3.6.4'), ['note']);
  deepEqual(levels(true, '3.7.5', '3.6.14'), []);
  match(olderEtcdFindings(running('3.7.5', '3.6.4'), true)[0]?.remedy.join() ?? '', /3\.6\.11.*stop all members/);
});

test('doctor says so only with authentication', () => {
  const known = { id: '1', isLearner: false, isStarted: true, endpoint: '', peerUrls: [], responds: true };
  const members = running('3.5.16', '3.7.5').map((each) => ({ ...known, ...each }));
  const found = (hasAuth: boolean) => ofDoctor({ now: 0, alarms: [], members, hasAuth });
  deepEqual(found(true), [{ kind: 'olderEtcd', level: 'risky', values: { name: 'm1', version: '3.5.30' } }]);
  deepEqual(found(false), []);
});

test('an unapplied password is in the way if Quorate would read it differently', () => {
  const changes = [
    { hashedPassword: 'aGFzaA==' },
    { hashedPassword: 'aGFz\naA==' },
    { hashedPassword: 'not base64' },
    { password: 'plain' },
    {},
  ];
  const entries = changes.map((authUserChangePassword, i) => {
    const data = toBinary(InternalRaftRequestSchema, create(InternalRaftRequestSchema, { authUserChangePassword }));
    return { type: entryType.normal, term: 1, index: i + 1, data };
  });
  deepEqual(
    unappliedFindings(entries).map(({ text }) => text.slice(0, 7)),
    ['Entry 2', 'Entry 4'],
  );
});
