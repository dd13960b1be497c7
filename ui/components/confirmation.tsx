/** The confirmation dialog for a change. It shows the consequences and the equivalent command. */
import { signal } from '@preact/signals';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { job, mustLogIn } from '../app/session';
import { t } from '../app/texts';
import { type Action, type Effect, shownItems, useAction } from './action';
import { Command } from './command';
import { Dialog } from './dialog';

export interface Field {
  readonly name: string;
  readonly label: string;
  readonly isSecret?: boolean;
  readonly isFile?: boolean;
  readonly isCheckbox?: boolean;
  readonly isOptional?: boolean;
  readonly value?: string;
  readonly placeholder?: string;
  /** An option with an empty value is a prompt, which cannot be submitted. */
  readonly options?: readonly (readonly [value: string, shown: string])[];
}

export interface Confirmation extends Action {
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
}

export const textIn = (form: FormData, name: string): string => String(form.get(name) ?? '');

const current = signal<Confirmation | undefined>(undefined);
const close = () => {
  current.value = undefined;
};

/** Opens the confirmation dialog. */
export function showConfirmation(confirmation: Confirmation): void {
  current.value = confirmation;
}

export const ConfirmationDialog = () => current.value && <ConfirmationForm {...current.value} />;

/** Listens on the window while `isOn`. */
function useListener(type: 'hashchange' | 'beforeunload', isOn: boolean, listener: (event: Event) => void): void {
  useLayoutEffect(() => {
    if (!isOn) return;
    addEventListener(type, listener);
    return () => removeEventListener(type, listener);
  }, [isOn]);
}

function ConfirmationForm(confirmation: Confirmation) {
  const { title, consequence, command, label, isDanger = false, fields = [] } = confirmation;
  const form = useRef<HTMLFormElement>(null);
  const [filled, setFilled] = useState(new FormData());
  const [isEdited, setIsEdited] = useState(false);
  const readForm = () => setFilled(new FormData(form.current ?? undefined));
  useLayoutEffect(readForm, []);
  const action = useAction(confirmation, filled, close);
  const { effect, review, status, progress, refusal, isSending, isOver, canStop } = action;
  // A stray click or Back must not end a job, or discard typed text.
  const mayDiscard = !isSending && (isOver || !isEdited);
  useListener('hashchange', mayDiscard, close);
  useLayoutEffect(() => {
    job.isRunning = isSending && review !== undefined;
    return () => {
      job.isRunning = false;
    };
  }, [isSending, review]);
  useListener('beforeunload', progress !== '', (event) => event.preventDefault());
  // Under the login form, only the fields stay in the document, because they hold what the user has typed.
  const isShown = !mustLogIn.value;
  return (
    <Dialog
      name={isShown ? title : ''}
      closedBy={isSending ? 'none' : mayDiscard && !isOver ? 'any' : 'escape'}
      onClose={close}
    >
      <form
        class="inside"
        ref={form}
        onSubmit={action.submit}
        onInput={() => {
          readForm();
          setIsEdited(true);
          action.edited();
        }}
      >
        <h2>{isShown && title}</h2>
        <p data-danger={isDanger}>{isShown && consequence}</p>
        {fields.map((field) => (
          <FormField key={field.name} field={field} />
        ))}
        {isShown && <Command text={typeof command === 'string' ? command : command(filled)} />}
        {isShown && effect !== undefined && effect.text !== '' && (
          <Affected effect={effect} isDanger={review?.isDanger} />
        )}
        {isShown && refusal !== '' && (
          <p class="bad" role="alert">
            {t('The request failed.')} <code>{refusal}</code>
          </p>
        )}
        {isShown && progress !== '' && <p class="quiet">{progress}</p>}
        {isShown && status !== '' && <p role="status">{status}</p>}
        <div class="ends">
          {/* Focus the non-destructive button, unless the dialog has input fields. */}
          <button
            type="button"
            autofocus={fields.length === 0}
            // A double click on Stop must not close the dialog before it says what was done.
            onClick={({ detail }) => detail < 2 && (canStop ? action.stop() : close())}
          >
            {canStop ? t('Stop') : isOver || isSending ? t('Close') : t('Cancel')}
          </button>
          {!isOver && (
            <button
              type="submit"
              class={(review?.isDanger ?? isDanger) ? 'danger' : 'main'}
              aria-disabled={isSending || action.isReading}
            >
              {isShown && (review?.label ?? label)}
            </button>
          )}
        </div>
      </form>
    </Dialog>
  );
}

const Affected = ({ effect, isDanger }: { effect: Effect; isDanger: boolean | undefined }) => (
  <div class="review" role="status">
    <p data-danger={isDanger}>{effect.text}</p>
    <ul class="mono">
      {shownItems(effect).map((item, at) => (
        <li key={at}>{item}</li>
      ))}
    </ul>
  </div>
);

function FormField({ field }: { field: Field }) {
  const { name, label, isSecret = false, isFile = false, isOptional = false, value, placeholder, options } = field;
  const id = `field-${name}`;
  if (field.isCheckbox === true)
    return (
      <label>
        <input type="checkbox" name={name} /> {label}
      </label>
    );
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {options !== undefined ? (
        <select id={id} name={name} required>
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
