/**
 * Carries out the change that a dialog offers.
 *
 * Invariant: a change does what its dialog showed. There are two ways to ensure that:
 * - Keys: `run` returns a `Review`, whose writes are conditional on what it lists.
 * - Leases and permissions, which have no conditional writes: `readEffect` is read when the dialog opens and again just
 *   before `run`. If the two differ, the dialog shows the new effect instead of running.
 */
import { useEffect, useRef, useState } from 'preact/hooks';
import { dropUnsentChanges } from '../api/api';
import { errorMessage } from '../api/errors';
import { t } from '../app/texts';
import { whole } from './format';
import { useSubmission } from './submission';

export interface Action {
  /** Reads the state that the change depends on. The result describes the change for any values of the form. */
  readonly readEffect?: () => Promise<Describe>;
  /** Performs the action, and throws if it fails. A string result is shown to the user, and so is a `Review`. */
  run(form: FormData, running: Operation): Promise<unknown>;
}

export type Describe = (form: FormData) => Effect;

/** What a change would do, and to what. */
export interface Effect {
  readonly text: string;
  /** The affected keys, users or permissions. A long list is cut short, but all items are compared. */
  readonly items?: readonly string[];
  /** True if the change has lost its object, so the dialog no longer offers it. */
  readonly isObsolete?: boolean;
}

/** A second step: what the action would do, and how to carry it out. Editing the form discards it. */
export interface Review extends Effect {
  readonly label: string;
  readonly isDanger: boolean;
  run(running: Operation): Promise<string>;
}

const isReview = (result: unknown): result is Review =>
  typeof result === 'object' && result !== null && 'run' in result;

export interface Operation {
  /** Aborts when the user presses Stop or closes the dialog. */
  readonly stopped: AbortSignal;
  /** Shows progress, and enables the Stop button. */
  setProgress(progress: string): void;
}

const itemsShown = 500;

/** The items to show, and a last one that counts the others. */
export const shownItems = ({ items = [] }: Effect): readonly string[] =>
  items.length <= itemsShown + 1
    ? items
    : [...items.slice(0, itemsShown), t('and {n} more', { n: whole(items.length - itemsShown) })];

/** Reads the effect for display. `isUnchanged` reads it again, and replaces the displayed one. */
function useCheckedEffect(read: Action['readEffect']) {
  const [shown, setShown] = useState<{ readonly describe?: Describe; readonly error?: string }>({});
  useEffect(() => {
    read?.().then(
      (describe) => setShown({ describe }),
      (cause) => setShown({ error: errorMessage(cause) }),
    );
  }, []);
  const isUnchanged = async (form: FormData) => {
    if (read === undefined) return true;
    const describe = await read();
    setShown({ describe });
    return JSON.stringify(describe(form)) === JSON.stringify(shown.describe?.(form));
  };
  return { ...shown, isUnchanged, isReading: read !== undefined && (shown.describe ?? shown.error) === undefined };
}

/** Tracks the progress and the outcome of an action. `form` has the current values of its form. */
export function useAction({ readEffect, run }: Action, form: FormData, close: () => void) {
  const [done, setDone] = useState('');
  const [progress, setProgress] = useState('');
  const [review, setReview] = useState<Review | undefined>(undefined);
  const [hasChanged, setHasChanged] = useState(false);
  const [isStopping, setIsStopping] = useState(false);
  const { describe, error = '', isUnchanged, isReading } = useCheckedEffect(readEffect);
  const effect = review ?? describe?.(form);
  const isOver = done !== '' || effect?.isObsolete === true;
  const edits = useRef(0);
  const edited = () => {
    edits.current++;
    setReview(undefined);
    setHasChanged(false);
  };
  const stopping = useRef<AbortController | undefined>(undefined);
  const stop = () => {
    stopping.current?.abort();
    setIsStopping(true);
  };
  useEffect(
    () => () => {
      stopping.current?.abort();
      if (stopping.current !== undefined) dropUnsentChanges();
    },
    [],
  );
  const { refusal, isSending, submit } = useSubmission(async (sent) => {
    if (isOver) return close();
    if (isReading) return;
    stopping.current = new AbortController();
    const stopped = stopping.current.signal;
    const [running, editsBefore] = [{ stopped, setProgress }, edits.current];
    try {
      setHasChanged(false);
      if (!(await isUnchanged(sent))) return setHasChanged(true);
      stopped.throwIfAborted();
      const result = await (review?.run(running).finally(() => setReview(undefined)) ?? run(sent, running));
      if (typeof result === 'string') setDone(result);
      else if (isReview(result)) setReview(edits.current === editsBefore ? result : undefined);
      else if (!stopped.aborted) close();
    } catch (cause) {
      if (!(cause instanceof DOMException && stopped.aborted)) throw cause;
      setDone(t('Stopped.'));
    } finally {
      setProgress('');
      setIsStopping(false);
    }
  });
  const status = hasChanged ? t('Nothing was done, because this changed while the dialog was open.') : done;
  const canStop = progress !== '' && !isStopping;
  const steps = { submit, stop, edited };
  return {
    ...steps,
    effect,
    review,
    status,
    progress,
    refusal: refusal || error,
    isSending,
    isReading,
    isOver,
    canStop,
  };
}
