import * as t from 'io-ts';
import { createStore, describeSchema, table } from 'memoir';
import { inspector, serveInspector } from 'memoir/inspector';
import { sessionTables } from 'memoir/server';
import { chromium, type Browser, type Page, type Route } from 'playwright';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { keyToText } from '../../../../src/tools/inspector/shown.js';
import {
  createInspectedStore,
  HOSTILE,
  serve,
  serveStore,
  sqlOn,
  tables,
} from '../../../support/stores/inspected-store.js';

let browser: Browser;

beforeAll(async () => {
  browser = await chromium.launch({
    executablePath: process.env['CHROMIUM'] ?? '/usr/bin/chromium',
    args: ['--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-component-update'],
  });
});

afterAll(async () => browser.close());

/** Opens the page of a store. The test fails if the page reports an error, such as a refused script. */
async function open(options: Parameters<typeof serveStore>[0] = {}, width = 1200) {
  const { store, url } = await serveStore(options);
  return { page: await visit(url, width), store };
}

async function visit(url: string, width = 1200): Promise<Page> {
  const page = await browser.newPage({ viewport: { width, height: 700 }, timezoneId: 'Europe/Paris' });
  const problems: string[] = [];
  page.on('pageerror', (error) => problems.push(String(error)));
  page.on('console', (message) => {
    // Some tests cut the network.
    if (message.type() === 'error' && !message.text().includes('INTERNET_DISCONNECTED')) problems.push(message.text());
  });
  onTestFinished(async () => {
    await page.close();
    expect(problems).toEqual([]);
  });
  await page.goto(url);
  await page.locator('tbody tr').first().waitFor();
  return page;
}

const rowOf = (page: Page, id: string) => page.locator('tbody tr').filter({ has: page.getByText(id, { exact: true }) });

/** Waits until a text is there. */
async function see(page: Page, text: string | RegExp): Promise<void> {
  await page.getByText(text).first().waitFor();
}

