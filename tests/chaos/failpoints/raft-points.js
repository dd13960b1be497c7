// @ts-check
/** The failpoints of the log, of messages to peers, of applying entries, and of snapshots from the leader. */
import fs from 'node:fs';
import { MemberValues } from '../../../dist/disk/values/member-values.js';
import { MemberLog } from '../../../dist/disk/wal/member-log.js';
import { WalWriter } from '../../../dist/formats/wal/writer.js';
import { Applier } from '../../../dist/member/applying/applier.js';
import { Inbox } from '../../../dist/member/local/inbox.js';
import { LocalMember } from '../../../dist/member/local/local-member.js';
import { RaftLoop } from '../../../dist/member/local/raft-loop.js';
import { LogWriter } from '../../../dist/member/log/log-writer.js';
import { PeerMessages } from '../../../dist/member/peers/peer-messages.js';
import { requestField } from '../../../dist/member/ports/member-api.js';
import { Restorer } from '../../../dist/member/snapshot/restorer.js';
import { StateCommitter } from '../../../dist/member/state/state-committer.js';
import { MemoryStorage } from '../../../dist/raft/memory-storage.js';
import { entryType } from '../../../dist/wire/raftpb/types.js';
import { Failpoint } from './failpoint.js';
import { around, surround } from './wrap.js';

// The log. A sleep is a slow disk: the member goes on.

const beforeSave = new Failpoint('raftBeforeSave');
// The name is misspelled in etcd.
const beforeSnapshotRecord = new Failpoint('raftBeforeWALSaveSnaphot');
around(WalWriter.prototype, 'append', (proceed, [batch]) => {
  if (batch.snapshot !== undefined) beforeSnapshotRecord.hit();
  beforeSave.delay(proceed);
});
// etcd passes this point with each heartbeat, although it writes nothing then. Its tests rely on that to stall a write
// of an idle leader.
around(RaftLoop.prototype, 'tick', (proceed, _, self) => {
  if (self.leader.isSelf && beforeSave.awaitsFirstSleep) self.node.propose([new Uint8Array()]);
  proceed();
});
around(WalWriter.prototype, 'close', (proceed) => {
  beforeSave.release();
  proceed();
});

const afterSave = new Failpoint('raftAfterSave');
around(MemberLog.prototype, 'onPersisted', (proceed, [listener]) => {
  proceed((batches) => afterSave.delay(() => listener(batches)));
});

// Messages

const beforeLeaderSend = new Failpoint('raftBeforeLeaderSend');
const beforeFollowerSend = new Failpoint('raftBeforeFollowerSend');
/** @type {LocalMember | undefined} */
let replica;
around(LocalMember.prototype, 'endTurn', (proceed, _, self) => {
  replica = self;
  proceed();
});
around(PeerMessages.prototype, 'flush', (proceed) => {
  (replica?.isLeader ? beforeLeaderSend : beforeFollowerSend).hit();
  proceed();
});

// As in etcd, this drops messages of all types.
const dropHeartbeat = new Failpoint('raftDropHeartbeat');
around(Inbox.prototype, 'received', (proceed) => {
  if (dropHeartbeat.hit() === undefined) proceed();
});

// Entries

const beforePublishing = new Failpoint('beforePublishing');
around(LocalMember.prototype, 'propose', (proceed, [field]) => {
  if (field === requestField.clusterMemberAttrSet) beforePublishing.hit();
  return proceed();
});

const beforeNormalEntry = new Failpoint('beforeApplyOneEntryNormal');
const beforeConfChange = new Failpoint('beforeApplyOneConfChange');
around(Applier.prototype, 'apply', (proceed, [entry]) => {
  (entry.type === entryType.normal ? beforeNormalEntry : beforeConfChange).hit();
  return proceed();
});

// A snapshot from the leader, in the order of its steps

const afterDatabaseRename = new Failpoint('snapDBRenameBeforeDirSync');
const directorySyncError = new Failpoint('snapDBDirSyncError');
around(fs.promises, 'rename', async (proceed, [, to]) => {
  await proceed();
  if (!String(to).endsWith('.snap.db')) return;
  afterDatabaseRename.hit();
  directorySyncError.hitOrThrow();
});

const beforeSaveSnap = new Failpoint('raftBeforeSaveSnap');
around(LogWriter.prototype, 'write', (proceed, [message]) => {
  if (message.snapshot !== undefined) beforeSaveSnap.hit();
  proceed();
});

const beforeApplySnap = new Failpoint('raftBeforeApplySnap');
const afterApplySnap = new Failpoint('raftAfterApplySnap');
/** @type {WeakSet<MemoryStorage>} */
const started = new WeakSet();
around(MemoryStorage.prototype, 'applySnapshot', (proceed, _, storage) => {
  // The first snapshot that raft gets is the member's own, at its start.
  if (!started.has(storage)) {
    started.add(storage);
    return proceed();
  }
  beforeApplySnap.hit();
  const result = proceed();
  afterApplySnap.hit();
  return result;
});

surround(Restorer.prototype, 'start', { before: new Failpoint('raftAfterSaveSnap') });

const beforeOpenSnapshot = new Failpoint('applyBeforeOpenSnapshot');
const afterOpenSnapshot = new Failpoint('applyAfterOpenSnapshot');
around(MemberValues.prototype, 'restore', async (proceed) => {
  beforeOpenSnapshot.hit();
  await proceed();
  afterOpenSnapshot.hit();
});

surround(StateCommitter.prototype, 'resume', { after: new Failpoint('raftAfterWALRelease') });
