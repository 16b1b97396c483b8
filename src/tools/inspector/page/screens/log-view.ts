import type { BatchesAnswer, BatchLine } from '../../answers.js';
import { ask, Newest } from '../client.js';
import { button, formatNumber, h } from '../dom.js';
import type { Part, Screen } from '../screen.js';
import { metaNodes, summaryNodes, timeNode } from '../values.js';

const LIMIT = 100;

/** Lists the batches up to the selected offset, newest first. */
export class LogView implements Part {
  readonly element: HTMLElement;
  readonly #screen: Screen;
  readonly #list = h('ol', { className: 'batches' });
  readonly #more = button('Older batches', '', () => this.#loads.run((isStale) => this.#load(isStale, this.#next)));
  readonly #status = h('span', { className: 'dim', role: 'status' });
  readonly #table = h('select', { ariaLabel: 'Table' });
  readonly #actor = h('input', { type: 'search', placeholder: 'Actor', ariaLabel: 'Actor', className: 'part' });
  readonly #event = h('input', {
    type: 'search',
    placeholder: 'Event type',
    ariaLabel: 'Event type',
    className: 'part',
  });
  readonly #loads: Newest;
  #next: number | undefined;

  constructor(screen: Screen) {
    this.#screen = screen;
    this.#loads = new Newest((error) => screen.fail(error));
    const tables = screen.schema.tables.map(({ name }) => h('option', { value: name }, name));
    this.#table.append(h('option', { value: '' }, 'All tables'), ...tables);
    this.#table.onchange = () => screen.go({ table: this.#table.value });
    this.#actor.onchange = () => screen.go({ actor: this.#actor.value });
    this.#event.onchange = () => screen.go({ event: this.#event.value });
    this.element = h(
      'section',
      { className: 'view', ariaLabel: 'Log' },
      h('div', { className: 'bar' }, this.#table, this.#actor, this.#event),
      h('div', { className: 'grid' }, this.#list),
      h('footer', {}, this.#status, this.#more),
    );
  }

  update(): void {
    const { place } = this.#screen;
    this.#table.value = place.table;
    if (document.activeElement !== this.#actor) this.#actor.value = place.actor;
    if (document.activeElement !== this.#event) this.#event.value = place.event;
    this.#loads.run((isStale) => this.#load(isStale, undefined));
  }

  focusFilter(): void {
    this.#actor.focus();
  }

  /** @param before the offset that the batches are before; undefined for a new list */
  async #load(isStale: () => boolean, before: number | undefined): Promise<void> {
    const { place, at } = this.#screen;
    const { table, actor, event } = place;
    let found = 0;
    let next = before ?? (at === undefined ? undefined : at + 1);
    do {
      const answer: BatchesAnswer = await ask('batches', { table, actor, event, before: next, limit: LIMIT - found });
      const lines = answer.batches.map((batch) => this.#line(batch));
      if (found === 0 && before === undefined) this.#list.replaceChildren(...lines);
      else this.#list.append(...lines);
      found += lines.length;
      ({ next } = answer);
      if (isStale()) return;
      this.#status.textContent =
        next === undefined || found >= LIMIT ? '' : `Searched down to batch ${formatNumber(next)}`;
    } while (next !== undefined && found < LIMIT);
    this.#next = next;
    this.#more.hidden = next === undefined;
    if (this.#list.childElementCount === 0)
      this.#list.append(h('li', { className: 'empty' }, 'No batches up to this moment.'));
  }

  #line(batch: BatchLine): HTMLElement {
    const { offset, at, meta } = batch;
    const columns = [
      h('span', {}, `#${formatNumber(offset)}`),
      timeNode(at),
      h('span', { className: 'meta' }, ...metaNodes(meta)),
      h('span', { className: 'what' }, ...summaryNodes(batch, false)),
    ];
    const open = button(columns, '', () => this.#screen.go({ batch: offset, row: '' }));
    return h('li', { ariaCurrent: String(offset === this.#screen.place.batch) }, open);
  }
}