describe('the page', () => {
  it('shows text that users stored as text', async () => {
    const { page } = await open();
    expect(await rowOf(page, 't0003').textContent()).toContain(HOSTILE);
    expect(await page.locator('img').count()).toBe(0);
    expect(await rowOf(page, 't0004').textContent()).toContain('gpj.\\u202etxt');
    expect(await page.title()).toBe('memoir');
    expect(page.url()).not.toContain('token');
  });

  it('lists system tables apart, and begins with a table of the program', async () => {
    const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });
    const store = createStore({ tables: { ...sessionTables(), 'memoir.timers': notes } });
    store.transact((tx) => tx['memoir.timers'].insert({ id: 'mine' }));
    const server = await serveInspector(inspector(store), { port: 0 });
    onTestFinished(() => server.close());
    const page = await visit(server.url);
    await see(page, 'mine');
    expect(await page.locator('nav').textContent()).toMatch(/^Tablesmemoir.timers.*System tablesmemoir.sessions/);
  });

  it('aligns the name of a column like its values: right for numbers', async () => {
    const Line = t.strict({ id: t.string, price: t.union([t.number, t.null]), count: t.bigint });
    const store = createStore({ tables: { lines: table(Line, { primaryKey: 'id' }) } });
    store.transact((tx) => tx.lines.insert({ id: 'a', price: null, count: 1n }));
    store.transact((tx) => tx.lines.insert({ id: 'b', price: 2.5, count: 2n }));
    await using served = await serveInspector(inspector(store));
    const page = await visit(served.url);
    const alignments = () =>
      page.evaluate<string[][]>(
        `[...document.querySelector('table').rows].map((row) =>
           [...row.cells].map((cell) => getComputedStyle(cell).textAlign))`,
      );
    expect(await alignments()).toEqual(Array.from({ length: 3 }, () => ['left', 'right', 'right']));
    await page.getByText('Activity').click();
    await see(page, 'Subscribers');
    const [names, values] = await alignments();
    expect([names, names!.includes('right')]).toEqual([values, true]);
    await page.goto('about:blank');
  });

  it('shows tables and the open row at the moment of the slider, and what has changed', async () => {
    const { page } = await open();
    const doneInPanel = (hasText: string) => page.getByRole('definition').nth(3).filter({ hasText });
    await rowOf(page, 't0001').click();
    await see(page, 'History');
    const box = (await page.getByRole('slider').boundingBox())!;
    await page.mouse.move(box.x + box.width - 8, box.y + box.height / 2);
    await page.mouse.down();
    await page.mouse.move(box.x + 8 + (box.width - 16) / 3, box.y + box.height / 2, { steps: 8 });
    await page.mouse.up();
    await see(page, '1 to 100 of 250 rows');
    await page.locator('.position', { hasText: '#1 of 3' }).waitFor();
    await doneInPanel('false').waitFor();
    await rowOf(page, 't0002').waitFor();
    await page.waitForTimeout(500); // the next move is another gesture
    await page.keyboard.press('ArrowRight');
    await page.locator('td.changed', { hasText: 'true' }).waitFor();
    expect(await page.locator('td.changed').count()).toBe(1);
    await doneInPanel('true').waitFor();
  });

  it('filters, sorts, and finds the first moment of a state', async () => {
    const { page } = await open();
    await page.keyboard.press('/');
    await page.keyboard.type('done = true');
    await page.keyboard.press('Enter');
    await see(page, '1 of 249 rows');
    await page.getByRole('button', { name: 'First moment' }).click();
    await see(page, '#2');
    await page.getByLabel('Filter').fill('');
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'title' }).click();
    await page.getByRole('button', { name: 'title ↑' }).click();
    await page.getByRole('button', { name: 'title ↓' }).waitFor();
    await page.locator('tbody tr').nth(1).filter({ hasText: 'Task 99' }).waitFor();
  });

  it('follows new batches, and undoes one with a click', async () => {
    const { page, store } = await open({ allowUndo: true });
    store.transact((tx) => tx.tasks.update('t0000', { title: 'Changed' }), { meta: { actor: 'carl' } });
    await rowOf(page, 'Changed').waitFor();
    // The link comes from another request than the rows, and leads to the batch before until that is answered.
    await page.locator('.time .line', { hasText: 'carl' }).waitFor();
    await page.getByRole('button', { name: 'Open batch' }).click();
    await page.getByRole('button', { name: 'Undo' }).click();
    await see(page, 'Undone by batch 5');
    await rowOf(page, 'Task 0').waitFor();
    expect(store.now().tasks.get('t0000')?.title).toBe('Task 0');
  });

  it('shows a store that keeps no history, and one that is restored', async () => {
    const { page, store } = await open();
    const bytes = await createInspectedStore(7).snapshot().toBytes();
    await store.restore(bytes);
    store.transact((tx) => tx.tasks.delete('t0000'));
    await see(page, 'The store has been restored.');
    await see(page, '1 to 5 of 5 rows');
    store.compact(store.head + 1);
    store.transact((tx) => tx.tasks.delete('t0001'));
    await see(page, '1 to 4 of 4 rows');
  });

  it('removes erased values from the log and the open batch, also at a past moment', async () => {
    const store = createStore({ tables: { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
    for (const id of ['t0000', 't0001', 't0002']) store.transact((tx) => tx.notes.insert({ id }));
    const page = await visit((await serve(inspector(store))).url);
    await page.getByRole('slider').press('ArrowLeft');
    await page.getByRole('button', { name: 'Log' }).click();
    await page.locator('.batches li', { hasText: 't0001' }).first().click();
    await page.getByRole('complementary').getByText('t0001').first().waitFor();
    await store.erase({ table: 'notes', key: 't0001' });
    await page.locator('body', { hasNotText: 't0001' }).waitFor();
  });

  it('keeps a scrolled log in place if more batches arrive than it adds, and offers the newer ones', async () => {
    const { page, store } = await open();
    const write = () => {
      for (let i = 0; i < 150; i++) store.transact((tx) => tx.tasks.update('t0000', { priority: i + 1 }));
    };
    const first = (offset: number) => page.locator(`.batches li:first-child[data-key="${offset}"]`).waitFor();
    await page.getByRole('button', { name: 'Log' }).click();
    await first(3);
    write();
    await first(153);
    await page.locator('.batches li').last().scrollIntoViewIfNeeded();
    write();
    await page.getByRole('button', { name: 'Newer batches' }).waitFor();
    await first(153);
    await page.getByRole('button', { name: 'Newer batches' }).click();
    await first(303);
  });

  it('keeps the focus on a row that moves when the user moves through time', async () => {
    const { page, store } = await open();
    store.transact((tx) => tx.tasks.update('t0010', { title: '!' }));
    await page.locator('.position', { hasText: '#4 of 4' }).waitFor();
    await page.getByRole('slider').fill('3');
    await page.getByRole('button', { name: 'title' }).click();
    await page.getByRole('button', { name: 'title ↑' }).waitFor();
    await rowOf(page, 't0010').focus();
    await page.keyboard.press('ArrowRight');
    await page.locator('tbody tr:first-child:focus', { hasText: 't0010' }).waitFor();
  });

  it('has the log, the activity and long values', async () => {
    const { page } = await open();
    await page.getByRole('button', { name: 'Log' }).click();
    await page.getByLabel('Actor').fill('bob');
    await page.keyboard.press('Enter');
    // Not `waitForFunction`: Playwright polls a string with `eval`, which the page's security policy refuses.
    await page.locator('.batches li:only-child', { hasText: 'bob' }).waitFor();
    await page.getByRole('button', { name: 'Activity' }).click();
    await see(page, 'Tables and indexes');
    await page.getByRole('button', { name: 'tasks' }).click();
    await rowOf(page, 't0005').click();
    await page.getByRole('button', { name: 'Show all' }).click();
    expect((await page.getByRole('dialog').locator('pre').textContent())!.length).toBe(5000);
    await page.keyboard.press('Escape');
    await page.keyboard.press('Escape');
    await page.getByRole('complementary').waitFor({ state: 'detached' });
  });

  it('shows the command, the actor and the own changes of a batch before generated ids', async () => {
    const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });
    const store = createStore({ tables: { notes, ...sessionTables() } });
    const [actor, client] = [crypto.randomUUID(), crypto.randomUUID()];
    store.transact(
      (tx) => {
        tx['memoir.sessions'].insert({ user: actor, client, sequence: 1, confirmed: 0, expires: 2 ** 50 });
        tx.notes.insert({ id: 'n1' });
      },
      { meta: { access: client, actor, command: 'addNote' } },
    );
    await using served = await serveInspector(inspector(store));
    const page = await visit(served.url);
    await page.getByRole('button', { name: 'Log' }).click();
    expect(await page.locator('.batches .meta').textContent()).toBe(`addNote${actor}access ${client}`);
    expect(await page.locator('.batches .what').textContent()).toMatch(/^insert notes n1insert memoir.sessions/);
    await page.goto('about:blank');
  });

  it('opens the row that a reference leads to, at the same moment', async () => {
    const teams = table(t.strict({ id: t.string, motto: t.string }), { primaryKey: 'id' });
    const people = table(t.strict({ id: t.number, team: t.string, boss: t.union([t.number, t.null]) }), {
      primaryKey: 'id',
      references: { team: { fields: ['team'], to: () => teams }, boss: { fields: ['boss'], to: 'self' } },
    });
    const store = createStore({ tables: { people, teams } });
    store.transact((tx) => {
      tx.teams.insert({ id: HOSTILE, motto: 'first motto' });
      tx.people.insert({ id: 1, team: HOSTILE, boss: null });
      tx.people.insert({ id: 2, team: HOSTILE, boss: 1 });
    });
    store.transact((tx) => tx.teams.update(HOSTILE, { motto: 'second motto' }));
    await using served = await serveInspector(inspector(store));
    const page = await visit(served.url);
    await page.getByRole('slider').press('ArrowLeft');
    await page.locator('.position', { hasText: '#1 of 2' }).waitFor();
    expect(await page.locator('tbody .reference').allTextContents()).toEqual([HOSTILE, HOSTILE, '1']);
    await page.getByTitle('Open this row of people').press('Enter');
    await page.getByRole('heading', { name: 'people 1' }).waitFor();
    await page.getByRole('complementary').getByTitle('Open this row of teams').click();
    await page.getByRole('definition').filter({ hasText: 'first motto' }).waitFor();
    expect(await page.locator('img').count()).toBe(0);
    await page.goto('about:blank');
  });

  it('can be used with the keyboard alone', async () => {
    const { page } = await open();
    await page.locator('tbody tr').first().focus();
    await page.keyboard.press('ArrowDown');
    await page.keyboard.press('Enter');
    await see(page, 'History');
    await page.keyboard.press('Home');
    await see(page, 'The table is empty at this moment.');
    await page.keyboard.press(' ');
    await see(page, '1 to 100 of 249 rows');
    await page.keyboard.press('ArrowLeft');
    await see(page, '1 to 100 of 250 rows');
    await page.keyboard.press('End');
    await see(page, '1 to 100 of 249 rows');
    await page.keyboard.press('?');
    await page.getByRole('dialog').waitFor();
  });

  it('fits in a narrow window', async () => {
    const { page } = await open({}, 400);
    for (const name of ['Log', 'Activity', 'tasks']) {
      await page.getByRole('button', { name }).click();
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(400);
    }
    await rowOf(page, 't0001').click();
    await see(page, 'History');
    expect((await page.getByRole('complementary').boundingBox())!.width).toBe(400);
  });

  it('fits long names, and counts the columns that it cannot show', async () => {
    const fields = Object.fromEntries(Array.from({ length: 60 }, (_, i) => [`field${i}`, t.string]));
    const store = createStore({ tables: { wide: table(t.strict({ id: t.string, ...fields }), { primaryKey: 'id' }) } });
    const row = Object.fromEntries(Object.keys(fields).map((name) => [name, name]));
    store.transact((tx) => tx.wide.insert({ id: 'k'.repeat(5000), ...row }), { meta: { actor: 'a'.repeat(500) } });
    const page = await visit((await serve(inspector(store))).url);
    await see(page, 'and 21 more columns');
    await page.locator('tbody tr').click();
    await see(page, 'field59');
    await page.getByRole('button', { name: 'Open batch' }).click();
    await see(page, 'Batch #1');
  });

  it('tells the user to open the new address when the program has been started again', async () => {
    const handler = inspector(createInspectedStore());
    const first = await serveInspector(handler);
    const page = await browser.newPage();
    onTestFinished(() => page.close());
    await page.goto(first.url);
    await page.locator('tbody tr').first().waitFor();
    await first.close();
    await using _second = await serveInspector(handler, { port: Number(new URL(first.url).port) });
    await see(page, 'Open the whole URL');
  });
});

