import type { MomentInfo } from '../answers.js';
import { formatNumber, h } from './dom.js';
import type { Place } from './place.js';
import type { Screen } from './screen.js';
import { textNodes } from './values.js';

interface Entry {
  readonly element: HTMLButtonElement;
  readonly note: HTMLElement;
  readonly view: Place['view'];
  readonly name: string;
}

/** The tables with their sizes, the queries, and the log. */
export class Navigation {
  readonly element = h('nav', { ariaLabel: 'Tables' });
  readonly #screen: Screen;
  #entries: readonly Entry[] = [];
  #sizes: ReadonlyMap<string, number> = new Map();

  constructor(screen: Screen) {
    this.#screen = screen;
    this.build();
  }

  /** Lists the tables and queries of the schema. */
  build(): void {
    const { tables, queries } = this.#screen.schema;
    const own = tables.filter(({ isSystem }) => !isSystem);
    const groups = {
      Tables: own.filter(({ projection }) => !projection).map(({ name }) => this.#entry('table', name)),
      'Derived tables': own.filter(({ projection }) => projection).map(({ name }) => this.#entry('table', name)),
      Queries: queries.map((name) => this.#entry('query', name)),
      Store: [
        this.#entry('sql', '', 'SQL'),
        this.#entry('log', '', 'Log'),
        this.#entry('streams', '', 'Streams'),
        this.#entry('activity', '', 'Activity'),
      ],
      'System tables': tables.filter(({ isSystem }) => isSystem).map(({ name }) => this.#entry('table', name)),
    };
    this.#entries = Object.values(groups).flat();
    const shown = Object.entries(groups).filter(([, entries]) => entries.length > 0);
    this.element.replaceChildren(
      ...shown.flatMap(([title, entries]) => [h('h2', {}, title), ...entries.map(({ element }) => element)]),
    );
  }

  update(): void {
    const { place } = this.#screen;
    for (const { element, view, name } of this.#entries)
      element.ariaCurrent = String(view === place.view && (name === place.name || view === 'streams'));
  }

  /** Shows the sizes of the tables, and which have changed. */
  show(moment: Pick<MomentInfo, 'sizes'>): void {
    const sizes = new Map(moment.sizes);
    for (const { element, note, view, name } of this.#entries) {
      if (view !== 'table') continue;
      const size = sizes.get(name);
      note.textContent = size === undefined ? '' : formatNumber(size);
      element.classList.toggle('changed', sizes.has(name) && this.#sizes.has(name) && this.#sizes.get(name) !== size);
    }
    this.#sizes = sizes;
  }

  #entry(view: Place['view'], name: string, label = name): Entry {
    const note = h('small');
    const place = { view, name, where: '', index: '', sort: '', reverse: false };
    const onclick = (): void => this.#screen.go(place);
    const element = h('button', { type: 'button', title: label, onclick }, h('span', {}, ...textNodes(label)), note);
    return { element, note, view, name };
  }
}
