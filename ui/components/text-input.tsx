import type { Signal } from '@preact/signals';
import type { ComponentProps } from 'preact';

type Props = Omit<ComponentProps<'input'>, 'value' | 'defaultValue' | 'onInput'> & { readonly text: Signal<string> };

/**
 * A text field that no redraw can erase, because each keystroke goes to `text`. If that signal belongs to a module, the
 * text also survives Back. `onChange` reports Enter, the loss of the focus, and the clearing of a search field.
 */
export function TextInput({ text, ...props }: Props) {
  const onInput = ({ currentTarget }: { currentTarget: HTMLInputElement }) => {
    text.value = currentTarget.value;
  };
  return (
    <input
      {...({ type: 'text', onSearch: props.onChange, ...props } as ComponentProps<'input'>)}
      value={text.value}
      onInput={onInput}
    />
  );
}
