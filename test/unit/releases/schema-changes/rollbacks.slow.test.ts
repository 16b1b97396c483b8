import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { planRelease, type LogPlan } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import {
  openRelease,
  put,
  releaseFolder,
  rowsOf,
  rowsWith,
  text,
  type Release,
  type Work,
} from '../../../support/stores/releases.js';

const release = (fields: z.ZodRawShape = {}) => ({
  tables: { rooms: rowsWith({ status: z.enum(['open']), ...fields }) },
});
const older = release();
const newer = release({ status: z.enum(['open', 'repair']) });
const attic = { id: 'attic', status: 'open' };
const correct = put('rooms', attic);
const spoil = put('rooms', { ...attic, status: 'repair' });
const writeMore: Work = async (store) => {
  await put('rooms', { ...attic, id: 'shed' })(store);
  await store.transact((tx) => tx['rooms']!.delete('shed'));
};
const save: Work = (store) => store.saveSnapshot();

function shared(): LogPlan {
  const medium = new BlockMedium();
  return sharedLog(() => Promise.resolve(medium.open()), { name: 'hotel', writers: 'many' });
}

describe.each([
  ['a folder', () => releaseFolder().log],
  ['a shared log', shared],
])('after a rollback on %s', (_kind, newLog) => {
  async function deployed(...ofNewer: Work[]) {
    const log = newLog();
    const run = async (options: Release, ...works: Work[]) => {
      await using store = await openRelease(options, log);
      for (const work of works) await work(store);
      return rowsOf('rooms')(store);
    };
    await run(older, correct);
    await run(newer, ...ofNewer);
    return { run, problemsOf: async (options: Release) => (await planRelease({ ...options, log })).problems };
  }

  it.each([[[]], [[save]]])('compatible patch releases open, even after the newer one ran again', async (works) => {
    const { run, problemsOf } = await deployed(put('rooms', { ...attic, id: 'hall' }), ...works);
    const patch = release({ note: text });
    await expect(run(patch)).rejects.toThrow('may be repair');
    await run(older);
    await expect(run(release({ floor: z.int() }))).rejects.toThrow('row.floor: is required');
    expect(await problemsOf(patch)).toEqual([]);
    for (const next of [patch, patch, release({ note: text, tel: text }), newer, patch])
      expect(await run(next)).toHaveLength(2);
  });

  it.each([[[spoil]], [[spoil, save]], [[spoil, correct]], [[spoil, correct, save]]])(
    'a refusal names the incompatible row, and says how to fix it',
    async (works) => {
      const { run, problemsOf } = await deployed(...works);
      const message = expect.stringMatching(/in the row "attic".*correct or delete.*saveSnapshot/);
      await expect(run(older)).rejects.toMatchObject({
        reason: 'ReleaseTooOld',
        table: 'rooms',
        key: ['attic'],
        message,
      });
      expect(await problemsOf(older)).toEqual([message]);
      await run(newer, correct, writeMore, save);
      await run(older, (store) => expect(store.lastBatch()?.changes).toMatchObject([{ key: 'shed' }]));
      expect(await problemsOf(older)).toEqual([
        expect.stringContaining('opens the log, but cannot read a part of its past'),
      ]);
      expect(await run(older, put('rooms', { ...attic, id: 'hall' }), save)).toHaveLength(2);
      await expect(run(older, (store) => store.asOf(2))).rejects.toMatchObject({ key: ['attic'] });
      expect(await run(release({ note: text }))).toHaveLength(2);
      await run(newer, async (store) => {
        using past = await store.asOf(2);
        expect(past['rooms']!.get('attic')).toMatchObject({ status: 'repair' });
      });
    },
  );
});

it('skips a corrected row among the batches that `keep` loads', async () => {
  const { run } = releaseFolder();
  const keep = { batches: 100 };
  await run({ ...older, keep }, correct);
  await run({ ...newer, keep }, spoil, correct, writeMore, save);
  expect(await run({ ...older, keep, retain: keep }, rowsOf('rooms'))).toEqual([attic]);
});
