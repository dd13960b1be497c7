/** Tracks the submission of a form: whether it is in progress, and why it failed. */
import { useState } from 'preact/hooks';
import { errorMessage } from '../api/errors';

// A first submit can turn its button into "Overwrite". The rest of a double click, or a held key, must not accept that.
addEventListener(
  'click',
  (event) => {
    if (event.detail > 1 && event.target instanceof Element && event.target.closest('form button'))
      event.preventDefault();
  },
  true,
);
addEventListener(
  'keydown',
  (event) => {
    const isTyping = event.target instanceof HTMLTextAreaElement && !event.ctrlKey && !event.metaKey;
    if (event.key !== 'Enter' || !event.repeat || isTyping) return;
    event.preventDefault();
    event.stopPropagation();
  },
  true,
);

/** Returns a submit handler and its state. `send` reports failure by throwing. */
export function useSubmission(send: (form: FormData) => Promise<unknown>) {
  const [refusal, setRefusal] = useState('');
  const [isSending, setIsSending] = useState(false);
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    // Ignore repeated submits here, because disabling the button would make it lose the focus.
    if (isSending) return;
    setIsSending(true);
    setRefusal('');
    try {
      await send(new FormData(event.currentTarget as HTMLFormElement));
    } catch (cause) {
      setRefusal(errorMessage(cause));
    }
    setIsSending(false);
  };
  return { refusal, isSending, submit };
}
