import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import { planRelease, readSnapshot } from '../../../../src/entries/index.js';
import { avro } from '../../../../src/entries/avro.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import type { Row, Store } from '../../../random/model/harness/store-types.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { deployingCluster } from '../../../support/state-machines/deploys.js';
import { openRelease, put, releaseFolder, rowsOf, rowsWith, type Work } from '../../../support/stores/releases.js';

type Step = (row: Row) => Row;

const wrong: Step = ({ euros, ...rest }) => ({ ...rest, cents: Number(euros) * 10 });
const reworded: Step = ({ euros, ...rest }) => ({ ...rest, cents: 10 * Number(euros) });
const right: Step = ({ euros, ...rest }) => ({ ...rest, cents: Number(euros) * 100 });
const further: Step = (row) => ({ ...row, cents: Number(row['cents']) * 10 });
const same: Step = (row) => row;

const first = { tables: { orders: rowsWith({ status: z.string(), euros: z.number() }) } };
const fields = { status: z.string(), cents: z.number() };
const numbered = (steps: readonly Step[]) => Object.fromEntries(steps.map((step, i) => [i + 2, step]));
const withSteps = (...steps: Step[]) => ({
  tables: { orders: rowsWith(fields) },
  migrate: { orders: numbered(steps) },
});

const ORDERS = ['a', 'b'].map((id) => ({ id, status: 'new', euros: 12 }));
const insert = put('orders', ...ORDERS);
const update = (patch: Row) => (store: Store) => store.transact((tx) => tx['orders']!.update('a', patch));
const send = update({ status: 'sent' });
const remove: Work = (store) => store.transact((tx) => tx['orders']!.delete('a'));
const save: Work = (store) => store.saveSnapshot();
const cents: Work = (store) => rowsOf('orders')(store).map((row) => row['cents']);
const refusal = { code: 'SchemaIncompatible', reason: 'StepEdited', table: 'orders', key: ['a'] };

describe.each([
  ['batches', [insert]],
  ['a snapshot', [insert, save]],
])('an edited step, with the old rows in %s,', (_, oldWork) => {
  async function deployed(...works: Work[]) {
    const folder = releaseFolder();
    await folder.run(first, ...oldWork);
    await folder.run(withSteps(wrong), ...works);
    return folder;
  }

  it.each([
    ['an update', [send]],
    ['an update of the wrong value', [update({ cents: 125 })]],
    ['a snapshot', [put('orders', { id: 'c', status: 'new', cents: 1 }), save]],
    ['an update and a snapshot', [send, save]],
  ])('is refused after %s, also by a plan', async (_name, works) => {
    const { run, log, bytes } = await deployed(...works);
    const stored = bytes();
    const { problems } = await planRelease({ ...withSteps(right), log });
    expect(problems).toEqual([expect.stringMatching(/row "a" another value of cents.*in a further step/)]);
    await expect(run(withSteps(right))).rejects.toMatchObject({ ...refusal, message: problems[0] });
    await expect(run(withSteps(right, further))).rejects.toMatchObject(refusal);
    expect(bytes()).toBe(stored);
    expect(await run(withSteps(reworded, further), cents)).toContain(1200);
  });

  it.each([
    ['no write', [], [1200, 1200]],
    ['an insert', [put('orders', { id: 'c', status: 'new', cents: 5 })], [1200, 1200, 5]],
    ['a deletion', [remove], [1200]],
    ['an update and a deletion', [send, remove], [1200]],
    ['a replacement', [remove, put('orders', { id: 'a', status: 'new', cents: 5 }), send], [5, 1200]],
    ['a repair of the updated row', [send, update({ cents: 1200 }), update({ cents: 1300 })], [1300, 1200]],
  ])('corrects the rows after %s', async (_name, works, expected) => {
    const { run } = await deployed(...works);
    expect(await run(withSteps(right), cents)).toEqual(expected);
  });

  it('may have another text, which does not hide a later correction', async () => {
    const { run } = await deployed(send, save, update({ cents: 7 }));
    expect(await run(withSteps(reworded), cents)).toEqual([7, 120]);
    await expect(run(withSteps(right))).rejects.toMatchObject(refusal);
  });

  it('may change only the rows that were not updated', async () => {
    const { run } = await deployed(send);
    const ofB: Step = (row) => (row['id'] === 'b' ? right(row) : wrong(row));
    expect(await run(withSteps(ofB), cents)).toEqual([120, 1200]);
  });

  it('is refused behind a later step, and under a new name of the table', async () => {
    const { run } = await deployed();
    await run(withSteps(wrong, same), send);
    const renamed = (...steps: Step[]) => ({
      tables: { sales: rowsWith(fields, { aliases: ['orders'] }) },
      migrate: { sales: numbered(steps) },
    });
    await expect(run(renamed(right, same))).rejects.toMatchObject({ ...refusal, table: 'sales' });
    await expect(run(withSteps(wrong, further))).rejects.toMatchObject(refusal);
    expect(await run(renamed(reworded, same), rowsOf('sales'))).toHaveLength(2);
  });

  it.each([
    ['updated', send],
    ['deleted', remove],
  ])('is refused if it changes the key of a row that was %s', async (_name, work) => {
    const { run } = await deployed(work);
    const upper: Step = (row) => ({ ...wrong(row), id: String(row['id']).toUpperCase() });
    const message = expect.stringContaining('another key');
    await expect(run(withSteps(upper))).rejects.toMatchObject({ ...refusal, message });
  });

  it.each([
    ['a row', {}],
    ['a field', { fields: { status: 'erased' } }],
  ])('may have another text after the erasure of %s', async (_name, options) => {
    const { run } = await deployed(send, save, (store) => store.erase({ table: 'orders', key: 'a' }, options));
    expect(await run(withSteps(reworded), cents)).toContain(120);
  });
});

