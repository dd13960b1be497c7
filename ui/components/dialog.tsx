import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

interface DialogProps {
  readonly name: string;
  readonly kind?: string;
  /** What closes it besides its own buttons: `Esc`, a phone's Back and a click outside; only `Esc`; or nothing. */
  readonly closedBy?: 'any' | 'escape' | 'none';
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

/** A modal dialog. When it closes, the focus returns to where it was. */
export function Dialog({ name, kind = '', closedBy = 'any', onClose, children }: DialogProps) {
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    element.current?.showModal();
  }, []);
  // Listen on the window, because the focus may be outside the dialog.
  useLayoutEffect(() => {
    if (closedBy === 'any') return;
    const onKeyDown = (event: KeyboardEvent) => {
      if (event.key !== 'Escape' || event.isComposing) return;
      event.preventDefault();
      const isCovered = document.querySelector('dialog.login') !== null;
      if (closedBy === 'escape' && !isCovered) element.current?.close();
    };
    addEventListener('keydown', onKeyDown);
    return () => removeEventListener('keydown', onKeyDown);
  }, [closedBy]);
  return (
    <dialog
      ref={element}
      class={kind}
      aria-label={name}
      closedby={closedBy === 'any' ? undefined : 'none'}
      onCancel={(event) => closedBy !== 'any' && event.preventDefault()}
      onClose={onClose}
      onMouseDown={(event) => closedBy === 'any' && event.target === element.current && element.current?.close()}
    >
      {children}
    </dialog>
  );
}