describe('the chart', () => {
  it('counts the rows that fulfil the filter, and moves the slider by a click or a key', async () => {
    const { page } = await open();
    await page.getByLabel('Filter').fill('done = false');
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'Chart' }).click();
    await see(page, '121 points');
    const chart = page.getByLabel('Point of the chart');
    const moment = page.getByLabel('Moment', { exact: true });
    await chart.click({ position: { x: (await chart.boundingBox())!.width * 0.75, y: 20 } });
    expect(await moment.inputValue()).toBe('2');
    expect(await chart.getAttribute('aria-valuetext')).toMatch(/#2, rows 249$/);
    await page.keyboard.press('Home');
    expect(await moment.inputValue()).toBe('1');
    await page.keyboard.press('ArrowRight');
    expect([await chart.getAttribute('aria-valuenow'), await moment.inputValue()]).toEqual(['1', '1']);
  });

  it('can be stopped, and drawn again', async () => {
    const { page } = await open();
    await page.route('**/series?*', () => undefined, { times: 1 });
    await Promise.all([page.waitForRequest('**/series?*'), page.getByRole('button', { name: 'Chart' }).click()]);
    await page.getByRole('button', { name: 'Stop' }).click();
    await see(page, 'Stopped before the newest batch');
    await page.getByRole('button', { name: 'Draw again' }).click();
    await see(page, '121 points');
  });
});

