/** The entry point of the bundle that reads etcd's files and flags. It is separate so that `quoratectl` starts quickly. */
export { examineFlags } from './member-flags.js';
export { runStep } from './statefulset/step.js';
export { examineMember } from './stopped-member.js';
