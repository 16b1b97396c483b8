import { Newest, type RequestValues } from '../client.js';
import { button, formatNumber, h } from '../dom.js';
import { draw, fill, isInUse, keyed } from '../draw.js';
import type { Part, Screen } from '../screen.js';

const LIMIT = 100;
/** The maximum number of lines that new batches add to a list before it starts again. */
const FOLLOWED_MAX = 1000;

type Filter = 'table' | 'actor' | 'event';

interface Found<Item> {
  readonly items: readonly Item[];
  /** The value of `before` for the older items. */
  readonly next?: number | undefined;
  readonly isTruncated?: boolean;
}

interface Listing<Item> {
  readonly label: string;
  readonly many: string;
  readonly heading?: Node;
  /** The controls, by the property of the place that each sets. */
  readonly filters: Readonly<Partial<Record<Filter, HTMLInputElement | HTMLSelectElement>>>;
  /** @param values the filters, `before`, `limit`, and the offsets `at` and `after` */
  load(values: RequestValues): Promise<Found<Item>>;
  columns(item: Item): readonly Node[];
}

/** Batches or events, newest first, each of which opens its batch. New batches only add lines at the top. */
export class NewestFirst<Item extends { readonly offset: number }> implements Part {
  readonly element: HTMLElement;
  readonly #screen: Screen;
  readonly #listing: Listing<Item>;
  readonly #list = h('ol', { className: 'batches' });
  /** Says why the list ends. */
  readonly #end = h('p', { className: 'empty' });
  readonly #scroller = h('div', { className: 'grid' }, this.#list, this.#end);
  readonly #status = h('span', { className: 'dim', role: 'status' });
  readonly #newer: HTMLElement;
  readonly #older: HTMLElement;
  readonly #loads: Newest;
  #listed = '';
  /** The offset up to which the list is complete. */
  #top = 0;
  #next: number | undefined;
  #isTruncated = false;
  #followed = 0;

  constructor(screen: Screen, listing: Listing<Item>) {
    this.#screen = screen;
    this.#listing = listing;
    this.#newer = button(`Newer ${listing.many}`, '', () => {
      this.#scroller.scrollTop = 0;
      this.#loads.run((isStale) => this.#start(isStale));
    });
    this.#older = button(`Older ${listing.many}`, '', () => this.#loads.run((isStale) => this.#addOlder(isStale)));
    const { label, heading = '', filters } = listing;
    for (const [name, control] of Object.entries(filters))
      control.onchange = () => screen.go({ [name]: control.value });
    const bar = h('div', { className: 'bar' }, heading, ...Object.values(filters));
    const footer = h('footer', {}, this.#status, this.#newer, this.#older);
    this.element = h('section', { className: 'view', ariaLabel: label }, bar, this.#scroller, footer);
    this.#loads = new Newest((error) => screen.fail(error), this.element);
  }

  /** Starts again if the filter or the moment has changed. */
  update(): void {
    const { place, historyId } = this.#screen;
    for (const [name, control] of Object.entries(this.#listing.filters)) fill(control, place[name as Filter]);
    for (const line of this.#list.querySelectorAll('li'))
      line.ariaCurrent = String(line.dataset['key'] === String(place.batch));
    const listed = JSON.stringify([place.table, place.actor, place.event, place.at, historyId]);
    if (listed === this.#listed) return;
    this.#listed = listed;
    this.#newer.hidden = this.#older.hidden = true;
    this.#loads.run((isStale) => this.#start(isStale));
  }

  follow(): void {
    this.#loads.refresh(async (isStale) => {
      const { offset } = this.#screen;
      const { items, next } = await this.#search(isStale, { after: this.#top });
      if (isStale()) return;
      if (items.length > 0 && this.#hasSelection) this.#newer.hidden = false;
      else if (next === undefined && this.#followed < FOLLOWED_MAX) {
        this.#newer.hidden = true;
        this.#list.prepend(...this.#lines(items));
        if (items.length > 0) this.#showEnd();
        this.#followed += items.length;
        this.#top = Math.max(this.#top, offset, items[0]?.offset ?? 0);
      } else if (this.#scroller.scrollTop === 0 && !isInUse(this.#list)) await this.#start(isStale);
      else this.#newer.hidden = false;
    });
  }

  /** New lines would push the open batch, the focused line or the selected text down. */
  get #hasSelection(): boolean {
    return this.#list.querySelector('[aria-current=true]') !== null || isInUse(this.#list);
  }

  close(): void {
    this.#loads.cancel();
  }

  focusFilter(): void {
    this.element.querySelector('input')!.focus();
  }

  async #start(isStale: () => boolean): Promise<void> {
    const { offset } = this.#screen;
    this.#list.ariaBusy = 'true';
    // If the search fails, new batches start it again.
    this.#followed = Infinity;
    const found = await this.#search(isStale, {}, (items) => draw(this.#list, ...this.#lines(items))).catch(
      (error: unknown) => {
        this.#list.replaceChildren();
        this.#end.textContent = (error as Error).message;
        throw error;
      },
    );
    this.#top = Math.max(offset, found.items[0]?.offset ?? 0);
    this.#followed = 0;
    this.#newer.hidden = true;
    this.#list.ariaBusy = String(isStale());
  }

  async #addOlder(isStale: () => boolean): Promise<void> {
    if (this.#next === undefined) return;
    await this.#search(isStale, { before: this.#next }, (_, added) => this.#list.append(...this.#lines(added)));
  }

  /** Finds a page of items, in as many answers as that needs. @param show extends the end of the list after each */
  async #search(
    isStale: () => boolean,
    range: { readonly before?: number; readonly after?: number },
    show?: (all: readonly Item[], added: readonly Item[]) => void,
  ): Promise<Found<Item>> {
    const { place, at } = this.#screen;
    const asked = { ...range, at, table: place.table, actor: place.actor, event: place.event };
    const items: Item[] = [];
    for (let { before } = range; ;) {
      const {
        items: added,
        next,
        isTruncated = false,
      } = await this.#listing.load({ ...asked, before, limit: LIMIT - items.length });
      items.push(...added);
      const isDone = next === undefined || items.length >= LIMIT || isStale();
      if (show !== undefined) {
        show(items, added);
        this.#loads.endWait();
        this.#next = next;
        this.#isTruncated = isTruncated;
        this.#showEnd();
        this.#older.hidden = next === undefined || !isDone || isStale();
        this.#status.textContent = isDone ? '' : `Searched down to number ${formatNumber(next)}`;
      }
      if (isDone) return { items, next };
      before = next;
    }
  }

  #showEnd(): void {
    const { many } = this.#listing;
    const isEmpty = this.#next === undefined && this.#list.childElementCount === 0;
    const otherwise = isEmpty ? `No ${many} up to this moment.` : '';
    this.#end.textContent = this.#isTruncated ? `Older ${many} are no longer retained.` : otherwise;
  }

  #lines(items: readonly Item[]): readonly HTMLElement[] {
    return items.map((item) => {
      const { offset } = item;
      const open = button(this.#listing.columns(item), '', () => this.#screen.go({ batch: offset, row: '' }));
      return keyed(offset, h('li', { ariaCurrent: String(offset === this.#screen.place.batch) }, open));
    });
  }
}