describe('the SQL tab', () => {
  const sql = sqlOn(describeSchema({ tables }));

  async function run(page: Page, text: string): Promise<void> {
    await page.getByRole('button', { name: 'SQL' }).click();
    await page.getByLabel('Statement').fill(text);
    await page.keyboard.press('Control+Enter');
  }

  it('follows the slider and the program, and keeps its statement in the address', async () => {
    const { page, store } = await open({ sql });
    await run(page, 'select count(*) as n from tasks');
    await rowOf(page, '249').waitFor();
    await page.keyboard.type(' where');
    await page.getByRole('slider').press('ArrowLeft');
    await rowOf(page, '250').waitFor();
    expect(await page.getByLabel('Statement').inputValue()).toBe('select count(*) as n from tasks where');
    await page.keyboard.press('End');
    store.transact((tx) => tx.tasks.delete('t0009'));
    await rowOf(page, '248').waitFor();
    await page.reload();
    await rowOf(page, '248').waitFor();
  });

  it('shows values, names and refusals as text, and only the first rows', async () => {
    const { page } = await open({ sql });
    await run(page, 'select title as "<img src=x>" from tasks');
    await see(page, 'The first 200 rows');
    expect(await page.locator('th').textContent()).toBe('<img src=x>');
    await rowOf(page, HOSTILE).waitFor();
    expect(await page.locator('img').count()).toBe(0);
    await run(page, 'select "<img src=x>" from tasks');
    await see(page, 'line 1, column 8: there is no column <img src=x>');
    expect(await page.locator('img, tbody').count()).toBe(0);
    await run(page, `select '${'é'.repeat(3000)}'`);
    await see(page, 'too long for this page');
  });

  it('draws a line for each number, whose name is text', async () => {
    const { page } = await open({ sql });
    await run(page, 'select count(*) as "<img src=x>", max(priority) as top from tasks');
    await page.getByRole('button', { name: 'Chart' }).click();
    await see(page, '121 points, 1 second apart');
    expect(await page.locator('.legend').textContent()).toMatch(/#3<img src=x> 249top 99$/);
    expect([await page.locator('.plot path').count(), await page.locator('img').count()]).toEqual([2, 0]);
    await run(page, 'select max(title) from tasks');
    await see(page, 'no numbers to draw');
  });

  it('says what to do where there is no parser', async () => {
    const { page } = await open();
    await page.getByRole('button', { name: 'SQL' }).click();
    await see(page, 'Run "memoir studio ./data"');
  });
});

const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const firstCell = (page: Page) => page.locator('tbody td').first().textContent();

/** Goes to a place, as a pasted link does. */
async function goTo(page: Page, hash: string): Promise<void> {
  await page.goto(new URL(`#${hash}`, page.url()).href);
}

describe('Undo', () => {
  it('undoes once if the second click of a double click comes before the answer', async () => {
    const { page, store } = await open({ allowUndo: true });
    const answer = Promise.withResolvers<void>();
    let requests = 0;
    await page.route('**/undo?*', async (route) => {
      requests++;
      await answer.promise;
      await route.continue();
    });
    await click(page, 'Open batch');
    await page.getByRole('button', { name: 'Undo' }).dblclick();
    await page.keyboard.press('Enter');
    answer.resolve();
    await see(page, 'Batch #4');
    expect([requests, store.head]).toEqual([1, 4]);
  });

  it('undoes once if the second click comes after the answer, and redoes with a new click', async () => {
    const { page, store } = await open({ allowUndo: true });
    await click(page, 'Open batch');
    await click(page, 'Undo');
    await see(page, 'Batch #4');
    const undo = page.getByRole('button', { name: 'Undo' });
    await undo.hover();
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    await page.waitForTimeout(300);
    expect(store.head).toBe(4);
    await undo.click();
    await see(page, 'Undone by batch 5');
  });

  it('can be clicked again after it has failed', async () => {
    const { page, store } = await open({ allowUndo: true });
    await page.route('**/undo?*', (route) => route.abort('internetdisconnected'), { times: 1 });
    await click(page, 'Open batch');
    await click(page, 'Undo');
    await see(page, 'The program does not answer.');
    expect(store.head).toBe(3);
    await click(page, 'Undo');
    await see(page, 'Undone by batch 4');
  });

  it.each(['the same page', 'a reloaded page'])('finds its own undo after a lost response, on %s', async (where) => {
    const { page, store } = await open({ allowUndo: true });
    const loseResponse = (route: Route) => route.fetch().then(() => route.abort('internetdisconnected'));
    await page.route('**/undo?*', loseResponse, { times: 1 });
    await click(page, 'Open batch');
    await click(page, 'Undo');
    await see(page, 'The program does not answer.');
    if (where === 'a reloaded page') await page.reload();
    await click(page, 'Undo');
    await see(page, 'Batch 3 has already been undone, by batch 4.');
    await see(page, 'Batch #4');
    expect(store.head).toBe(4);
  });
});

describe('while the network is cut', () => {
  const count = 'view=sql&sql=select count(*) from tasks';

  it.each([
    { part: 'SQL', within: '.view', from: count, to: `${count}&at=2`, old: '249', now: '250' },
    {
      part: 'a query',
      within: '.view',
      from: 'view=query&name=size',
      to: 'view=query&name=size&at=2',
      old: '249',
      now: '250',
    },
    { part: 'a table', within: '.view', from: 'at=3', to: 'at=2', old: '249 rows', now: '250 rows' },
    { part: 'the log', within: '.view', from: 'view=log&at=1', to: 'view=log&actor=bob', old: 'ada', now: 'bob' },
    { part: 'a batch', within: 'aside', from: 'batch=3', to: 'batch=2', old: 't0002', now: 't0001' },
    { part: 'the header', within: '.time', from: 'at=3', to: 'at=2', old: 'ada', now: 'bob' },
  ])('$part shows an error in place of the old answer, and later the new one', async ({ within, ...step }) => {
    const sql = sqlOn(describeSchema({ tables }));
    const { page } = await open({ sql, queries: { size: (view) => [{ size: view.tasks.size }] } });
    const text = () => page.locator(within).innerText();
    await goTo(page, step.from);
    await expect.poll(text).toContain(step.old);
    await page.context().setOffline(true);
    await goTo(page, step.to);
    await expect.poll(text).toContain('The program does not answer.');
    expect(await text()).not.toContain(step.old);
    await page.context().setOffline(false);
    await expect.poll(text).toContain(step.now);
    expect(await text()).not.toContain('does not answer');
  });

  it('the open row and the sizes of the tables disappear, and return for the new moment', async () => {
    const { page } = await open();
    const panel = page.getByRole('complementary');
    await rowOf(page, 't0001').click();
    await panel.getByRole('definition').filter({ hasText: 'true' }).waitFor();
    await page.context().setOffline(true);
    await page.getByRole('slider').fill('1');
    await panel.getByText('The program does not answer.').waitFor();
    expect(await panel.getByRole('definition').count()).toBe(0);
    await page.locator('nav', { hasNotText: '249' }).waitFor();
    await page.context().setOffline(false);
    await panel.getByRole('definition').filter({ hasText: 'false' }).waitFor();
    await page.locator('nav', { hasText: '250' }).waitFor();
  });
});

/** Holds back the requests of a kind. The result lets them go on, and later ones too. */
async function hang(page: Page, name: string): Promise<() => void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  await page.route(`**/${name}?*`, (route) => promise.then(() => route.continue()));
  return resolve;
}

