import * as t from 'io-ts';
import { createStore, describeSchema, openStore, table } from 'memoir';
import { inspector, type InspectorHandler } from 'memoir/inspector';
import { chromium, type Browser, type Page } from 'playwright';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { serve, sqlOn } from '../../../support/stores/inspected-store.js';

const Item = t.strict({ id: t.number, prio: t.union([t.number, t.null]), text: t.string, data: t.unknown });
const tables = { items: table(Item, { primaryKey: 'id' }) };
const events = { Noted: t.strict({ text: t.string }) };
const LONG = 'word '.repeat(600);

/** In Paris, the third and the fourth are both 02:30, since the clocks go back. */
const TIMES = ['10-24T21:59:59.250', '10-24T22:00:00.750', '10-25T00:30', '10-25T01:30', '10-25T03:00', '10-25T03:00'];

let browser: Browser;

beforeAll(async () => {
  browser = await chromium.launch({
    executablePath: process.env['CHROMIUM'] ?? '/usr/bin/chromium',
    args: ['--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-component-update'],
  });
});

afterAll(async () => browser.close());

/** Batch 1 inserts 250 items, batch 2 changes the first one, and batch 3 has 150 events. */
async function open(hash = ''): Promise<Page> {
  let now = 0;
  const store = createStore({ tables, events, clock: () => now });
  const dataWith = (n: number) => ({ a: { b: { c: { d: { e: n } } } } });
  for (const [i, time] of TIMES.entries()) {
    now = Date.parse(`2026-${time}Z`);
    store.transact((tx) => {
      if (i === 0)
        for (let id = 0; id < 250; id++)
          tx.items.insert({ id, prio: id % 8 || null, text: id === 0 ? `${LONG}old` : 'z', data: dataWith(1) });
      else if (i === 1) tx.items.update(0, { text: `${LONG}new`, data: dataWith(2) });
      else for (let n = 1; n <= 150; n++) tx.emit('Noted', { text: n === 150 ? `${LONG}end` : `note ${n}` });
    });
  }
  const sql = sqlOn(describeSchema({ tables }));
  return visit(inspector(store, { sql, queries: { all: (db) => db.items.scan() } }), hash);
}

async function visit(handler: InspectorHandler, hash = ''): Promise<Page> {
  const { url } = await serve(handler);
  const page = await browser.newPage({ viewport: { width: 1200, height: 700 }, timezoneId: 'Europe/Paris' });
  const problems: Error[] = [];
  page.on('pageerror', (error) => problems.push(error));
  onTestFinished(async () => {
    await page.close();
    expect(problems).toEqual([]);
  });
  await page.goto(url + hash);
  return page;
}

const see = (page: Page, text: string) => page.getByText(text).first().waitFor();
const click = (page: Page, name: string) => page.getByRole('button', { name }).click();

async function enter(page: Page, label: string, text: string): Promise<void> {
  await page.getByLabel(label).fill(text);
  await page.keyboard.press('Enter');
}

it('names the fields of the table for a misspelt one, in the rows and the chart', async () => {
  const page = await open('#chart=1');
  await enter(page, 'Filter', 'pri = 1');
  const problem = 'there is no field pri; the fields are id, prio, text, data';
  for (const part of ['.grid', '.chart']) await page.locator(part).getByText(problem).waitFor();
});

it('filters the past by the fields that it shows there, after a release has dropped one', async () => {
  const medium = new BlockMedium();
  const log = () => sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'test', writers: 'many' });
  const old = await openStore({ tables, log: log(), retain: 'all' });
  await old.transact((tx) => tx.items.insert({ id: 1, prio: 1, text: 'a', data: 0 }));
  await old.close();
  const items = table(t.strict({ id: t.number, text: t.string }), { primaryKey: 'id' });
  await using store = await openStore({
    tables: { items },
    log: log(),
    retain: 'all',
    drop: ['items.prio', 'items.data'],
  });
  const { get } = await serve(inspector(store));
  const { rows } = await get('rows', { table: 'items', at: 1, where: 'text = a' });
  expect(rows[0]!.fields.map(([name]) => name)).toEqual(['id', 'text']);
  await expect(get('rows', { table: 'items', at: 1, where: 'prio = 1' })).rejects.toThrow('the fields are id, text');
  await expect(get('find', { table: 'items', where: 'prio = 1' })).rejects.toThrow('the fields are id, text');
});

it('shows where a row has changed, and says what a sort ignores', async () => {
  const page = await open('#sort=text');
  await see(page, 'very long texts');
  await page.locator('tbody tr').first().click();
  await expect
    .poll(() => page.locator('.history .change').allTextContents())
    .toEqual([
      'text… " word word word old", 3,003 charactersShow all → … " word word word new", 3,003 charactersShow all',
      'data.a.b.c.d.e1 → 2',
    ]);
});

it('leads to all events of a batch, and to the whole of each', async () => {
  const page = await open('#view=log&batch=3');
  await see(page, 'and 147 more events');
  await page.getByRole('button', { name: 'More events', exact: true }).click();
  await see(page, 'note 149');
  expect(await page.locator('aside .event').count()).toBe(150);
  await click(page, 'Show all');
  expect(await page.locator('dialog pre').textContent()).toContain('word end');
});

it('leads to the whole result of a query', async () => {
  const page = await open('#view=query&name=all');
  await see(page, 'The first 200 of 250 items');
  await click(page, 'Show all');
  expect(await page.locator('dialog pre').textContent()).toContain('"id": 249');
});

