/** Notifies this process that slow work is advancing, so that a supervisor does not time out a long start. */
import { channel } from 'node:diagnostics_channel';

export const progressChannel = channel('quorate:progress');

export const reportProgress = (): void => progressChannel.publish(undefined);