/** Waits until the first element for a selector is drawn with this opacity, including that of its ancestors. */
async function seeOpacity(page: Page, selector: string, opacity: number): Promise<void> {
  const script = `{
    let opacity = 1;
    for (let node = document.querySelector('${selector}'); node !== null; node = node.parentElement)
      opacity *= getComputedStyle(node).opacity;
    opacity;
  }`;
  await expect.poll(() => page.evaluate<number>(script), { timeout: 15_000 }).toBe(opacity);
}

const DIMMED = 0.35;

describe('while a request hangs', () => {
  it.each([
    { request: 'rows', hash: 'name=tasks', content: 'tbody td' },
    { request: 'rows', hash: 'name=tasks', content: 'footer span' },
    { request: 'sql', hash: 'view=sql&sql=select count(*) from tasks', content: 'tbody td' },
    { request: 'query', hash: 'view=query&name=size', content: '.result span' },
    { request: 'batches', hash: 'view=log', content: '.batches li' },
    { request: 'row', hash: `row=${keyToText('t0001')} tasks`, content: 'aside dd' },
    { request: 'batch', hash: 'batch=3', content: '.changes li' },
    { request: 'moment', hash: 'name=tasks', content: '.line time' },
    { request: 'moment', hash: 'name=tasks', content: 'nav small' },
  ])('the old answer to $request is dimmed: $content', async ({ request, hash, content }) => {
    const sql = sqlOn(describeSchema({ tables }));
    const { page } = await open({ sql, queries: { size: (view) => view.tasks.size } });
    await goTo(page, hash);
    await page.reload();
    await page.locator(content).first().waitFor();
    const release = await hang(page, request);
    await goTo(page, `${hash.replace('batch=3', 'batch=2')}&at=2`);
    await seeOpacity(page, content, DIMMED);
    await seeOpacity(page, '.position', 1);
    release();
    await seeOpacity(page, content, 1);
  });

  it('the rows are also dimmed if a new batch has changed the offset', async () => {
    const { page, store } = await open();
    const release = await hang(page, 'rows');
    store.transact((tx) => tx.tasks.delete('t0000'));
    await seeOpacity(page, 'tbody td', DIMMED);
    await seeOpacity(page, '.line time', 1);
    release();
    await seeOpacity(page, 'tbody td', 1);
  });

  it('the rows that a search has found so far are not dimmed', async () => {
    const { page } = await open();
    const found = { rows: [{ key: 'a', fields: [['id', 'found']] }], size: 249, searched: 10, next: 'rest' };
    const first = Promise.withResolvers<Route>();
    await page.route('**/rows?*', first.resolve);
    await goTo(page, 'where=found');
    await seeOpacity(page, 'tbody td', DIMMED);
    await (await first.promise).fulfill({ json: found });
    await rowOf(page, 'found').waitFor();
    await seeOpacity(page, 'tbody td', 1);
  });
});

