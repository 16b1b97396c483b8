import * as t from 'io-ts';
import { describeSchema, openStore, table } from 'memoir';
import { inspector } from 'memoir/inspector';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import type { SeriesPoint } from '../../../../src/tools/inspector/answers.js';
import { keyToText } from '../../../../src/tools/inspector/shown.js';
import { WorkLimit } from '../../../../src/tools/inspector/work-limit.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { serve, sqlOn } from '../../../support/stores/inspected-store.js';

const HOUR = 3_600_000;
const tables = {
  tickets: table(t.strict({ id: t.number, state: t.string }), { primaryKey: 'id', indexes: { byState: ['state'] } }),
  notes: table(t.strict({ id: t.number }), { primaryKey: 'id' }),
};

/** Batch n, at hour n, opens ticket n, and closes the one before if n is even. Only the last two are in memory. */
async function serveSharedLog() {
  const medium = new BlockMedium();
  let now = 0;
  const open = () => {
    const log = sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'test', writers: 'many' });
    return openStore({ tables, log, keep: { batches: 2 }, retain: 'all', clock: () => now });
  };
  await using writer = await open();
  for (let id = 1; id <= 150; id++) {
    now = id * HOUR;
    await writer.transact((tx) => {
      tx.tickets.insert({ id, state: 'open' });
      tx.notes.insert({ id });
      if (id % 2 === 0) tx.tickets.update(id - 1, { state: 'closed' });
    });
  }
  await writer.saveSnapshot();
  const store = await open();
  onTestFinished(() => store.close());
  expect(store.head - store.stats().log.batches).toBeGreaterThanOrEqual(100);
  const { get, find } = await serve(inspector(store, { sql: sqlOn(describeSchema({ tables })) }));
  const draw = async (asked: Readonly<Record<string, string | number>>) => {
    const points: SeriesPoint[] = [];
    for (let next: object | undefined = {}; next !== undefined;) {
      const answer: Awaited<ReturnType<typeof get<'series'>>> = await get('series', { ...asked, ...next });
      if ('problem' in answer) throw new Error(answer.problem);
      points.push(...answer.points);
      ({ next } = answer);
    }
    return points;
  };
  return { get, find, draw };
}

describe('batches that a shared log has only in its database', () => {
  it('can be viewed as past states, with a row count only for the selected table', async () => {
    const { get } = await serveSharedLog();
    const moment = await get('moment', { time: '1970-01-01 04:30', table: 'tickets' });
    expect(moment).toMatchObject({ floor: 1, offset: 4, batch: { changes: 3 }, sizes: [['tickets', 4]] });
    expect((await get('moment')).sizes).toHaveLength(2);
    const { rows } = await get('rows', { table: 'tickets', at: 4, since: 3, index: 'byState' });
    expect(rows.map(({ changed }) => changed)).toEqual([undefined, ['state'], undefined, 'new']);
    const { fields, history } = await get('row', { table: 'tickets', key: keyToText(3), at: 3 });
    expect([fields![1], history.map(({ offset }) => offset)]).toEqual([
      ['state', 'open'],
      [4, 3],
    ]);
    const text = `select count(*) as n from tickets join notes using (id) where state = 'open'`;
    expect(await get('sql', { text, at: 5 })).toMatchObject({ rows: [[['n', 3]]] });
  });

  it('are listed and searched', async () => {
    const { get, find } = await serveSharedLog();
    expect(await get('batches', { before: 4, limit: 2 })).toMatchObject({
      batches: [{ offset: 3 }, { offset: 2 }],
      next: 2,
    });
    expect((await get('batch', { at: 2 })).shown).toHaveLength(3);
    expect(await find({ table: 'tickets', where: 'state = closed' })).toEqual({ found: 2 });
  });
});

describe('a series', () => {
  const ofTable = { table: 'tickets', where: 'state = open' };
  const ofStatement = { text: `select count(*) as rows from tickets where state = 'open'` };
  const hourly = Array.from({ length: 150 }, (_, i) => ({
    offset: i + 1,
    at: (i + 1) * HOUR,
    values: [['rows', Math.ceil((i + 1) / 2)]],
  }));

  it.each([ofTable, ofStatement])('covers all batches, across several responses if needed: %o', async (asked) => {
    const { draw } = await serveSharedLog();
    let looks = 0;
    const isOver = vi.spyOn(WorkLimit.prototype, 'isOver', 'get').mockImplementation(() => ++looks % 2 === 0);
    onTestFinished(() => isOver.mockRestore());
    expect(await draw(asked)).toEqual(hourly);
  });

  it.each([ofTable, ofStatement])('has only the newest points of a short interval: %o', async (asked) => {
    const { draw } = await serveSharedLog();
    const points = await draw({ ...asked, every: 60_000 });
    expect([points.length, points[0]!.offset, points.at(-1)]).toEqual([201, 146, hourly.at(-1)]);
    expect(await draw({ ...asked, every: 1000 * HOUR })).toEqual([hourly.at(-1)]);
  });

  it('names its lines by the text of their rows, and refuses rows that it cannot tell apart', async () => {
    const { draw } = await serveSharedLog();
    const points = await draw({ text: 'select state, count(*) as n from tickets group by state order by 1' });
    expect(points.slice(0, 2).map(({ values }) => Object.fromEntries(values))).toEqual([
      { 'open · n': 1 },
      { 'closed · n': 1, 'open · n': 1 },
    ]);
    const text = 'select nullif(id % 2, 0) as odd, count(*) as n from tickets group by 1 order by 1';
    expect(Object.fromEntries((await draw({ text }))[2]!.values)).toEqual({ 'odd is null · n': 1, 'odd = 1 · n': 2 });
    await expect(draw({ text: 'select id from tickets' })).rejects.toThrow('Several rows have a value for "id"');
  });
});
