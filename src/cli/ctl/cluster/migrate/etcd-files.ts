/** The entry of the bundle that reads etcd's files and flags. It is as large as `quoratectl`, which must start quickly. */
export { examineFlags } from './member-flags.js';
export { examineMember } from './stopped-member.js';
