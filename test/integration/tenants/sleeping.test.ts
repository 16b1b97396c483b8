// A store that stays closed during a release ends up as one that was open.
import { join } from 'node:path';

import { effects } from 'memoir';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import type { Row, Store } from '../../random/model/harness/store-types.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { deployer, upgradeOf, useSets, write, type UpgradeRun } from '../../support/stores/deployed-stores.js';
import { rowsOf, rowsWith, text } from '../../support/stores/releases.js';

const { kinds } = useSets();

const BOTH = ['busy', 'quiet'];
const twice = (value: unknown) => [value, value];

const withStreets = { customers: rowsWith({ street: text }) };
const addAda = write((tx) => tx['customers']!.insert({ id: 'ada', street: 'Mill Lane' }));

const moveStreets: UpgradeRun = (old, tx) => {
  for (const row of old['customers']!.scan()) tx['addresses']!.insert(row);
};

function splitRelease(others: object = {}) {
  const tables = { customers: rowsWith(), addresses: rowsWith({ street: text }), ...others };
  return { tables, upgrades: [upgradeOf('split', withStreets, tables, moveStreets)] };
}

describe.each(kinds)('a store in %s that stays closed throughout a release', (_kind, newLogs) => {
  it("gets the missed release's aliases and defaults, even if the next release omits them", async () => {
    const { deploy, errors } = deployer(newLogs());
    const since = new Date(5);
    await deploy({ tables: withStreets }, BOTH, addAda);
    const fields = { road: { aliases: ['street'] }, since: { default: since } };
    await deploy(
      { tables: { people: rowsWith({ road: text, since: z.date() }, { aliases: ['customers'], fields }) } },
      ['busy'],
    );
    const third = { tables: { people: rowsWith({ road: text, since: z.date(), note: text }) } };
    expect(await deploy(third, BOTH, rowsOf('people'))).toEqual(twice([{ id: 'ada', road: 'Mill Lane', since }]));
    expect(errors).toEqual([]);
  });

  it('opens with later releases that build on the target of a rollback', async () => {
    const { deploy } = deployer(newLogs());
    const release = (fields: z.ZodRawShape) => ({ tables: { customers: rowsWith({ street: z.string(), ...fields }) } });
    await deploy(release({}), BOTH);
    await deploy(release({ street: text }), BOTH, addAda);
    await deploy(release({}), ['busy']);
    await deploy(release({ note: text }), ['busy']);
    const rows = await deploy(release({ note: text, tel: text }), BOTH, rowsOf('customers'));
    expect(rows).toEqual(twice([{ id: 'ada', street: 'Mill Lane' }]));
  });

  it('refuses an incompatible change even if the table is empty', async () => {
    const { deploy } = deployer(newLogs());
    await deploy({ tables: { ...withStreets, tools: rowsWith() } }, BOTH, addAda);
    const changed = deploy({ tables: { ...withStreets, tools: rowsWith({ label: z.string() }) } }, BOTH);
    await expect(changed).rejects.toThrow('row.label: is required');
  });

  it("passes the missed release's field names to a later migration step", async () => {
    const { deploy } = deployer(newLogs());
    await deploy({ tables: withStreets }, BOTH, addAda);
    await deploy({ tables: { customers: rowsWith({ road: text }, { fields: { road: { aliases: ['street'] } } }) } });
    const migrate = { customers: { 2: ({ id, road }: Row) => ({ id, words: String(road).split(' ') }) } };
    const third = { tables: { customers: rowsWith({ words: z.array(z.string()) }) }, migrate };
    expect(await deploy(third, BOTH, rowsOf('customers'))).toEqual(twice([{ id: 'ada', words: ['Mill', 'Lane'] }]));
  });

  it('loses a field that the missed release has dropped, when a later one reuses the name', async () => {
    const { deploy } = deployer(newLogs());
    await deploy({ tables: withStreets }, BOTH, addAda);
    await deploy({ tables: { customers: rowsWith() }, drop: ['customers.street'] }, ['busy']);
    const third = { tables: { customers: rowsWith({ street: z.int().optional() }) } };
    expect(await deploy(third, BOTH, rowsOf('customers'))).toEqual(twice([{ id: 'ada' }]));
  });

  it('is not harmed by a release that no store could open', async () => {
    const { deploy } = deployer(newLogs());
    await deploy({ tables: withStreets }, BOTH, addAda);
    const tables = { customers: rowsWith({ street: z.int() }), notes: rowsWith() };
    await expect(deploy({ tables, drop: ['customers.street'] }, ['busy'])).rejects.toMatchObject({
      code: 'SchemaIncompatible',
    });
    const migrate = { customers: { 2: ({ id, street }: Row) => ({ id, street: String(street).length }) } };
    expect(await deploy({ tables, migrate }, BOTH, rowsOf('customers'))).toEqual(twice([{ id: 'ada', street: 9 }]));
  });

  it('does not start a release that has forgotten an alias', async () => {
    const { deploy } = deployer(newLogs());
    await deploy({ tables: withStreets }, BOTH, addAda);
    const renamed = (options?: object) => ({ tables: { customers: rowsWith({ road: text }, options) } });
    await expect(deploy(renamed())).rejects.toMatchObject({ reason: 'NameUnaccounted' });
    const mended = renamed({ fields: { road: { aliases: ['street'] } } });
    expect(await deploy(mended, BOTH, rowsOf('customers'))).toEqual(twice([{ id: 'ada', road: 'Mill Lane' }]));
  });

  it('accepts a field that the missed release has retired, beside a new one', async () => {
    const { deploy, errors } = deployer(newLogs());
    await deploy({ tables: withStreets }, BOTH, addAda);
    const retired = ['customers.street'];
    await deploy({ tables: { customers: rowsWith() }, retired }, ['busy']);
    const third = { tables: { customers: rowsWith({ note: text }) }, retired };
    expect([await deploy(third, BOTH, rowsOf('customers')), errors]).toEqual([twice([{ id: 'ada' }]), []]);
  });

  it("refuses rows that the missed release writes after a later release's data upgrade has run", async () => {
    const { deploy, errors } = deployer(newLogs());
    await deploy({ tables: withStreets }, ['quiet'], addAda);
    const second = { tables: { ...withStreets, notes: rowsWith() } };
    await deploy(second);
    const third = splitRelease({ notes: rowsWith() });
    await deploy(third, ['quiet']);
    const addBob = write((tx) => tx['customers']!.insert({ id: 'bob', street: 'New Road' }));
    await expect(deploy(second, ['quiet'], addBob)).rejects.toMatchObject({ reason: 'RowsNotUpgraded' });
    await deploy(second, ['new'], addBob);
    expect([await deploy(third, ['quiet', 'new'], rowsOf('addresses')), errors]).toMatchObject([
      [[{ id: 'ada' }], [{ id: 'bob' }]],
      [],
    ]);
  });

  it("runs the missed release's data upgrade before applying that release's `drop`", async () => {
    const { deploy } = deployer(newLogs());
    await deploy({ tables: withStreets }, BOTH, addAda);
    await deploy({ ...splitRelease(), drop: ['customers.street'] }, ['busy']);
    const third = splitRelease({ customers: rowsWith({ street: z.int().optional() }) });
    const both = (store: Store) => [rowsOf('customers')(store), rowsOf('addresses')(store)];
    expect(await deploy(third, BOTH, both)).toEqual(twice([[{ id: 'ada' }], [{ id: 'ada', street: 'Mill Lane' }]]));
  });

  it('resumes a missed data upgrade after a failure between its portions', async () => {
    const { deploy } = deployer(newLogs());
    const addTwo = write((tx) => ['ada', 'bob'].map((id) => tx['customers']!.insert({ id, street: id })));
    await deploy({ tables: withStreets }, ['quiet'], addTwo);
    await deploy({ ...splitRelease(), drop: ['customers.street'] });
    const { tables } = splitRelease({ notes: rowsWith() });
    const portions = { of: 'customers', rows: 1 };
    let calls = 0;
    const run: UpgradeRun = (_, tx, rows) => {
      // The first two calls are the dry run.
      if (++calls === 4) throw new Error('killed');
      tx['addresses']!.insert(rows[0]!);
    };
    const third = { tables, upgrades: [upgradeOf('split', withStreets, tables, run, { portions })] };
    await expect(deploy(third, ['quiet'])).rejects.toThrow('killed');
    const [addresses] = await deploy(third, ['quiet'], rowsOf('addresses'));
    expect(addresses).toEqual(['ada', 'bob'].map((id) => ({ id, street: id })));
  });

  it("lets the next release's data upgrade read what the missed upgrade wrote", async () => {
    const { deploy } = deployer(newLogs());
    await deploy({ tables: withStreets }, BOTH, addAda);
    const second = splitRelease();
    await deploy(second, ['busy']);
    const third = splitRelease({ addresses: rowsWith({ street: text, length: z.int().optional() }) });
    const run: UpgradeRun = (old, tx) => {
      for (const { id, street } of old['addresses']!.scan())
        tx['addresses']!.update(String(id), { length: String(street).length });
    };
    third.upgrades.push(upgradeOf('measure', { addresses: second.tables.addresses }, third.tables, run));
    expect(await deploy(third, BOTH, rowsOf('addresses'))).toEqual(
      twice([{ id: 'ada', street: 'Mill Lane', length: 9 }]),
    );
  });

  describe('with a data upgrade whose output the next upgrade reads', () => {
    const move = (to: object, field = 'street') =>
      upgradeOf('move', withStreets, to, (_, tx) => void tx['customers']!.update('ada', { [field]: 'High Street' }));
    const second = { tables: withStreets, upgrades: [move(withStreets)] };
    const moved = [{ id: 'ada', street: 'High Street' }];

    it('passes the rows under their old field names, even in a store created after a rollback', async () => {
      const { deploy } = deployer(newLogs());
      const { tables } = splitRelease({
        customers: rowsWith({ road: text }, { fields: { road: { aliases: ['street'] } } }),
      });
      const third = { tables, upgrades: [move(tables, 'road'), upgradeOf('split', withStreets, tables, moveStreets)] };
      await deploy({ tables: withStreets }, BOTH, addAda);
      await deploy(second, ['busy']);
      await deploy(third, ['busy']);
      await deploy({ tables: withStreets }, ['new'], addAda);
      expect(await deploy(third, [...BOTH, 'new'], rowsOf('addresses'))).toEqual([moved, moved, moved]);
    });

    it('is refused if a later step migrates those rows, until the missed release has opened it', async () => {
      const { deploy } = deployer(newLogs());
      const { tables } = splitRelease(withStreets);
      const migrate = { customers: { 2: (row: unknown) => row } };
      const third = { tables, migrate, upgrades: [move(tables), upgradeOf('split', withStreets, tables, moveStreets)] };
      await deploy({ tables: withStreets }, ['quiet'], addAda);
      await deploy(second);
      await expect(deploy(third, ['quiet'])).rejects.toMatchObject({ reason: 'UpgradeMissed' });
      await deploy(second, ['quiet']);
      expect(await deploy(third, ['quiet'], rowsOf('addresses'))).toEqual([moved]);
    });

    it("hides the second upgrade's own writes from it when it resumes after a failure", async () => {
      const { deploy } = deployer(newLogs());
      const addTwo = write((tx) => ['ada', 'bob'].map((id) => tx['customers']!.insert({ id })));
      await deploy({ tables: withStreets }, ['quiet'], addTwo);
      await deploy(second);
      let calls = 0;
      const run: UpgradeRun = (_, tx, [row]) => {
        // The first two calls are the dry run.
        if (++calls === 4) throw new Error('killed');
        tx['customers']!.delete(row!['id'] as string);
      };
      const clear = upgradeOf('clear', withStreets, withStreets, run, { portions: { of: 'customers', rows: 1 } });
      const third = { ...second, upgrades: [...second.upgrades, clear] };
      await expect(deploy(third, ['quiet'])).rejects.toThrow('killed');
      expect(await deploy(third, ['quiet'], rowsOf('customers'))).toEqual([[]]);
    });
  });

  it("keeps events for the missed release's effect, even while its data upgrade is pending", async () => {
    const { deploy } = deployer(newLogs());
    const first = { tables: withStreets, events: { Paid: z.object({}) } };
    const sent: unknown[] = [];
    const mails = effects({
      name: 'mails',
      events: first.events,
      on: { Paid: (_, { store }) => void sent.push(store) },
    });
    const second = { ...first, ...splitRelease(), effects: [mails] };
    await deploy(first, BOTH, addAda);
    await deploy(second, ['busy']);
    await deploy(
      first,
      BOTH,
      write((tx) => tx.emit('Paid', {}, {})),
    );
    await deploy(second, BOTH, (store) => store.effects.idle());
    expect(new Set(sent)).toEqual(new Set(BOTH));
  });

  it('is refused and left unchanged if the missed data upgrade was removed from the code', async () => {
    const { deploy } = deployer(newLogs());
    await deploy({ tables: withStreets }, BOTH, addAda);
    const second = splitRelease();
    await deploy(second, ['busy']);
    const third = { tables: second.tables, drop: ['customers.street'] };
    await deploy(
      third,
      ['busy', 'new'],
      write((tx) => tx['customers']!.put({ id: 'bob' })),
    );
    const refusal = { reason: 'UpgradeMissed', message: expect.stringContaining('"split" of release 2') };
    await expect(deploy(third, ['quiet'])).rejects.toMatchObject(refusal);
    await expect(deploy({ ...third, readOnly: true }, ['quiet'])).rejects.toMatchObject(refusal);
    // Going back runs it in the store that needs it, and not in one that was created after it.
    const moved = [{ id: 'ada', street: 'Mill Lane' }];
    expect(await deploy(second, [...BOTH, 'new'], rowsOf('addresses'))).toEqual([moved, moved, []]);
  });

  it('opens in an older release without the missed upgrade, and runs the upgrade on redeploy', async () => {
    const { deploy, errors } = deployer(newLogs());
    await deploy({ tables: withStreets }, ['other']);
    const second = { ...splitRelease(), drop: ['customers.street'] };
    await deploy(
      { tables: withStreets },
      ['quiet'],
      write((tx) => tx['customers']!.insert({ id: 'bob' })),
    );
    await deploy(second);
    await deploy({ tables: withStreets }, ['quiet', 'new'], addAda);
    const [quiet, fresh] = await deploy(second, ['quiet', 'new'], rowsOf('addresses'));
    const ada = { id: 'ada', street: 'Mill Lane' };
    expect([quiet, fresh, errors]).toEqual([[ada, { id: 'bob' }], [ada], []]);
  });

  it('still needs the missed data upgrade if the store was created after a rollback', async () => {
    const { deploy } = deployer(newLogs());
    const second = { ...splitRelease(), drop: ['customers.street'] };
    await deploy({ tables: withStreets });
    await deploy(second);
    await deploy({ tables: withStreets }, ['new'], addAda);
    await expect(deploy({ tables: second.tables }, ['new'])).rejects.toMatchObject({ reason: 'UpgradeMissed' });
  });

  it("warns if the release's only change, an upgrade, was removed, and refuses the next release", async () => {
    const { deploy, errors } = deployer(newLogs());
    const first = { tables: withStreets };
    await deploy(first, BOTH, addAda);
    const fill = upgradeOf('fill', withStreets, withStreets, () => {});
    await deploy({ ...first, upgrades: [fill] }, ['busy']);
    await deploy(first, ['busy']);
    await deploy(first, ['new'], addAda);
    expect(errors).toEqual([]);
    await deploy(first, ['quiet']);
    expect(errors).toMatchObject([{ reason: 'UpgradeMissed', isWarning: true, path: 'fill' }]);
    const next = { tables: { ...withStreets, notes: rowsWith() } };
    await deploy(next, ['busy', 'new']);
    await expect(deploy(next, ['quiet'])).rejects.toMatchObject({ reason: 'UpgradeMissed' });
  });

  it('keeps a table that the missed release dropped, if it is next opened after a rollback', async () => {
    const { deploy } = deployer(newLogs());
    const first = { tables: { ...withStreets, notes: rowsWith() } };
    await deploy(first, BOTH, addAda);
    await deploy({ tables: { notes: rowsWith({ body: text }) }, drop: ['customers'] }, ['busy']);
    const kept = [[], [{ id: 'ada', street: 'Mill Lane' }]];
    expect(await deploy(first, BOTH, rowsOf('customers'))).toEqual(kept);
    expect(await deploy({ tables: { ...first.tables, tags: rowsWith() } }, BOTH, rowsOf('customers'))).toEqual(kept);
  });

  it('keeps a field whose drop was rolled back if the next release still defines it', async () => {
    const { deploy } = deployer(newLogs());
    await deploy({ tables: withStreets }, BOTH, addAda);
    await deploy({ tables: { customers: rowsWith() }, drop: ['customers.street'] }, ['busy']);
    await deploy({ tables: withStreets });
    const script = { tables: { customers: rowsWith({ note: text }) }, retired: ['customers.street'], wake: false };
    await deploy(script, ['quiet']);
    const rows = await deploy({ tables: { ...withStreets, tags: rowsWith() } }, BOTH, rowsOf('customers'));
    expect(rows).toEqual([[{ id: 'ada' }], [{ id: 'ada', street: 'Mill Lane' }]]);
  });

  it('keeps a field dropped by a release that succeeded only in another store', async () => {
    const { deploy } = deployer(newLogs());
    const without = { customers: rowsWith() };
    const check = upgradeOf('check', withStreets, without, (old) =>
      expect(old['customers']!.get('ada')).toBeUndefined(),
    );
    const second = { tables: without, upgrades: [check], drop: ['customers.street'] };
    await deploy({ tables: withStreets }, BOTH, addAda);
    await deploy(
      { tables: withStreets },
      ['other'],
      write((tx) => tx['customers']!.insert({ id: 'bob' })),
    );
    await deploy(second, ['other']);
    await expect(deploy(second, ['busy'])).rejects.toThrow('to be undefined');
    const tables = { customers: rowsWith({ road: text }, { fields: { road: { aliases: ['street'] } } }) };
    const mended = { tables, upgrades: [upgradeOf('check', withStreets, tables, () => {})] };
    expect(await deploy(mended, BOTH, rowsOf('customers'))).toEqual(twice([{ id: 'ada', road: 'Mill Lane' }]));
  });

  it('loses a field whose drop was rolled back if the next release does not define it', async () => {
    const { deploy } = deployer(newLogs());
    const tables = { customers: rowsWith() };
    await deploy({ tables: withStreets }, ['quiet'], addAda);
    await deploy({ tables, drop: ['customers.street'] });
    await deploy({ tables: withStreets });
    await deploy({ tables: { ...tables, tags: rowsWith() } }, ['quiet']);
    const last = { tables: { ...withStreets, notes: rowsWith() } };
    expect(await deploy(last, ['quiet'], rowsOf('customers'))).toEqual([[{ id: 'ada' }]]);
  });

  it("has the missed release's renames after an export and import", async () => {
    const { deploy, start } = deployer(newLogs());
    const last = { tables: { customers: rowsWith({ road: text }) } };
    const dir = join(testFolder(), 'copy');
    await deploy({ tables: withStreets }, ['quiet'], addAda);
    await deploy({ tables: { customers: rowsWith({ road: text }, { fields: { road: { aliases: ['street'] } } }) } });
    await (await start(last)).export('quiet', dir);
    const other = await deployer(newLogs()).start(last);
    await other.import('moved', dir);
    expect(await other.use('moved', rowsOf('customers'))).toEqual([{ id: 'ada', road: 'Mill Lane' }]);
  });

  it('loses the dropped fields that the target of a rollback does not define', async () => {
    const { deploy } = deployer(newLogs());
    const second = { tables: { customers: rowsWith(), notes: rowsWith() }, retired: ['customers.street'] };
    await deploy({ tables: withStreets }, BOTH, addAda);
    await deploy(second);
    await deploy({ tables: { customers: rowsWith() }, drop: ['notes', 'customers.street'] }, ['busy']);
    await deploy(second, BOTH);
    const last = { tables: { customers: rowsWith({ street: z.int().optional() }) } };
    expect(await deploy(last, BOTH, rowsOf('customers'))).toEqual(twice([{ id: 'ada' }]));
  });

  it('cannot be rolled back if the missed release merged two tables, even with an unrelated `drop`', async () => {
    const { deploy } = deployer(newLogs());
    const first = { tables: { ...withStreets, clients: withStreets.customers } };
    await deploy(first, BOTH, addAda);
    const customers = rowsWith({ street: text }, { aliases: ['clients'] });
    await deploy({ tables: { customers }, drop: ['notes'] }, ['busy']);
    for (const name of BOTH) await expect(deploy(first, [name])).rejects.toMatchObject({ reason: 'ReleaseTooOld' });
  });

  it('can be rolled back to a release from before the store was created', async () => {
    const { deploy } = deployer(newLogs());
    const first = { tables: withStreets, drop: ['invoices'] };
    const second = { tables: { ...withStreets, invoices: rowsWith() } };
    await deploy(first);
    await deploy(
      second,
      ['new'],
      write((tx) => tx['invoices']!.insert({ id: 'i1' })),
    );
    await deploy(first, ['new'], addAda);
    expect(await deploy(second, ['new'], rowsOf('invoices'))).toEqual([[{ id: 'i1' }]]);
  });
});
