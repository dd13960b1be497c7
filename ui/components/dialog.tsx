import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

interface DialogProps {
  readonly name: string;
  readonly kind?: string;
  /** What closes it besides its own buttons: `Esc` and a click outside, only `Esc`, or nothing. */
  readonly closedBy?: 'any' | 'closerequest' | 'none';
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
    if (closedBy !== 'none') return;
    const ignoreEscape = (event: KeyboardEvent) => event.key === 'Escape' && event.preventDefault();
    addEventListener('keydown', ignoreEscape);
    return () => removeEventListener('keydown', ignoreEscape);
  }, [closedBy]);
  return (
    <dialog
      ref={element}
      class={kind}
      aria-label={name}
      closedby={closedBy === 'none' ? 'none' : undefined}
      onClose={onClose}
      onMouseDown={(event) => closedBy === 'any' && event.target === element.current && element.current?.close()}
    >
      {children}
    </dialog>
  );
}
