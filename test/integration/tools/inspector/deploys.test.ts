import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

import * as t from 'io-ts';
import { event, openStore, table, type Tables } from 'memoir';
import { inspector } from 'memoir/inspector';
import { fileLog } from 'memoir/log/file';
import { chromium, type Browser, type Page } from 'playwright';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { memoirIn } from '../../../../cli/test/support/memoir.js';
import * as tasks from '../../../../cli/test/support/task-store.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { serve } from '../../../support/stores/inspected-store.js';

const shops = table(t.strict({ name: t.string }), { primaryKey: 'name' });
let browser: Browser;

beforeAll(async () => {
  browser = await chromium.launch({
    executablePath: process.env['CHROMIUM'] ?? '/usr/bin/chromium',
    args: ['--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-component-update'],
  });
});

afterAll(async () => browser.close());

async function openStudio(dir: string, ...options: readonly string[]): Promise<Page> {
  const interrupted = new AbortController();
  const url = await new Promise<string>((resolve) => {
    const ended = memoirIn({ signal: interrupted.signal, onWrite: resolve }, 'studio', dir, ...options);
    onTestFinished(async () => {
      interrupted.abort();
      await ended;
    });
  });
  const page = await browser.newPage();
  onTestFinished(() => page.close());
  await page.goto(url);
  return page;
}

/** Opens the log in `memoir studio`, and then deploys a release that adds a table and writes one batch. */
async function deployWhileOpen(...options: readonly string[]): Promise<Page> {
  const dir = testFolder();
  await tasks.writeTasks(dir);
  const page = await openStudio(dir, ...options);
  await page.getByRole('button', { name: 'Log' }).click();
  await page.locator('select[aria-label=Table]').selectOption('stock');
  await page.locator('.position', { hasText: '#3 of 3' }).waitFor();
  expect(await page.locator('.outdated').isVisible()).toBe(false);
  const { tables, events, projections } = tasks;
  await using store = await openStore({ tables: { ...tables, shops }, events, projections, log: fileLog({ dir }) });
  await store.transact((tx) => tx.shops.insert({ name: 'paris' }));
  return page;
}

it("adds a deployed table to the open log's list, and keeps the chosen one", async () => {
  const page = await deployWhileOpen();
  await page.locator('option[value=shops]').waitFor({ state: 'attached', timeout: 50_000 });
  expect(await page.locator('select[aria-label=Table]').inputValue()).toBe('stock');
  expect(await page.locator('.outdated').isVisible()).toBe(false);
}, 90_000);

it('says that --definitions hide a deployed table, also on another screen', async () => {
  const page = await deployWhileOpen('--definitions', tasks.modulePath);
  await page.locator('.outdated', { hasText: /hide shops\. .* without --definitions/ }).waitFor();
  await page.getByRole('button', { name: 'Activity' }).click();
  expect(await page.locator('.outdated').isVisible()).toBe(true);
}, 90_000);

describe('a deploy that renames fields, adds one, and writes no row', () => {
  const before = { tables: { people: table(t.strict({ id: t.string, name: t.string }), { primaryKey: 'id' }) } };
  const people = table(t.strict({ login: t.string, fullName: t.string, city: t.string }), {
    primaryKey: 'login',
    fields: { login: { aliases: ['id'] }, fullName: { aliases: ['name'] }, city: { default: 'Paris' } },
  });
  const after = { tables: { people } };

  async function openFirstRelease(dir: string) {
    const store = await openStore({ ...before, log: fileLog({ dir }) });
    onTestFinished(() => store.close());
    await store.transact((tx) => tx.people.insert({ id: 'ada', name: 'Ada' }));
    return store;
  }

  async function seeNames(page: Page, selector: string, names: readonly string[]): Promise<void> {
    await expect.poll(() => page.locator(selector).allTextContents(), { timeout: 40_000 }).toEqual(names);
  }

  it('changes the columns and the open row in memoir studio', async () => {
    const dir = testFolder();
    const first = await openFirstRelease(dir);
    const page = await openStudio(dir);
    await page.locator('tbody tr').click();
    await seeNames(page, 'dt', ['id', 'name']);
    await first.close();
    await using _second = await openStore({ ...after, log: fileLog({ dir }) });
    await seeNames(page, 'th', ['login', 'fullName', 'city']);
    await seeNames(page, 'dt', ['login', 'fullName', 'city']);
  });

  it('changes the columns, the open batch and the queries in a mounted inspector', async () => {
    const dir = testFolder();
    const first = await openFirstRelease(dir);
    let handler = inspector(first, { allow: true });
    const server = createServer((request, response) => handler(request, response)).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const page = await browser.newPage();
    onTestFinished(() => page.close());
    await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/#batch=1`);
    await seeNames(page, '.change .name', ['id', 'name']);
    await page.getByLabel('Filter').fill('half typed');
    server.closeAllConnections();
    await first.close();
    await using second = await openStore({ ...after, log: fileLog({ dir }) });
    handler = inspector(second, { allow: true, queries: { size: (view) => view.people.size } });
    await seeNames(page, 'th', ['login', 'fullName', 'city']);
    await seeNames(page, '.change .name', ['login', 'fullName', 'city']);
    await page.getByRole('button', { name: 'size' }).waitFor();
    expect(await page.getByLabel('Filter').inputValue()).toBe('half typed');
  });
});

it.each(['a folder', 'a shared log'])(
  'names what a reader of %s hides, but no name of an earlier release',
  async (kind) => {
    const [dir, medium] = [testFolder(), new BlockMedium()];
    const shared = () => sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'test', writers: 'many' });
    const log = () => (kind === 'a folder' ? fileLog({ dir }) : shared());
    const optional = t.union([t.number, t.undefined]);
    const ticketsWith = (fields: t.Props) => table(t.strict({ id: t.string, ...fields }), { primaryKey: 'id' });
    const first = { tables: { tickets: ticketsWith({ old: optional }) } };
    const second = {
      tables: { tickets: ticketsWith({ prio: optional }), shops },
      events: { Closed: event(t.strict({}), { personal: [] }) },
    };
    const release = async (definitions: { tables: Tables }, id: string) => {
      await using store = await openStore({ ...definitions, log: log(), retain: 'all', onError: () => undefined });
      await store.transact((tx) => tx['tickets']!.insert({ id }));
      expect((await (await serve(inspector(store))).get('moment')).hidden).toEqual([]);
    };
    const read = async (definitions: { tables: Tables }) => {
      const store = await openStore({ ...definitions, log: log(), readOnly: true });
      onTestFinished(() => store.close());
      const { get } = await serve(inspector(store));
      return async (offset: number) => {
        await store.waitFor(offset);
        return (await get('moment')).hidden;
      };
    };
    await release(first, 'a');
    const older = await read(first);
    expect(await older(1)).toEqual([]);
    await release(second, 'b');
    const hidden = ['tickets.prio', 'shops', 'Closed'];
    expect([await older(2), await (await read(first))(2), await (await read(second))(2)]).toEqual([hidden, hidden, []]);
  },
);