it('goes to the batch of each time that it shows, and refuses what is no time or batch', async () => {
  const page = await open('#view=log');
  const goTo = async (text: string, offset: number) => {
    await enter(page, 'Go to batch or time', text);
    await page.locator('.position', { hasText: `#${offset} of` }).waitFor();
  };
  await page.locator('.batches time').first().waitFor();
  const times = (await page.locator('.batches time').allTextContents()).toReversed();
  expect(times.slice(2, 4)).toEqual(['2026-10-25 02:30:00.000', '2026-10-25 02:30:00.000+0100']);
  for (const offset of [1, 2, 3, 4]) await goTo(times[offset - 1]!, offset);
  await goTo('2026-10-25', 1);
  await goTo(times[4]!, 6);
  await see(page, '2 batches have this time');
  for (const text of ['2026-02-30 10:00', 'ticket 5', '2026-10-25 25:00', '1,2']) {
    await enter(page, 'Go to batch or time', text);
    await see(page, `${text} is no time`);
  }
  await enter(page, 'Go to batch or time', '#7');
  await see(page, 'There is no batch 7: enter 0 to 6.');
  await goTo('2', 2);
  expect(await page.locator('.message').isHidden()).toBe(true);
});

it('draws a line for each group, with all digits of its number', async () => {
  const sql = 'select prio, min(0.0001) as n from items group by prio order by prio';
  const page = await open(`#${new URLSearchParams({ view: 'sql', chart: '1', sql }).toString()}`);
  await see(page, 'Click on one to go there');
  expect(await page.locator('.legend').textContent()).toMatch(/prio is null · n 0.0001prio = 1 .*prio = 7 · n 0.0001$/);
  expect(await page.locator('.plot path').count()).toBe(8);
  await page.getByLabel('Interval').selectOption('By second');
  await see(page, 'Only the newest part');
});

it('says that a long text differs in more places, and leads to both values, in the history and the batch', async () => {
  const store = createStore({ tables });
  const texts = [`Dear ${LONG}100`, `Hiya ${LONG}900`] as const;
  store.transact((tx) => tx.items.insert({ id: 1, prio: 1, text: texts[0], data: 0 }));
  store.transact((tx) => tx.items.update(1, { prio: 2, text: texts[1] }));
  store.transact((tx) => tx.items.update(1, { text: '' }));
  const page = await visit(inspector(store), '#batch=2');
  for (const list of ['.changes', '.history [data-key="2"]']) {
    await page.locator(list).getByText('More differs').waitFor();
    for (const [i, text] of texts.entries()) {
      await page.locator(list).getByText('Show all').nth(i).click();
      expect(await page.locator('dialog pre').textContent()).toBe(text);
      await page.keyboard.press('Escape');
      await page.locator('dialog').waitFor({ state: 'detached' });
    }
    await page.locator('tbody td').first().click();
  }
});

it('says why a list of events or batches ends, or is empty', async () => {
  const store = createStore({ tables, events });
  for (const stream of ['gone', 'part', 'part', 'whole'])
    store.transact((tx) => tx.emit('Noted', { text: '' }, { stream }));
  store.compact(3);
  const page = await visit(inspector(store));
  const lists = [
    ['view=streams&name=gone', 0, 'Older events are no longer retained.'],
    ['view=log', 2, 'Older batches are no longer retained.'],
    ['view=log&event=Notd', 0, 'there is no event type Notd; the store defines Noted'],
    ['view=log&actor=ada', 0, 'Older batches are no longer retained.'],
    ['view=streams&name=part&event=Noted', 1, 'Older events are no longer retained.'],
    ['view=streams&name=whole&at=3', 0, 'No events up to this moment.'],
  ] as const;
  for (const [hash, count, end] of lists) {
    await page.evaluate(`location.hash = '${hash}'`);
    await page.locator('.batches + p', { hasText: end }).waitFor();
    expect(await page.locator('.batches li').count(), hash).toBe(count);
  }
});

it('shows the times of SQL in UTC, so that they can be pasted into a statement', async () => {
  const time = '2026-11-01T10:00:00.250Z';
  const dated = { tasks: table(z.object({ id: z.string(), due: z.date() }), { primaryKey: 'id' }) };
  const store = createStore({ tables: dated, clock: () => Date.parse(time) });
  store.transact((tx) => tx.tasks.insert({ id: 'a', due: new Date(time) }));
  const sql = `select due, 1 as n from tasks where due = '${time}'`;
  const hash = `#${new URLSearchParams({ view: 'sql', chart: '1', sql }).toString()}`;
  const page = await visit(inspector(store, { sql: sqlOn(describeSchema({ tables: dated })) }), hash);
  await page.locator('td').getByText(time, { exact: true }).waitFor();
  await page.locator('.legend').getByText(`${time} #1`).waitFor();
});

it('leaves the history of a busy row alone while it is read, and leads to the newer changes', async () => {
  const store = createStore({ tables });
  const change = (count: number) => {
    for (let i = 0; i < count; i++)
      store.transact((tx) => tx.items.put({ id: 1, prio: store.head, text: '', data: 0 }));
    return page.locator('aside dd', { hasText: new RegExp(`^${store.head - 1}$`) }).waitFor({ state: 'attached' });
  };
  store.transact((tx) => tx.items.insert({ id: 1, prio: 0, text: '', data: 0 }));
  const page = await visit(inspector(store));
  await page.locator('tbody td').first().click();
  await change(120);
  const entry = page.locator('.history [data-key="30"] ins');
  await entry.selectText();
  const box = await entry.boundingBox();
  await change(150);
  expect([await page.evaluate('String(getSelection())'), await entry.boundingBox()]).toEqual(['29', box]);
  await click(page, 'Newer changes');
  await page.locator('.history [data-key="271"]').waitFor();
});
