/**
 * Embeds Quorate in a Node program.
 *
 *     import { startMember } from 'quorate';
 *     const member = await startMember({ dir: 'memory' }); // or a data directory
 *     // connect any etcd client to member.clientUrl
 *     await member.close();
 */

export type { BackupOptions, S3Options } from './backup/options.js';
export type { Logger } from './base/logger.js';
export { type EmbeddedMember, startMember } from './host/embed.js';
export type { EmbedOptions } from './host/embed-options.js';
export type { MemberOptions } from './member/config/options.js';
export type { TlsSettings } from './net/tls/tls-settings.js';