it('is refused if the old rows are only in a snapshot whose batches are deleted', async () => {
  const { run } = releaseFolder();
  const bytes = await releaseFolder().run<Uint8Array>(first, insert, (store) => store.snapshot().toBytes());
  await run({ ...first, snapshot: await readSnapshot(bytes, { codec: avro }) });
  await run(withSteps(wrong), send);
  await expect(run(withSteps(right))).rejects.toMatchObject(refusal);
  expect(await run(withSteps(reworded), cents)).toEqual([120, 120]);
});

it('accepts another text of a step that is not pure', async () => {
  const { run } = releaseFolder();
  await run(first, insert);
  const random: Step = (row) => ({ ...wrong(row), cents: Math.random() });
  const wrapped: Step = (row) => random(row);
  await run(withSteps(random), send, save);
  expect(await run(withSteps(wrapped), cents)).toHaveLength(2);
});

it('runs no step again if the steps are unchanged', async () => {
  const { run } = releaseFolder();
  const step = vi.fn<Step>(wrong);
  const release = { ...withSteps(step), keep: { batches: 1 } };
  await run(first, insert);
  await run(release, send, update({ status: 'paid' }), save);
  step.mockClear();
  await run(release);
  expect(step).not.toHaveBeenCalled();
});

it.each(['one', 'many'] as const)('is refused on a shared log (writers: %s)', async (writers) => {
  const medium = new BlockMedium();
  const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'n', writers });
  {
    await using old = await openRelease(first, log);
    await insert(old);
  }
  await using running = await openRelease(withSteps(wrong), log);
  await send(running);
  await expect(openRelease(withSteps(right), log)).rejects.toMatchObject(refusal);
  await using next = await openRelease(withSteps(reworded), log);
  expect(cents(next)).toEqual([120, 120]);
});

it('is refused as a standby, while the writer serves', async () => {
  const { run, log } = releaseFolder();
  await run(first, insert);
  await using running = await openRelease(withSteps(wrong), log);
  await send(running);
  await expect(openRelease({ ...withSteps(right), standby: true }, log)).rejects.toMatchObject(refusal);
});

it('keeps a release from leading a cluster', async () => {
  const { deploy } = deployingCluster();
  const add = commandOn(first.tables)(z.object({}), (tx) => ORDERS.forEach((row) => tx.orders.put(row)));
  await (await deploy({ ...first, commands: { add } })).run('add', {});
  const { tables } = withSteps();
  const ship = commandOn(tables)(z.object({}), (tx) => void tx.orders.update('a', { status: 'sent' } as never));
  await (await deploy({ ...withSteps(wrong), commands: { ship } })).run('ship', {});
  await expect(deploy({ ...withSteps(right), commands: {} })).rejects.toThrow('in a further step');
  const corrected = await deploy({ ...withSteps(reworded, further), commands: {} });
  expect(cents(corrected.store as never)).toEqual([1200, 1200]);
});
