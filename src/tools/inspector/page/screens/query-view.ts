import { ask, messageOf, Newest } from '../client.js';
import { countOf, h } from '../dom.js';
import { draw } from '../draw.js';
import { RowGrid } from './row-grid.js';
import { showAll } from './text-dialog.js';
import { listIdOf, type Part, type Screen } from '../screen.js';
import { valueNode } from '../values.js';

/** Shows the result of one of the program's queries at the selected offset. */
export class QueryView implements Part {
  readonly element: HTMLElement;
  readonly #screen: Screen;
  readonly #name: string;
  readonly #grid = new RowGrid({ reload: () => this.update() });
  readonly #value = h('div', { className: 'result' });
  readonly #status = h('span', { className: 'dim' });
  readonly #loads: Newest;

  constructor(screen: Screen, name: string) {
    this.#screen = screen;
    this.#name = name;
    this.element = h(
      'section',
      { className: 'view', ariaLabel: name },
      this.#grid.element,
      this.#value,
      h('footer', {}, this.#status),
    );
    this.#loads = new Newest((error) => this.#showError(error), this.element);
  }

  update(): void {
    this.#loads.run(() => this.#load());
  }

  follow(): void {
    this.#loads.refresh(() => this.#load());
  }

  close(): void {
    this.#loads.cancel();
  }

  #showError(error: unknown): void {
    this.#grid.element.hidden = true;
    draw(this.#value, h('p', { className: 'empty' }, messageOf(error)));
    draw(this.#status);
  }

  async #load(): Promise<void> {
    const { historyId } = this.#screen;
    const listId = listIdOf(this.#screen);
    const { offset, rows, value, length } = await ask('query', { name: this.#name, at: this.#screen.at });
    this.#grid.element.hidden = rows === undefined;
    draw(this.#value, ...(value === undefined ? [] : [valueNode(value)]));
    const shown = rows?.map((fields) => ({ key: '', fields }));
    if (shown && !this.#grid.show(shown, { listId, historyId, empty: 'The query finds nothing at this moment.' }))
      return;
    const result = rows && { list: rows.map((fields) => ({ fields, length: fields.length })), length };
    const first = rows !== undefined && rows.length < length ? `The first ${rows.length} of ` : '';
    const all = showAll(this.#screen, [result ?? value!], { name: this.#name, at: offset });
    draw(this.#status, rows === undefined ? '' : `${first}${countOf(length, 'item')} `, ...all);
  }
}
