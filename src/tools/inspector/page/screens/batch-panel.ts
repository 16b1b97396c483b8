import type { BatchAnswer, ShownChange } from '../../answers.js';
import { ask, messageOf, Newest } from '../client.js';
import { button, countOf, dim, formatNumber, h, iconButton, link } from '../dom.js';
import { draw } from '../draw.js';
import { openRow, type Part, type Screen } from '../screen.js';
import { changeNodes, keyNodes, metaNodes, textNodes, timeNode, valueNode } from '../values.js';
import { showAll } from './text-dialog.js';

/** A batch, with each row before and after. */
export class BatchPanel implements Part {
  readonly element = h('aside', { ariaLabel: 'Batch' });
  readonly #screen: Screen;
  readonly #loads: Newest;
  readonly #additions = new Newest((error) => this.#screen.fail(error));
  #shown = '';

  constructor(screen: Screen) {
    this.#screen = screen;
    this.#loads = new Newest((error) => this.#showError(error), this.element);
  }

  update(): void {
    this.#loads.run(() => this.#load());
  }

  close(): void {
    this.#loads.cancel();
    this.#additions.cancel();
  }

  async #load(): Promise<void> {
    const { batch } = this.#screen.place;
    // Only an erasure, a restore or a deploy changes a batch, so do not reload the one that is shown.
    const shown = `${batch} ${this.#screen.historyId}`;
    if (batch === undefined || shown === this.#shown) return;
    this.#show(await ask('batch', { at: batch }));
    this.#shown = shown;
  }

  #showError(error: unknown): void {
    this.#shown = '';
    draw(this.element, this.#header('Batch'), h('p', { className: 'empty' }, messageOf(error)));
  }

  #header(title: string): HTMLElement {
    const close = iconButton('close', 'Close (Esc)', () => this.#screen.go({ batch: undefined }));
    return h('header', {}, h('h2', {}, title), close);
  }

  #show(batch: BatchAnswer): void {
    const { offset, at, id, meta, command, changes, eventCount } = batch;
    this.element.scrollTop = 0;
    this.element.replaceChildren(
      this.#header(`Batch #${formatNumber(offset)}`),
      h(
        'p',
        { className: 'when' },
        timeNode(at),
        ...metaNodes(meta),
        ...(id === undefined ? [] : [h('span', {}, dim('id '), valueNode(id))]),
      ),
      this.#actions(offset),
      ...(command === undefined ? [] : [h('h3', {}, 'Command'), valueNode(command)]),
      ...showAll(this.#screen, [command ?? null, ...meta.map(([, value]) => value)], { at: offset }),
      h('h3', {}, countOf(changes, 'row')),
      ...this.#list(batch, changes, 'More rows', ({ shown }) => shown.map((one) => this.#change(one, offset))),
      ...(eventCount === 0 ? [] : [h('h3', {}, countOf(eventCount, 'event'))]),
      ...this.#list(batch, eventCount, 'More events', ({ eventData, from }) =>
        eventData.map((event, i) =>
          h('li', {}, eventNode(event), ...showAll(this.#screen, [event.data], { at: offset, event: from + i })),
        ),
      ),
    );
  }

  #actions(offset: number): HTMLElement {
    const before = button('Before', 'Go to the state before this batch', () => this.#screen.go({ at: offset - 1 }));
    const after = button('After', 'Go to the state after this batch', () => this.#screen.go({ at: offset }));
    const undo = h('button', { type: 'button', title: 'Gives its rows their former values, with a new batch' }, 'Undo');
    undo.onclick = ({ detail: clicks }) => {
      // By the second click of a double click, the panel can already show the undoing batch, with its own button.
      if (clicks > 1) return;
      undo.disabled = true;
      this.#undo(offset).catch((error: unknown) => {
        undo.disabled = false;
        this.#screen.fail(error);
      });
    };
    return h('p', { className: 'actions' }, before, after, ...(this.#screen.schema.canUndo ? [undo] : []));
  }

  /** The first changes or events, and a button that adds the next ones. */
  #list(first: BatchAnswer, count: number, label: string, itemsOf: (part: BatchAnswer) => Node[]): readonly Node[] {
    const list = h('ol', { className: 'changes' }, ...itemsOf(first));
    const addMore = async (): Promise<void> => {
      list.append(...itemsOf(await ask('batch', { at: first.offset, from: list.childElementCount })));
      more.hidden = list.childElementCount >= count;
    };
    const more = button(label, '', () => this.#additions.run(addMore));
    return list.childElementCount < count ? [list, more] : [list];
  }

  #change({ table, key, keyParts, kind, fields }: ShownChange, at: number): HTMLElement {
    const open = link([...textNodes(`${table} `), ...keyNodes(keyParts)], 'Open the row', () =>
      openRow(this.#screen, { table, key }),
    );
    const head = h('div', { className: 'when' }, h('span', { className: kind }, kind), open);
    const asked = { table, key, at, recorded: true };
    const changes = changeNodes(fields, kind, (value, which) => showAll(this.#screen, [value], { ...asked, ...which }));
    return h('li', {}, head, ...changes);
  }

  async #undo(offset: number): Promise<void> {
    const undone = await ask('undo', { offset });
    this.#screen.go({ at: undefined, batch: undone.offset });
    const by = `by batch ${formatNumber(undone.offset)}`;
    if (undone.isRepeated) this.#screen.tell(`Batch ${formatNumber(offset)} has already been undone, ${by}.`);
    else this.#screen.tell(`Undone ${by}. To redo it, undo that one.`);
  }
}

function eventNode({ type, stream, data }: BatchAnswer['eventData'][number]): HTMLElement {
  const where = stream === undefined ? [] : [dim(' in ', ...textNodes(stream))];
  return h(
    'div',
    { className: 'change' },
    h('span', { className: 'event' }, ...textNodes(type)),
    ...where,
    ' ',
    valueNode(data),
  );
}
