/** What the console says when it cannot do what `quoratectl` would. */
import { t } from '../app/texts';
import { type Reason, reasons } from './limits';

/** Ends a command at once. Commands do not expect it, so none can report it as a fault of the cluster, or go on. */
export class Rejection extends Error {}

export const needsShell = (what: string, reason: Reason): Rejection =>
  new Rejection(
    t('{what} does not work in the console, because {reason}. Use quoratectl in a shell.', {
      what,
      reason: t(reasons[reason]),
    }),
  );

/** Returns a stand-in for a function that the console's commands import, but never call. */
export const unavailable = (name: string) => (): never => {
  throw new Rejection(t('This needs {name}, which a browser lacks. Use quoratectl in a shell.', { name }));
};
