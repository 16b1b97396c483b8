import * as t from 'io-ts';
import { event, openStore, table, type Tables } from 'memoir';
import { inspector } from 'memoir/inspector';
import { fileLog } from 'memoir/log/file';
import { chromium, type Browser, type Page } from 'playwright';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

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

/** Opens the log in `memoir studio`, and then deploys a release that adds a table and writes one batch. */
async function deployWhileOpen(...options: readonly string[]): Promise<Page> {
  const dir = testFolder();
  await tasks.writeTasks(dir);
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
