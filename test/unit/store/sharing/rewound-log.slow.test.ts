/** A database that loses acknowledged blocks, and has none of the optional methods of a block store. */
import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { openStore, table, type FollowingStore } from '../../../../src/entries/index.js';
import { decodeBlock, encodeBlock } from '../../../../src/storage/blocks/block.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { collect } from '../../../support/async/async-iterables.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const REWOUND = expect.objectContaining({ code: 'LineageChanged', reason: 'LogRewound' });
const REFUSED = { code: 'LogRefused', reason: 'LogRewound' };

const planOf = (medium: BlockMedium, options = {}, members = {}) =>
  sharedLog(() => Promise.resolve(Object.assign(medium.open(), members)), {
    name: 'test',
    writers: 'many',
    ...options,
  });

async function open(medium: BlockMedium, options = {}, members = {}) {
  const errors: unknown[] = [];
  const log = planOf(medium, options, members);
  const store = await openStore({ tables, log, retain: 'all', onError: (e) => errors.push(e) });
  onTestFinished(() => store.close());
  const add = (id: string) => store.transact((tx) => tx.notes.insert({ id }));
  return { store, errors, add, ids: () => idsOf(store) };
}

const idsOf = (store: Pick<FollowingStore<typeof tables>, 'now'>) => [...store.now().notes.scan()].map(({ id }) => id);

/** A process that has written `kept` and `lost`, on a log that has only the first. */
async function afterLoss(options = {}) {
  const medium = new BlockMedium();
  const first = await open(medium, options);
  await first.add('kept');
  const { offset } = await first.add('lost');
  const position = { offset, lineage: first.store.lineage };
  medium.lose(1);
  return { medium, first, position };
}

describe('a shared log that has lost its newest blocks', () => {
  it.each(['one', 'many'])('refuses the next transaction and gets a new lineage, with writers: %s', async (writers) => {
    const { first, position } = await afterLoss({ writers });
    await expect(first.add('next')).rejects.toMatchObject(REFUSED);
    expect([first.ids(), first.errors]).toEqual([['kept'], [REWOUND]]);
    await expect.poll(() => first.store.role).toBe('writer');
    expect((await first.add('next')).offset).toBe(position.offset);
    await expect(first.store.waitFor(position)).rejects.toMatchObject({ code: 'LineageChanged' });
  });

  it('is detected on append, even if it has grown back to its former length', async () => {
    const { medium, first, position } = await afterLoss();
    const second = await open(medium);
    await second.add('other');
    expect(second.store.head).toBe(first.store.head);
    await expect(first.add('next')).rejects.toMatchObject(REFUSED);
    await second.store.sync();
    for (const { store, ids, errors } of [first, second]) {
      expect([ids(), errors]).toEqual([['kept', 'other'], [REWOUND]]);
      expect(store.lineage).toBe(first.store.lineage);
      expect(store.lineage).not.toBe(position.lineage);
    }
  });

  it('is detected by a following process if it has grown beyond its former length', async () => {
    const { medium, first } = await afterLoss();
    const second = await open(medium);
    await second.add('other');
    await second.add('third');
    await expect.poll(first.ids, { interval: 5 }).toEqual(['kept', 'other', 'third']);
    expect(first.errors).toEqual([REWOUND]);
  });

  it('is detected by `sync`, and gets only one new lineage from several processes', async () => {
    const medium = new BlockMedium();
    const all = [await open(medium), await open(medium), await open(medium)];
    await all[0]!.add('lost');
    for (const { store } of all) await store.sync();
    medium.lose(1);
    await Promise.all(all.map(({ store }) => store.sync()));
    expect(all.map(({ ids, errors }) => [ids(), errors])).toEqual(all.map(() => [[], [REWOUND]]));
    expect(medium.last).toBe(2);
  });

  it('is noticed by idle stores, also read-only ones', async () => {
    const medium = new BlockMedium();
    const first = await open(medium);
    await first.add('lost');
    const errors: unknown[] = [];
    await using reader = await openStore({
      tables,
      log: planOf(medium),
      readOnly: true,
      onError: (e) => errors.push(e),
    });
    const { lineage } = reader;
    medium.lose(1);
    await expect.poll(() => reader.lineage, { timeout: 5000 }).not.toBe(lineage);
    await expect.poll(() => first.store.lineage).toBe(reader.lineage);
    expect([idsOf(reader), first.ids(), errors[0]]).toEqual([[], [], REWOUND]);
  });

  it('begins again if all blocks and values are gone', async () => {
    const { medium, first } = await afterLoss({ takeoverMs: 60 });
    medium.lose(medium.last);
    medium.values.clear();
    await first.store.sync();
    await expect.poll(() => first.store.role).toBe('writer');
    await first.add('next');
    expect((await open(medium)).ids()).toEqual(['next']);
  });

  it('does not load a snapshot that includes lost blocks', async () => {
    const medium = new BlockMedium();
    const first = await open(medium);
    await first.add('lost');
    await first.store.saveSnapshot();
    await first.store.close();
    medium.lose(1);
    const second = await open(medium);
    await second.add('other');
    const third = await open(medium);
    expect([third.ids(), third.errors]).toEqual([['other'], [expect.objectContaining({ code: 'Damaged' })]]);
  });

  it('saves no snapshot that includes lost blocks', async () => {
    const { first } = await afterLoss();
    await expect(first.store.saveSnapshot()).rejects.toEqual(REWOUND);
  });

  it('fails the reads of a follower that opened it before the loss', async () => {
    const { medium } = await afterLoss();
    const reader = await planOf(medium).follow();
    medium.lose(1);
    await (await open(medium)).add('other');
    await expect(collect(reader.read(1))).rejects.toEqual(REWOUND);
    await expect(reader.look()).rejects.toEqual(REWOUND);
  });

  it('is reported as damaged if a block names a lost block as its predecessor', async () => {
    const medium = new BlockMedium();
    const first = await open(medium);
    for (const id of ['a', 'b']) await first.add(id);
    await first.store.close();
    medium.blocks.set(2, encodeBlock({ ...decodeBlock(medium.blocks.get(2)!, 2), id: 'another' }));
    await expect(open(medium)).rejects.toMatchObject({ code: 'Damaged', message: expect.stringContaining('block 3') });
  });
});

it('starts a new lineage when the database timeline changes, even if no process was running', async () => {
  const medium = new BlockMedium();
  const on = (timeline: string) => open(medium, {}, { timeline: () => Promise.resolve(timeline) });
  const first = await on('1');
  await first.add('kept');
  await first.store.close();
  const second = await on('2');
  const third = await on('2');
  expect([second.ids(), second.errors, third.errors]).toEqual([['kept'], [REWOUND], []]);
  expect(second.store.lineage).not.toBe(first.store.lineage);
  expect(third.store.lineage).toBe(second.store.lineage);
});

it('accepts blocks of older versions, whose `previous` is missing or copied from the block before', async () => {
  const medium = new BlockMedium();
  const first = await open(medium);
  for (const id of ['a', 'b', 'c']) await first.add(id);
  await first.store.close();
  const blockAt = (index: number) => decodeBlock(medium.blocks.get(index)!, index);
  medium.blocks.set(2, encodeBlock({ ...blockAt(2), previous: undefined }));
  medium.blocks.set(4, encodeBlock({ ...blockAt(4), previous: blockAt(3).previous }));
  const second = await open(medium);
  await second.add('d');
  expect([second.ids(), second.errors, second.store.lineage]).toEqual([['a', 'b', 'c', 'd'], [], first.store.lineage]);
});
