import type { RowAnswer, RowEvent, RowLink } from '../../answers.js';
import { ask, messageOf, Newest } from '../client.js';
import { dim, formatNumber, h, iconButton, link } from '../dom.js';
import { draw, isInUse, keyed } from '../draw.js';
import { openRow, rowAt, type Part, type Screen } from '../screen.js';
import { showAll } from './text-dialog.js';
import { changeNodes, fieldNode, keyNodes, metaNodes, textNodes, timeNode } from '../values.js';

/** Shows a row at the selected offset, with its history. New batches leave the history alone while it is being read. */
export class RowPanel implements Part {
  readonly element = h('aside', { ariaLabel: 'Row' });
  readonly #screen: Screen;
  readonly #loads: Newest;
  #shown = '';
  #listed: Pick<RowAnswer, 'history' | 'isCut'> = { history: [], isCut: false };

  constructor(screen: Screen) {
    this.#screen = screen;
    this.#loads = new Newest((error) => this.#showError(error), this.element);
  }

  update(): void {
    this.#loads.run(() => this.#load());
  }

  follow(): void {
    this.#loads.refresh(() => this.#load(true));
  }

  close(): void {
    this.#loads.cancel();
  }

  async #load(isRefresh = false): Promise<void> {
    const { place, at } = this.#screen;
    const row = rowAt(place);
    if (row === undefined) return;
    const answer = await ask('row', { ...row, at });
    if (!this.element.isConnected) return;
    if (!isRefresh || !this.#isBeingRead()) this.#listed = answer;
    this.#show(row, answer);
    if (this.#shown !== place.row) this.element.scrollTop = 0;
    this.#shown = place.row;
    this.#screen.mark(answer.history.map((event) => event.offset));
  }

  #showError(error: unknown): void {
    if (!this.element.isConnected) return;
    draw(this.element, this.#header('Row'), h('p', { className: 'empty' }, messageOf(error)));
    this.#screen.mark([]);
  }

  #header(...title: readonly (Node | string)[]): HTMLElement {
    const close = iconButton('close', 'Close (Esc)', () => this.#screen.go({ row: '' }));
    return h('header', {}, h('h2', {}, ...title), close);
  }

  #isBeingRead(): boolean {
    const list = this.element.querySelector('.history');
    return list !== null && (this.element.scrollTop > 0 || list.matches(':hover') || isInUse(list));
  }

  #show(row: RowKey, { offset, keyParts, fields, links, history: newest }: RowAnswer): void {
    const { history, isCut } = this.#listed;
    const current = newest.find((event) => event.offset <= offset)?.offset;
    const hasNewer = (newest[0]?.offset ?? 0) > (history[0]?.offset ?? 0);
    const follow = (to: RowLink): void => openRow(this.#screen, to);
    const values = fields?.flatMap(([name, value], i) => [
      h('dt', {}, ...textNodes(name)),
      h(
        'dd',
        {},
        fieldNode(name, value, links, follow),
        ...showAll(this.#screen, [value], { ...row, at: offset, field: i }),
      ),
    ]);
    // The key comes from the URL. If the store has no trace of the row, the key may have been erased.
    const isKnown = fields !== undefined || newest.length > 0;
    draw(
      this.element,
      this.#header(dim(...textNodes(`${row.table} `)), ...(isKnown ? keyNodes(keyParts) : [])),
      values === undefined
        ? h('p', { className: 'empty' }, 'The row does not exist at this moment.')
        : h('dl', {}, ...values),
      h('h3', {}, 'History ', ...(hasNewer ? [link('Newer changes', '', () => this.update())] : [])),
      h(
        'ol',
        { className: 'history' },
        ...history.map((event) => keyed(event.offset, this.#event(row, event, event.offset === current))),
      ),
      ...(isCut ? [dim('It has changed more often. Move in time to see the rest.')] : []),
      ...(isKnown && !isCut && history.at(-1)?.kind !== 'insert' ? [dim('It is older than the log.')] : []),
    );
  }

  #event(row: RowKey, { offset, at, kind, meta, fields }: RowEvent, isCurrent: boolean): HTMLElement {
    const jump = link(`#${formatNumber(offset)}`, 'Go to this moment', () => this.#screen.go({ at: offset }));
    const head = [jump, timeNode(at), h('span', { className: kind }, kind), ...metaNodes(meta)];
    // List no fields for an insert: they are visible in the row above, or in its next change.
    const changes = changeNodes(kind === 'insert' ? [] : fields, kind, (value, which) =>
      showAll(this.#screen, [value], { ...row, ...which, at: offset }),
    );
    return h('li', { ariaCurrent: String(isCurrent) }, h('div', { className: 'when' }, ...head), ...changes);
  }
}

interface RowKey {
  readonly table: string;
  readonly key: string;
}
