import { ask } from '../client.js';
import { formatNumber, h } from '../dom.js';
import { textNodes } from '../values.js';

/** Shows a long value as text, in parts. */
export async function showText(value: {
  readonly table: string;
  readonly key: string;
  readonly at: number;
  readonly path: string;
}): Promise<void> {
  const content = h('pre', { tabIndex: 0 });
  const more = h('button', { type: 'button' });
  const close = h('button', { type: 'submit' }, 'Close');
  const form = h('form', { method: 'dialog' }, more, close);
  const dialog = h('dialog', { ariaLabel: 'Value', onclose: () => dialog.remove() }, content, form);
  let from = 0;
  const load = async (): Promise<void> => {
    const { text, length } = await ask('value', { ...value, from });
    content.append(...textNodes(text, true));
    from += text.length;
    more.hidden = from >= length || text === '';
    more.textContent = `Show more: ${formatNumber(length - from)} characters`;
  };
  more.onclick = () => void load();
  await load();
  document.body.append(dialog);
  dialog.showModal();
}
