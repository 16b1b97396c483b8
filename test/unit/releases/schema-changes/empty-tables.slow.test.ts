import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { memoir, valuesIn } from '../../../../cli/test/support/memoir.js';
import { planRelease } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import type { Row } from '../../../random/model/harness/store-types.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import {
  openRelease,
  put,
  releaseFolder,
  rowsOf,
  rowsWith,
  type Release,
  type Work,
} from '../../../support/stores/releases.js';

const rooms = rowsWith();
const withTools = (fields: z.ZodRawShape, options = {}) => ({ tables: { rooms, tools: rowsWith(fields, options) } });
const first = withTools({ size: z.string() });
const stepped = { ...first, migrate: { tools: { 2: (row: Row) => row } } };
const addRoom = (id: string) => put('rooms', { id });
const saw = { id: 'saw', size: 'L' };
const removeSaw: Work = (store) => store.transact((tx) => tx['tools']!.delete('saw'));

const CHANGES: [string, Release, Release, Row][] = [
  ['a required field', first, withTools({ size: z.string(), label: z.string() }), { ...saw, label: 'x' }],
  ['another type', first, withTools({ size: z.number() }), { id: 'saw', size: 1 }],
  ['another primary key', first, withTools({ size: z.string() }, { primaryKey: ['size', 'id'] }), saw],
  ['fewer steps', stepped, first, saw],
];

describe.each([false, true])('a table in a folder (snapshots: %s)', (savesSnapshots) => {
  it.each(CHANGES)('can get %s if it never had a row', async (_, before, after, row) => {
    const { run, log, dir } = releaseFolder(savesSnapshots);
    await run(before, addRoom('a'));
    const plan = await planRelease({ ...after, log });
    expect([plan.problems, plan.goingBack === 'safe']).toEqual([[], false]);
    await run(after, put('tools', row));
    expect(valuesIn(await memoir('rows', dir, 'tools', '--json'))).toEqual([row]);
    // A script that lacks the table.
    await run({ tables: { rooms }, retired: ['tools'] }, addRoom('b'));
    expect(await run(after, (store) => store.erase({ table: 'rooms', key: 'a' }), rowsOf('tools'))).toEqual([row]);
    expect(valuesIn(await memoir('rows', dir, 'tools', '--at', '2', '--json'))).toEqual([row]);
    await using reader = await openRelease({ ...after, readOnly: true }, log);
    const sizeAt = async (offset: number) => {
      using view = await reader.asOf(offset);
      return view['tools']!.size;
    };
    expect(await Array.fromAsync([1, 2], sizeAt)).toEqual([0, 1]);
  });

  describe.each([
    ['a row', []],
    ['a row in its past', [removeSaw, addRoom('a')]],
  ])('with %s', (_row, works) => {
    it.each(CHANGES)('cannot get %s', async (_, before, after) => {
      const { run, log, bytes } = releaseFolder(savesSnapshots);
      await run(before, put('tools', saw), ...works);
      const stored = bytes();
      expect((await planRelease({ ...after, log })).problems).not.toEqual([]);
      await expect(run(after)).rejects.toMatchObject({ code: 'SchemaIncompatible' });
      expect(bytes()).toBe(stored);
    });
  });

  it('is not among the reasons of a refusal if it is empty', async () => {
    const { run } = releaseFolder(savesSnapshots);
    await run(first, addRoom('a'));
    const labelled = rowsWith({ label: z.string() });
    await expect(run({ tables: { rooms: labelled, tools: labelled } })).rejects.toMatchObject({
      reasons: [expect.stringMatching(/^rooms: /)],
    });
  });

  it('cannot have a migration step removed while it has rows from before the step', async () => {
    const { run } = releaseFolder(savesSnapshots);
    await run(first, put('tools', saw));
    await run(stepped, addRoom('a'));
    await expect(run(first)).rejects.toMatchObject({ reason: 'ReleaseTooOld' });
  });
});

it('refuses to restore a snapshot with rows that the changed table does not allow', async () => {
  const bytes = await releaseFolder().run<Uint8Array>(first, put('tools', saw), (store) => store.snapshot().toBytes());
  const restored = releaseFolder().run(withTools({ size: z.number() }), (store) => store.restore(bytes));
  await expect(restored).rejects.toThrow('row.size: was written as string');
});

it('refuses an incompatible change to an empty table on a shared log, where others can add rows', async () => {
  const medium = new BlockMedium();
  const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'shop', writers: 'many' });
  await using running = await openRelease(first, log);
  await addRoom('a')(running);
  const changed = withTools({ size: z.number() });
  await expect(openRelease(changed, log)).rejects.toThrow('row.size: was written as string');
  expect((await planRelease({ ...changed, log })).problems).toHaveLength(1);
});
