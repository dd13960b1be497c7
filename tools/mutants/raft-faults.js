// @ts-check
/** The classic mistakes in an implementation of Raft. Unlike a random mutant, each of these must be caught. */

/** @import { Mutant } from './mutations.js' */

/**
 * Each has its name, its file in `src/raft/`, the correct expression and the faulty one. An empty text deletes a
 * statement. Where the correct code occurs more than once, it stands between « and » in its context.
 *
 * @type {[name: string, file: string, place: string, replacement: string][]}
 */
const faults = [
  ['votes twice in a term', 'election', 'raft.vote === noMember && raft.lead === noMember', 'raft.lead === noMember'],
  ['votes for a log that is behind', 'election', 'log.isUpToDate(request.index, request.logTerm)', 'true'],
  ['keeps its vote into the next term', 'raft', 'this.vote = noMember;', ''],
  ['votes before the vote is stored', 'raft', 'this.messagesAfterAppend.push(message)', sentAtOnce('voteResp')],
  [
    'acknowledges before the entries are stored',
    'raft',
    'this.messagesAfterAppend.push(message)',
    sentAtOnce('appResp'),
  ],
  [
    'commits an entry of an old term by counting',
    'raft-log',
    'index <= this.committed || term === 0 || !this.matches(index, term)',
    'index <= this.committed',
  ],
  ['counts learners as voters', 'tracker', 'this.#incoming = «list(voters)»', 'list([...voters, ...learners])'],
  ['commits by half of the voters', 'quorum/majority', '(count - 1) >> 1', 'count >> 1'],
  ['commits by the incoming voters alone', 'quorum/joint', 'majority.committedIndex(outgoing)', 'Infinity'],
  ['elects by the incoming voters alone', 'quorum/joint', 'majority.voteResult(outgoing)', 'first'],
  ['changes two voters at once', 'conf-change', 'added + removed > 1', 'added + removed > 2'],
  ['takes a change while another is not applied', 'leader', 'raft.pendingConfIndex > raft.log.applied', 'false'],
  [
    'campaigns with a change not yet applied',
    'election',
    'page.some(({ type }) => type !== entryType.normal)',
    'false',
  ],
  [
    'hands out entries to be applied twice',
    'raft-log',
    'this.applying = «index»;',
    'Math.max(this.applying, index - 1)',
  ],
  [
    'leaves a joint configuration without its new learners',
    'conf-change',
    '[...from.learners, ...from.learnersNext]',
    '[...from.learners]',
  ],
  [
    'tells a follower to commit what may not match',
    'replication',
    'Math.min(progress.match, raft.log.committed)',
    'raft.log.committed',
  ],
  ['commits beyond what an append vouches for', 'raft-log', 'Math.min(leaderCommit, «last»)', 'this.lastIndex()'],
  ['keeps conflicting entries', 'raft-log', 'this.matches(entry.index, entry.term)', 'entry.index <= this.lastIndex()'],
  ['accepts an append that does not match before', 'raft-log', 'if («!this.matches(index, term)»)', 'false'],
  [
    'trusts a stale acknowledgement from the disk',
    'step',
    'if («message.index !== 0») {',
    'message.index !== 0 && (raft.log.unstable.stableTo(message.index, message.logTerm), true)',
  ],
  ['answers reads without asking a quorum', 'read-index', "raft.config.readOnly === 'leaseBased'", 'true'],
  ['answers reads before its first commit', 'read-index', 'void {\n  if («!raft.committedInTerm»)', 'false'],
  ['mistakes another single voter for itself', 'tracker', 'this.#incoming[0]?.id === id', 'true'],
  [
    'confirms reads by responses to older rounds',
    'read-only',
    'Math.max(position, this.#acked.get(from) ?? 0)',
    'this.#confirmed + this.#waiting.length',
  ],
  ['keeps leading by lease without a quorum', 'leader', 'if («raft.config.checkQuorum»)', 'false'],
  [
    'steps down for a candidate while it hears its leader',
    'step',
    'asksVote && !isTransfer(message) && hearsLeader(raft)',
    'false',
  ],
  ['raises the term for a pre-vote', 'step', 'if («type === messageType.preVote» ||', 'false'],
  ['forgets to empty the window', 'progress', 'this.inflights.clear();', ''],
  ['never frees the window', 'leader', 'from.inflights.freeTo(index);', ''],
  ['sends on into a full window', 'replication', '!to.inflights.full', 'true'],
  [
    'never reduces the count of uncommitted bytes',
    'step',
    'raft.reduceUncommitted(payloadSizeOf(message.entries));',
    '',
  ],
  ['takes a snapshot without its members', 'receive', 'restoreConfState(raft, confState);', ''],
  ['hands leadership to a member that lacks entries', 'leader', 'to.match === raft.log.lastIndex()', 'true'],
  ['never abandons a transfer', 'leader', "if («raft.role === 'leader'») raft.leadTransferee", 'false'],
];

/** @param {string} type */
function sentAtOnce(type) {
  return `(message.type === messageType.${type} && message.to !== this.id ? this.messages : this.messagesAfterAppend).push(message)`;
}

/**
 * A fault's ID is its name. Throws unless each place occurs exactly once.
 *
 * @param {(file: string) => string} read
 * @returns {Mutant[]}
 */
export function raftFaults(read) {
  return faults.map(([id, name, place, replacement]) => {
    const file = `src/raft/${name}.ts`;
    const source = read(file);
    const [before = '', original = '', after = ''] = place.includes('«') ? place.split(/[«»]/) : ['', place];
    const [head = '', ...rest] = source.split(before + original + after);
    if (rest.length !== 1) throw new Error(`the place of "${id}" occurs ${rest.length} times in ${file}`);
    const start = head.length + before.length;
    const line = source.slice(0, start).split('\n').length;
    return { id, kind: 'planted fault', file, line, start, end: start + original.length, original, replacement };
  });
}