describe('after an erasure', () => {
  const ROW = `row=${keyToText('secret key')} notes`;

  async function openSecret(hash: string) {
    const notes = table(t.strict({ id: t.string, text: t.string }), { primaryKey: 'id' });
    const store = createStore({ tables: { notes } });
    store.transact((tx) => tx.notes.insert({ id: 'other', text: 'public' }));
    store.transact((tx) => tx.notes.insert({ id: 'secret key', text: 'secret '.repeat(1000) }));
    const handler = inspector(store, {
      queries: { byKey: (view) => [Object.fromEntries([...view.notes.scan()].map(({ id, text }) => [id, text]))] },
    });
    const page = await visit((await serve(handler)).url);
    await goTo(page, hash);
    return { page, erase: () => store.erase({ table: 'notes', key: 'secret key' }) };
  }

  it.each([ROW, 'batch=2', 'view=query&name=byKey'])(
    'no dialog, heading or column keeps the text: %s',
    async (hash) => {
      const { page, erase } = await openSecret(hash);
      await click(page, 'Show all');
      await page.getByRole('dialog').getByText('secret').waitFor();
      await erase();
      await see(page, 'The dialog was closed');
      await page.locator('body', { hasNotText: 'secret' }).waitFor();
      await page.locator('body:not(:has(.invalid))').waitFor();
    },
  );

  it('a value that was on its way is not shown', async () => {
    const { page, erase } = await openSecret(ROW);
    const loading = Promise.withResolvers<Route>();
    await page.route('**/value?*', loading.resolve);
    await click(page, 'Show all');
    const route = await loading.promise;
    const response = await route.fetch();
    await erase();
    await see(page, 'The row does not exist');
    await route.fulfill({ response });
    await see(page, 'The value may have changed');
    expect(await page.locator('dialog').count()).toBe(0);
  });

  it.each([
    { request: 'rows', hash: 'name=notes', content: 'tbody td' },
    { request: 'batches', hash: 'view=log', content: '.batches li' },
    { request: 'row', hash: ROW, content: 'aside h2' },
    { request: 'batch', hash: 'batch=2', content: 'aside .when' },
    { request: 'moment', hash: 'name=notes', content: '.line time' },
  ])('the old answer to $request is hidden while the new one hangs', async ({ request, hash, content }) => {
    const { page, erase } = await openSecret(hash);
    await page.locator(content).first().waitFor();
    const release = await hang(page, request);
    await erase();
    await seeOpacity(page, content, 0);
    release();
    await seeOpacity(page, content, 1);
    expect(await page.locator('body').textContent()).not.toContain('secret');
  });
});

