/**
 * Shows control characters as escapes, wherever the page renders text. Names and values come from other people, and a
 * character such as U+202E would reverse what follows it. Fields that are edited keep the real characters.
 */
import { options } from 'preact';
import { visibleText } from '../../src/base/visible-text';

/** In a page, line breaks and tabs do no harm. */
export function visibleChildren(children: unknown): unknown {
  if (typeof children === 'string') return children.replace(/[^ -~\t\r\n]+/g, visibleText);
  return Array.isArray(children) ? children.map(visibleChildren) : children;
}

export function escapeRenderedText(): void {
  const { vnode: next } = options;
  options.vnode = (vnode) => {
    const props: { children?: unknown } = vnode.props;
    if (vnode.type !== 'textarea' && props?.children !== undefined) props.children = visibleChildren(props.children);
    next?.(vnode);
  };
}
