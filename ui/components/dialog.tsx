import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

/** A modal dialog. `Esc` closes it, and the focus returns to where it was. */
export function Dialog({
  name,
  kind = '',
  onClose,
  children,
}: {
  name: string;
  kind?: string;
  onClose: () => void;
  children: ComponentChildren;
}) {
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    element.current?.showModal();
  }, []);
  return (
    <dialog
      ref={element}
      class={kind}
      aria-label={name}
      onClose={onClose}
      onMouseDown={(event) => event.target === element.current && element.current?.close()}
    >
      {children}
    </dialog>
  );
}