describe('the back button', () => {
  it.each([
    { hash: 'name=tasks', label: 'Filter', texts: ['t0010', 't0020'], list: 'tbody' },
    { hash: 'view=log', label: 'Actor', texts: ['bob', 'ada'], list: '.batches' },
  ])('restores the box "$label" while it has the focus', async ({ hash, label, texts, list }) => {
    const { page } = await open();
    const box = page.getByLabel(label);
    const seeOnly = (text: string) =>
      page.locator(list, { hasText: text, hasNotText: texts.find((other) => other !== text)! }).waitFor();
    await goTo(page, hash);
    for (const text of texts) {
      await box.fill(text);
      await box.press('Enter');
      await seeOnly(text);
    }
    await page.goBack();
    await seeOnly(texts[0]!);
    expect(await box.inputValue()).toBe(texts[0]);
    await box.fill('half typed');
    await goTo(page, `${new URL(page.url()).hash.slice(1)}&at=2`);
    await page.locator('.position', { hasText: '#2 of' }).waitFor();
    expect(await box.inputValue()).toBe('half typed');
  });

  it('returns to a batch while the next one is still loading', async () => {
    const { page } = await open();
    await goTo(page, 'batch=3');
    await see(page, 'Batch #3');
    const loading = Promise.withResolvers<Route>();
    await page.route('**/batch?at=2', loading.resolve);
    await goTo(page, 'batch=2');
    const route = await loading.promise;
    await page.goBack();
    await Promise.all([page.waitForResponse('**/batch?at=3'), route.continue()]);
    await see(page, 'Batch #3');
  });
});

describe('the pages of a table', () => {
  it.each(['', 'index=byPriority&reverse=true', 'sort=title', 'where=done = false'])(
    'are in the link, with "%s"',
    async (listing) => {
      const { page } = await open();
      await goTo(page, listing);
      await page.reload();
      await see(page, '1 to 100 of');
      await click(page, 'Next');
      await see(page, 'Page 2: 100 of 249 rows');
      const second = await page.locator('tbody').textContent();
      await click(page, 'Next');
      await see(page, 'Page 3');
      const third = await page.locator('tbody').textContent();
      await page.reload();
      await see(page, 'Page 3');
      expect(await page.locator('tbody').textContent()).toBe(third);
      await click(page, 'Previous');
      await see(page, 'Page 2');
      expect(await page.locator('tbody').textContent()).toBe(second);
    },
  );

  it('begin again with another filter, order or table, and the back button returns to the page', async () => {
    const { page } = await open();
    await see(page, '1 to 100 of 249 rows');
    await click(page, 'Next');
    const changes = [
      () =>
        page
          .getByLabel('Filter')
          .fill('Task')
          .then(() => page.keyboard.press('Enter')),
      () => click(page, 'priority'),
      () => page.getByRole('button', { name: 'stock' }).click(),
    ];
    for (const change of changes) {
      await see(page, 'Page 2');
      expect(await firstCell(page)).toBe('t0101');
      await change();
      await see(page, /^1 to \d+ of/);
      await page.goBack();
    }
  });

  it('turn only once while the next page is loading', async () => {
    const { page } = await open();
    await see(page, '1 to 100 of 249 rows');
    const loading = Promise.withResolvers<Route>();
    await page.route('**/rows?*', loading.resolve, { times: 1 });
    await page.getByRole('button', { name: 'Next' }).dblclick();
    await (await loading.promise).continue();
    await see(page, 'Page 2');
    expect([await firstCell(page), page.url()]).toEqual(['t0101', expect.not.stringContaining('%2C')]);
  });

  it('are described correctly at an earlier moment', async () => {
    const notes = table(t.strict({ id: t.number }), { primaryKey: 'id' });
    const store = createStore({ tables: { notes } });
    for (const [from, length] of [
      [0, 10],
      [200, 45],
      [10, 190],
    ] as const)
      store.transact((tx) => Array.from({ length }, (_, i) => tx.notes.insert({ id: from + i })));
    const page = await visit((await serve(inspector(store))).url);
    await click(page, 'Next');
    await see(page, 'Page 2: 100 of 245 rows');
    await page.getByRole('slider').fill('2');
    await see(page, 'Page 2: 45 of 55 rows');
    await page.getByRole('slider').fill('1');
    await see(page, 'This page is empty at this moment.');
    await click(page, 'Previous');
    await see(page, '1 to 10 of 10 rows');
  });
});

