/** The confirmation dialog for a change. It shows the consequences and the equivalent command. */
import { signal } from '@preact/signals';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { t } from '../app/texts';
import { Command } from './command';
import { Dialog } from './dialog';
import { useSubmission } from './submission';

export interface Field {
  readonly name: string;
  readonly label: string;
  readonly isSecret?: boolean;
  readonly isFile?: boolean;
  readonly isOptional?: boolean;
  readonly value?: string;
  readonly placeholder?: string;
  readonly options?: readonly (readonly [value: string, shown: string])[];
}

export interface Confirmation {
  readonly title: string;
  /** Explains the effect: what is lost, who is affected, and whether it can be undone. */
  readonly consequence: string;
  /** The equivalent command, or a function that builds it from the form's current values. */
  readonly command: string | ((form: FormData) => string);
  /** The label of the confirm button, such as "Remove m3". */
  readonly label: string;
  readonly isDanger?: boolean;
  /** The form's input fields. */
  readonly fields?: readonly Field[];
  /** Performs the action, and throws if it fails. A string result is shown to the user, and so is a `Review`. */
  run(form: FormData, running: Operation): Promise<unknown>;
}

/** A second step: what the action would do, and how to carry it out. Editing the form discards it. */
export interface Review {
  readonly text: string;
  readonly items: readonly string[];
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

export const textIn = (form: FormData, name: string): string => String(form.get(name) ?? '');

const current = signal<Confirmation | undefined>(undefined);
const close = () => {
  current.value = undefined;
};
// Close the dialog when the user navigates away.
addEventListener('hashchange', close);

/** Opens the confirmation dialog. */
export function showConfirmation(confirmation: Confirmation): void {
  current.value = confirmation;
}

export const ConfirmationDialog = () => current.value && <ConfirmationForm {...current.value} />;

/** Tracks the progress and the outcome of a dialog's action. */
function useAction(run: Confirmation['run']) {
  const [done, setDone] = useState('');
  const [progress, setProgress] = useState('');
  const [review, setReview] = useState<Review | undefined>(undefined);
  const edits = useRef(0);
  const edited = () => {
    edits.current++;
    setReview(undefined);
  };
  const stopping = useRef<AbortController | undefined>(undefined);
  const stop = () => stopping.current?.abort();
  useEffect(() => stop, []);
  const submission = useSubmission(async (form) => {
    if (done !== '') return close();
    stopping.current = new AbortController();
    const stopped = stopping.current.signal;
    const [running, editsBefore] = [{ stopped, setProgress }, edits.current];
    try {
      const result = await (review?.run(running).finally(() => setReview(undefined)) ?? run(form, running));
      if (typeof result === 'string') setDone(result);
      else if (isReview(result)) setReview(edits.current === editsBefore ? result : undefined);
      else if (!stopped.aborted) close();
    } catch (cause) {
      if (!(cause instanceof DOMException && stopped.aborted)) throw cause;
      setDone(t('Stopped.'));
    } finally {
      setProgress('');
    }
  });
  return { ...submission, done, progress, stop, review, edited };
}

function ConfirmationForm({ title, consequence, command, label, isDanger = false, fields = [], run }: Confirmation) {
  const { refusal, isSending, submit, done, progress, stop, review, edited } = useAction(run);
  const form = useRef<HTMLFormElement>(null);
  const [filled, setFilled] = useState(new FormData());
  const readForm = () => setFilled(new FormData(form.current ?? undefined));
  useLayoutEffect(readForm, []);
  return (
    <Dialog name={title} onClose={close}>
      <form
        class="inside"
        ref={form}
        onSubmit={submit}
        onInput={() => {
          readForm();
          edited();
        }}
      >
        <h2>{title}</h2>
        <p data-danger={isDanger}>{consequence}</p>
        {fields.map((field) => (
          <FormField key={field.name} field={field} />
        ))}
        <Command text={typeof command === 'string' ? command : command(filled)} />
        {review !== undefined && (
          <div class="review" role="status">
            <p data-danger={review.isDanger}>{review.text}</p>
            <ul class="mono">
              {review.items.map((item) => (
                <li key={item}>{item}</li>
              ))}
            </ul>
          </div>
        )}
        {refusal !== '' && (
          <p class="bad" role="alert">
            {t('The request failed.')} <code>{refusal}</code>
          </p>
        )}
        {progress !== '' && <p class="quiet">{progress}</p>}
        {done !== '' && <p role="status">{done}</p>}
        <div class="ends">
          {/* Focus the non-destructive button, unless the dialog has input fields. */}
          <button type="button" autofocus={fields.length === 0} onClick={progress === '' ? close : stop}>
            {progress !== '' ? t('Stop') : done === '' ? t('Cancel') : t('Close')}
          </button>
          {done === '' && (
            <button type="submit" class={(review?.isDanger ?? isDanger) ? 'danger' : 'main'} aria-disabled={isSending}>
              {review?.label ?? label}
            </button>
          )}
        </div>
      </form>
    </Dialog>
  );
}

function FormField({ field }: { field: Field }) {
  const { name, label, isSecret = false, isFile = false, isOptional = false, value, placeholder, options } = field;
  const id = `field-${name}`;
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {options !== undefined ? (
        <select id={id} name={name}>
          {options.map(([value, shown]) => (
            <option key={value} value={value}>
              {shown}
            </option>
          ))}
        </select>
      ) : isSecret ? (
        <input id={id} type="password" name={name} required autocomplete="new-password" />
      ) : isFile ? (
        <input id={id} type="file" name={name} required />
      ) : (
        <input
          id={id}
          type="text"
          name={name}
          required={!isOptional}
          defaultValue={value}
          placeholder={placeholder}
          autocomplete="off"
        />
      )}
    </div>
  );
}
