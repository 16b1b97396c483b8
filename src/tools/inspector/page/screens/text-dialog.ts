import type { Shown } from '../../answers.js';
import { ask, type RequestValues } from '../client.js';
import { formatNumber, h, link } from '../dom.js';
import type { Screen } from '../screen.js';
import { textNodes } from '../values.js';

/** A button for the whole of a value, if one of its shown parts was cut. */
export function showAll(screen: Screen, parts: readonly Shown[], value: RequestValues): readonly Node[] {
  const show = (): void => void showText(screen, value).catch((error: unknown) => screen.fail(error));
  return parts.some(isIncomplete) ? [link('Show all', 'Show the whole value', show)] : [];
}

/** True if a part of the value is missing, however deep. */
function isIncomplete(value: Shown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  if (!('length' in value)) return 'special' in value && value.special.includes('…');
  if ('text' in value) return value.text.length < value.length;
  if ('bytes' in value) return value.bytes.length / 2 < value.length;
  const items = 'list' in value ? value.list : value.fields.map(([, item]) => item);
  return items.length < value.length || items.some(isIncomplete);
}

/** Closes the dialog of `showAll`. Returns false if it was not open. */
export function closeText(): boolean {
  const dialogs = document.querySelectorAll<HTMLDialogElement>('dialog.value');
  for (const dialog of dialogs) dialog.close();
  return dialogs.length > 0;
}

/** Shows a long value as text, in parts. */
async function showText(screen: Screen, value: RequestValues): Promise<void> {
  const content = h('pre', { tabIndex: 0 });
  const more = h('button', { type: 'button' });
  const close = h('button', { type: 'submit' }, 'Close');
  const form = h('form', { method: 'dialog' }, more, close);
  const dialog = h('dialog', { className: 'value', ariaLabel: 'Value', onclose: () => dialog.remove() }, content, form);
  const { historyId } = screen;
  let from = 0;
  const load = async (): Promise<void> => {
    const { text, length } = await ask('value', { ...value, from });
    content.append(...textNodes(text, true));
    from += text.length;
    more.hidden = from >= length || text === '';
    more.textContent = `Show more: ${formatNumber(length - from)} characters`;
  };
  more.onclick = () => void load().catch((error: unknown) => screen.fail(error));
  await load();
  if (screen.historyId !== historyId) return screen.tell('The value may have changed while it was loading.');
  document.body.append(dialog);
  dialog.showModal();
}
