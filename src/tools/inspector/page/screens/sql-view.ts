import type { SqlAnswer } from '../../answers.js';
import { ask, messageOf, Newest } from '../client.js';
import { button, countOf, h } from '../dom.js';
import { draw } from '../draw.js';
import { listIdOf, type Part, type Screen } from '../screen.js';
import { textNodes } from '../values.js';
import { ChartPanel } from './chart-panel.js';
import { RowGrid } from './row-grid.js';

/** The maximum length of a URL-encoded statement. Node limits the URL and all headers together to 16 KiB. */
const ENCODED_LENGTH_MAX = 12_000;

const WITHOUT_SQL =
  'SQL comes with the command line, and this page is served by your program. ' +
  'Run "memoir studio ./data" on its data folder to get this page with SQL, or "memoir sql ./data" in a terminal. ' +
  'Both work while the program runs.';

/** An SQL editor, with the statement's result at the selected offset. */
export class SqlView implements Part {
  readonly element = h('section', { className: 'view', ariaLabel: 'SQL' });
  readonly #screen: Screen;
  readonly #editor = h('textarea', { rows: 4, ariaLabel: 'Statement', spellcheck: false });
  readonly #status = h('span', { className: 'dim', role: 'status' });
  readonly #refusal = h('pre', { className: 'refusal', role: 'alert' });
  readonly #chart: ChartPanel;
  readonly #loads: Newest;
  #output = note('');
  /** The grid stays while the columns do, so that it keeps its scroll position. */
  #grid: { readonly columns: string; readonly grid: RowGrid } | undefined;
  /** The statement in the URL. Edits that have not been run yet are kept when the user moves through time. */
  #statement = '';

  constructor(screen: Screen) {
    this.#screen = screen;
    this.#loads = new Newest((error) => this.#showProblem(messageOf(error)), this.element);
    this.#chart = new ChartPanel(screen, () => {
      const text = this.#statement;
      return text.trim() === '' || isTooLong(text) ? undefined : { text };
    });
    const { hasSql, tables } = screen.schema;
    if (!hasSql) {
      this.element.append(note(WITHOUT_SQL));
      return;
    }
    this.#editor.placeholder = `select * from ${tables.find(({ isSystem }) => !isSystem)?.name ?? 'tasks'} limit 10`;
    this.#editor.onkeydown = (event) => {
      if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      this.#run();
    };
    const run = button('Run', 'Run (Ctrl+Enter)', () => this.#run());
    const bar = h('div', { className: 'bar statement' }, this.#editor, run, this.#chart.toggle);
    this.element.append(bar, this.#chart.element, this.#output, h('footer', {}, this.#status));
  }

  update(): void {
    const { place, schema } = this.#screen;
    if (!schema.hasSql) return;
    if (place.sql !== this.#statement) {
      this.#statement = place.sql;
      this.#editor.value = place.sql;
    }
    this.#chart.update();
    this.#loads.run(() => this.#load());
  }

  follow(): void {
    if (this.#statement.trim() !== '') this.#loads.refresh(() => this.#load());
  }

  async #load(): Promise<void> {
    const text = this.#statement;
    if (text.trim() === '')
      return this.#show(note('Write a SELECT, and press Ctrl+Enter. Its result follows the slider.'), '');
    if (isTooLong(text)) return this.#showProblem('The statement is too long for this page: use "memoir sql".');
    const listId = listIdOf(this.#screen);
    this.#showAnswer(await ask('sql', { text, at: this.#screen.at }), listId);
  }

  close(): void {
    this.#loads.cancel();
    this.#chart.close();
  }

  focusFilter(): void {
    this.#editor.focus();
  }

  #run(): void {
    const sql = this.#editor.value;
    if (sql === this.#statement) return this.update();
    this.#status.textContent = 'Running…';
    this.#screen.go({ sql });
  }

  #showProblem(problem: string): void {
    const lines = problem.split('\n').flatMap((line) => [...textNodes(line), '\n']);
    draw(this.#refusal, ...lines);
    this.#show(this.#refusal, '');
  }

  #showAnswer(answer: SqlAnswer, listId: string): void {
    if ('problem' in answer) return this.#showProblem(answer.problem);
    const { columns, rows, hasMore } = answer;
    const id = JSON.stringify(columns);
    if (this.#grid?.columns !== id)
      this.#grid = { columns: id, grid: new RowGrid({ columns, reload: () => this.update() }) };
    const { grid } = this.#grid;
    const shown = rows.map((fields) => ({ key: '', fields }));
    if (!grid.show(shown, { listId, empty: 'The statement finds nothing at this moment.' })) return;
    const count = countOf(rows.length, 'row');
    this.#show(grid.element, hasMore ? `The first ${count}. Use OFFSET, or "memoir sql", for the rest.` : count);
  }

  #show(output: HTMLElement, status: string): void {
    if (output !== this.#output) this.#output.replaceWith(output);
    this.#output = output;
    draw(this.#status, status);
  }
}

function isTooLong(text: string): boolean {
  return new URLSearchParams({ text }).toString().length > ENCODED_LENGTH_MAX;
}

function note(text: string): HTMLElement {
  return h('div', { className: 'grid' }, h('p', { className: 'empty' }, text));
}
