import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, date, table } from '../../../../src/entries/index.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { mirrorSite } from '../../../support/mirror/mirror-site.js';

const tables = { days: table(t.strict({ id: t.Int, day: date }), { primaryKey: 'id' }) };
const DAYS = { tables: ['days'] } as const;

const YEARS = ['-271820', '-010000', '-000002', '-000001', '0000', '2020', '9999', '+010000', '+099999', '+275759'];
const TEXTS = YEARS.flatMap((year) => [`${year}-01-01T00:00:00.000Z`, `${year}-12-31T23:59:59.999Z`]);

/** A mirror of an empty store, and a function that adds the dates in their order. */
async function emptyMirror() {
  const site = mirrorSite({ dir: testFolder() });
  const store = createStore({ tables });
  await site.once(store, DAYS);
  const fill = () => store.transact((tx) => TEXTS.map((text, id) => tx.days.insert({ id, day: new Date(text) })));
  return { site, store, fill };
}

describe('dates in a SQLite mirror', () => {
  it('sort by time, and have a sort key only if their year has a sign', async () => {
    const { site, store, fill } = await emptyMirror();
    fill();
    await site.once(store, DAYS);
    const texts = "select group_concat(substr(day, instr(day, ' ') + 1)) from (select day from days order by day)";
    expect(await site.sql(texts)).toEqual([TEXTS.join()]);
    expect(await site.sql("select day from days where day not like '% %'")).toEqual(
      TEXTS.filter((text) => /^\d/.test(text)),
    );
  });

  it('keep the texts of a mirror of memoir 0.4, until its row is deleted', async () => {
    const { site, store, fill } = await emptyMirror();
    await site.sql("update memoir_mirrors set state = json_remove(state, '$.sortsDates')");
    fill();
    // First from a batch, then by two comparisons.
    for (const prefix of ['', 'x', '']) {
      await site.once(store, { ...DAYS, prefix });
      expect(await site.sql(`select day from ${prefix}days`)).toEqual(TEXTS.toSorted());
    }
    await site.sql('delete from memoir_mirrors');
    await site.once(store, DAYS);
    expect(await site.sql('select max(day) from days')).toEqual([`~ ${TEXTS.at(-1)}`]);
  });
});
