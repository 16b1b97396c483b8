import type { Bounds, Schema } from '../answers.js';
import { ActivityView } from './screens/activity-view.js';
import { BatchPanel } from './screens/batch-panel.js';
import { ask, hideOldAnswers, messageOf, Newest, NoAnswer } from './client.js';
import { h } from './dom.js';
import { draw } from './draw.js';
import { showKeys, listenToKeys } from './keys.js';
import { logView, streamView } from './screens/log-view.js';
import { Navigation } from './navigation.js';
import { changePlace, hashOf, placeIn, type Place } from './place.js';
import { QueryView } from './screens/query-view.js';
import { RowPanel } from './screens/row-panel.js';
import type { Part, Screen } from './screen.js';
import { SqlView } from './screens/sql-view.js';
import { TableView } from './screens/table-view.js';
import { closeText } from './screens/text-dialog.js';
import { TimeBar } from './screens/time-bar.js';
import { textNodes } from './values.js';

/** The time between two updates while the program writes, in ms. */
const UPDATE_MS = 250;
/** How long a message stays, in ms. */
const MESSAGE_MS = 6000;
/** Slider moves within this many ms count as one gesture. Changes since the start of the gesture are highlighted. */
const GESTURE_MS = 400;

class Page implements Screen {
  place: Place;
  schema: Schema;
  bounds: Bounds;
  since: number | undefined;
  readonly #navigation: Navigation;
  readonly #message = h('p', { className: 'message', role: 'alert', hidden: true });
  readonly #outdated = h('p', { className: 'outdated', role: 'alert', hidden: true });
  readonly #bar: TimeBar;
  readonly #body = h('main');
  readonly #header = h('header', { className: 'top' });
  readonly #moments = new Newest((error) => {
    this.#bar.showError(error);
    this.#navigation.show({ sizes: [] });
  }, this.#header);
  #view: Part | undefined;
  #panel: Part | undefined;
  #shown = '';
  #movedAt = -Infinity;
  #hiding: ReturnType<typeof setTimeout> | undefined;

  constructor(schema: Schema, bounds: Bounds) {
    this.schema = schema;
    this.bounds = bounds;
    this.place = this.#placeInAddress();
    this.#navigation = new Navigation(this);
    this.#bar = new TimeBar(this);
    document.title = schema.title;
    const title = h('h1', { title: schema.title }, ...textNodes(schema.title));
    const help = h(
      'button',
      { type: 'button', className: 'icon help', title: 'Keys (?)', ariaLabel: 'Keys', onclick: showKeys },
      '?',
    );
    this.#header.append(title, this.#bar.element, help, this.#outdated);
    document.body.replaceChildren(this.#header, this.#navigation.element, this.#body, this.#message);
    addEventListener('hashchange', () => this.#move(this.#placeInAddress()));
    listenToKeys(this, this.#bar, () => this.#view);
    this.update();
    void this.#follow();
  }

  /** Reads the place from the URL's hash. Defaults to the first table. */
  #placeInAddress(): Place {
    const place = placeIn(location.hash);
    const first = this.schema.tables.find(({ isSystem }) => !isSystem);
    return place.view === 'table' && place.name === '' ? { ...place, name: first?.name ?? '' } : place;
  }

  get historyId(): string {
    return `${this.bounds.lineage} ${this.bounds.lastErasure} ${this.schema.schemaId}`;
  }

  get offset(): number {
    const { floor, head } = this.bounds;
    return Math.max(floor - 1, Math.min(head, this.place.at ?? head));
  }

  get at(): number | undefined {
    return this.place.at === undefined ? undefined : this.offset;
  }

  go(change: Partial<Place>): void {
    this.#message.hidden = true;
    const place = changePlace(this.place, change);
    const hash = hashOf(place);
    if (hash === location.hash) return;
    // Moving in time adds no history entry, so the back button returns to the previous table or row.
    if ('at' in change) history.replaceState(null, '', hash);
    else history.pushState(null, '', hash);
    this.#move(place);
  }

  #move(place: Place): void {
    const { offset } = this;
    this.place = place;
    if (offset !== this.offset) this.#remember(offset);
    this.update();
  }

  /** Keeps the moment that changes are highlighted against. */
  #remember(offset: number): void {
    const now = performance.now();
    if (now - this.#movedAt > GESTURE_MS) this.since = offset;
    this.#movedAt = now;
  }

  update(): void {
    this.#bar.update();
    this.#showParts();
    this.#view?.update();
    this.#panel?.update();
    this.#navigation.update();
    this.#moments.run(async () => this.#showMoment());
  }

  /** Loads all parts again after `historyId` has changed. Their old content may be erased, so it does not stay. */
  #reload(): void {
    this.#message.hidden = true;
    if (closeText()) this.tell('The dialog was closed, because an erasure, a restore or a deploy may have changed it.');
    this.update();
    hideOldAnswers();
  }

  #showParts(): void {
    const { view, name, row, batch } = this.place;
    const id = JSON.stringify([view, name]);
    const shown = `${id} ${row !== '' ? 'row' : batch !== undefined ? 'batch' : ''}`;
    if (shown === this.#shown) return;
    if (!this.#shown.startsWith(id)) {
      this.#view?.close?.();
      this.#view = this.#createView(view, name);
      this.#body.replaceChildren(this.#view.element);
    }
    this.#shown = shown;
    this.#panel?.close?.();
    this.#panel?.element.remove();
    this.#panel = row !== '' ? new RowPanel(this) : batch !== undefined ? new BatchPanel(this) : undefined;
    if (row === '') this.mark([]);
    if (this.#panel !== undefined) this.#body.append(this.#panel.element);
  }

  #createView(view: Place['view'], name: string): Part {
    if (view === 'log') return logView(this);
    if (view === 'streams') return name === '' ? new TableView(this, undefined) : streamView(this, name);
    if (view === 'activity') return new ActivityView(this);
    if (view === 'sql') return new SqlView(this);
    if (view === 'query') return new QueryView(this, name);
    return new TableView(this, name);
  }

  async #showMoment(): Promise<void> {
    const { view, name } = this.place;
    const moment = await ask('moment', { at: this.at, table: view === 'table' && name });
    this.#bar.show(moment);
    this.#showHidden(moment.hidden);
    // During a rolling deploy, the two requests can reach different releases, so compare the second answer too.
    const schema = moment.schemaId === this.schema.schemaId ? this.schema : await ask('schema');
    if (schema.schemaId !== this.schema.schemaId) {
      this.schema = schema;
      this.#navigation.build();
      this.#view?.showSchema?.();
      this.#reload();
    }
    this.#navigation.show(moment);
  }

  #showHidden(names: readonly string[]): void {
    const listed = names.slice(0, 5).join(', ') + (names.length > 5 ? ` and ${names.length - 5} more` : '');
    const advice = 'Start again with newer definitions, or run "memoir studio" without --definitions.';
    draw(this.#outdated, ...textNodes(`The definitions are older than the log, and hide ${listed}. ${advice}`));
    this.#outdated.hidden = names.length === 0;
  }

  /** Waits for new batches, and shows them. */
  async #follow(): Promise<void> {
    for (;;) {
      const { head } = this.bounds;
      try {
        const bounds = await ask('news', { head });
        this.#updateBounds(bounds);
        await pause(bounds.isClosed === true ? MESSAGE_MS : UPDATE_MS);
      } catch (error) {
        if (error instanceof NoAnswer) this.tell(`${error.message} The page tries again.`, true);
        else this.fail(error);
        await pause(MESSAGE_MS);
      }
      // A deploy restarts the program, or makes `memoir studio` replace its store, and no batch need follow.
      if (this.bounds.head === head) this.#moments.refresh(() => this.#showMoment().catch(() => undefined));
    }
  }

  #updateBounds(bounds: Bounds): void {
    const { offset, bounds: known } = this;
    this.bounds = bounds;
    if (bounds.lineage !== known.lineage) {
      // After a restore, the remembered offsets refer to different batches, so reset them.
      this.since = undefined;
      this.go({ at: undefined, row: '', batch: undefined });
      this.#reload();
      this.tell('The store has been restored. This is its new state.');
    } else if (bounds.lastErasure !== known.lastErasure) this.#reload();
    else if (bounds.head !== known.head) {
      this.#bar.update();
      this.#moments.refresh(async () => this.#showMoment());
      this.#panel?.follow?.();
      if (offset === this.offset) return;
      this.since = offset;
      this.#view?.follow?.();
    }
  }

  tell(message: string, isError = false): void {
    clearTimeout(this.#hiding);
    this.#message.replaceChildren(...textNodes(message));
    this.#message.classList.toggle('error', isError);
    this.#message.hidden = false;
    this.#hiding = setTimeout(() => (this.#message.hidden = true), MESSAGE_MS);
  }

  fail(error: unknown): void {
    this.tell(messageOf(error), true);
  }

  mark(offsets: readonly number[]): void {
    this.#bar.mark(offsets);
  }
}

async function pause(ms: number): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, ms));
}

// Remove the token from the URL, so that the URL can be shared. The cookie has the token from now on.
if (new URLSearchParams(location.search).has('token'))
  history.replaceState(null, '', location.pathname + location.hash);
try {
  const [schema, bounds] = await Promise.all([ask('schema'), ask('moment')]);
  void new Page(schema, bounds);
} catch (error) {
  document.body.replaceChildren(h('p', { className: 'empty' }, messageOf(error)));
}