describe('a live list that is sorted newest first', () => {
  const OUTDATED = 'These rows are out of date.';

  async function openNewestFirst(hash: string) {
    const { page, store } = await open({
      sql: sqlOn(describeSchema({ tables })),
      queries: { newest: (view) => [...view.tasks.scan()].toReversed().slice(0, 50) },
    });
    await goTo(page, hash);
    await expect.poll(() => firstCell(page)).toBe('t0249');
    const add = (id: string) =>
      store.transact((tx) => tx.tasks.insert({ id, title: 'New', priority: 1, done: false, note: undefined }));
    return { page, store, add };
  }

  it.each(['reverse=true', 'view=query&name=newest', 'view=sql&sql=select * from tasks order by id desc'])(
    'keeps selected text in place, and offers the current rows: %s',
    async (hash) => {
      const { page, add } = await openNewestFirst(hash);
      const cell = page.getByText('Task 245', { exact: true });
      await cell.selectText();
      const box = await cell.boundingBox();
      add('u1');
      await see(page, OUTDATED);
      expect([await cell.boundingBox(), await page.evaluate('String(getSelection())')]).toEqual([box, 'Task 245']);
      await click(page, 'Show the current rows');
      await rowOf(page, 'u1').waitFor();
      expect(await page.getByText(OUTDATED).count()).toBe(0);
    },
  );

  it.each([
    'reverse=true',
    'view=query&name=newest',
    'view=sql&sql=select * from tasks order by id desc',
    'view=sql&sql=select done, title from tasks order by id desc',
  ])('keeps the rows that the user has scrolled to, and follows again at the top: %s', async (hash) => {
    const { page, add } = await openNewestFirst('reverse=true');
    await goTo(page, hash);
    await page.reload();
    const cell = page.getByText('Task 205', { exact: true });
    await cell.scrollIntoViewIfNeeded();
    const box = await cell.boundingBox();
    for (let i = 0; i < 120; i++) add(`u${i}`);
    await see(page, OUTDATED);
    expect(await cell.boundingBox()).toEqual(box);
    await page.evaluate(`document.querySelector('.grid').scrollTop = 0`);
    add('v');
    await rowOf(page, 'New').first().waitFor();
  });

  it.each(['reverse=true', 'view=query&name=newest'])('updates scrolled rows that do not move: %s', async (hash) => {
    const { page, store } = await openNewestFirst(hash);
    await rowOf(page, 't0205').scrollIntoViewIfNeeded();
    store.transact((tx) => tx.tasks.update('t0205', { title: 'Changed in place' }));
    await rowOf(page, 'Changed in place').waitFor();
  });

  it.each([
    { hash: 'reverse=true', line: 'tbody tr:first-child', offer: OUTDATED },
    { hash: 'view=log', line: '.batches li:first-child button', offer: 'Newer batches' },
  ])('keeps the focused line in place until Esc: $hash', async ({ hash, line, offer }) => {
    const { page, add } = await openNewestFirst('reverse=true');
    await goTo(page, hash);
    await page.locator(line).focus();
    const text = await page.locator(':focus').textContent();
    add('u1');
    await see(page, offer);
    expect(await page.locator(`${line}:focus`).textContent()).toBe(text);
    await page.keyboard.press('Escape');
    add('u2');
    await page.locator(line, { hasText: 'u2' }).waitFor();
  });

  it('keeps the open batch in place in the log, and offers the newer ones', async () => {
    const { page, add } = await openNewestFirst('reverse=true');
    await goTo(page, 'view=log&batch=2');
    const line = page.locator('li[aria-current=true]');
    await line.waitFor();
    const box = await line.boundingBox();
    add('u1');
    await page.getByRole('button', { name: 'Newer batches' }).waitFor();
    expect(await line.boundingBox()).toEqual(box);
  });

  it('shows all rows again when the filter is emptied, while the box still has the focus', async () => {
    const { page } = await openNewestFirst('reverse=true');
    await goTo(page, 'reverse=true&where=id = t0007');
    await expect.poll(() => firstCell(page)).toBe('t0007');
    await page.getByRole('searchbox').first().fill('');
    await expect.poll(() => firstCell(page)).toBe('t0249');
  });

  it('says that it is loading while the network gives no answer', async () => {
    const { page } = await openNewestFirst('reverse=true');
    const held: Route[] = [];
    await page.route('**/rows?*', (route) => void held.push(route));
    await goTo(page, 'reverse=true&at=1');
    await page.locator('body.loading').waitFor();
    await page.unroute('**/rows?*');
    await page.locator('body:not(.loading)').waitFor();
    expect(held).not.toEqual([]);
  });

  it('keeps the open row in place, also when another is opened, and follows again when it is closed', async () => {
    const { page, store, add } = await openNewestFirst('reverse=true');
    await rowOf(page, 't0245').click();
    await page.locator('tr[aria-selected=true]').waitFor();
    store.transact((tx) => tx.tasks.update('t0245', { title: 'Changed in place' }));
    await rowOf(page, 'Changed in place').waitFor();
    add('u1');
    await see(page, OUTDATED);
    await rowOf(page, 't0244').click();
    await page.locator('tr[aria-selected=true]', { hasText: 't0244' }).waitFor();
    expect(await firstCell(page)).toBe('t0249');
    await click(page, 'Close');
    await rowOf(page, 'u1').waitFor();
    add('u2');
    await rowOf(page, 'u2').waitFor();
  });

  it('does not keep a selected row when the user moves through time, or when the row is erased', async () => {
    const store = createStore({ tables: { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
    store.transact((tx) => tx.notes.insert({ id: 'n1' }));
    const page = await visit(`${(await serve(inspector(store))).url}#reverse=true`);
    await rowOf(page, 'n1').click();
    store.transact((tx) => tx.notes.insert({ id: 'n2' }));
    await see(page, OUTDATED);
    await page.getByRole('slider').fill('0');
    await see(page, 'The table is empty at this moment.');
    await page.keyboard.press('End');
    await rowOf(page, 'n1').waitFor();
    await store.erase({ table: 'notes', key: 'n1' });
    await rowOf(page, 'n1').waitFor({ state: 'detached' });
  });
});
