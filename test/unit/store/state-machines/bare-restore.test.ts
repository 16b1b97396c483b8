import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { avro } from '../../../../src/entries/avro.js';
import { createStore, table } from '../../../../src/entries/index.js';
import { decodeCommand, encodeCommand } from '../../../../src/fsm/command-encoding.js';
import { planMachine } from '../../../../src/fsm/plan-machine.js';
import { ReplicatedFsm } from '../../../../src/fsm/replicated-fsm.js';
import { appendInternal } from '../../../../src/store/node/append-internal.js';
import { OldNodeWrites } from '../../../../src/store/upgrade/old-node-writes.js';
import { errorOf, withCode } from '../../../support/assertions/thrown-errors.js';
import {
  bytesOf,
  command,
  machine,
  put,
  tables,
  type RowMachine,
} from '../../../support/state-machines/row-machine.js';

type Options = Parameters<typeof machine>[0];

const ids = (fsm: RowMachine) => [...fsm.store.now().rows.scan()].map(({ id }) => id);
const stateOf = (fsm: RowMachine) => [fsm.appliedIndex, fsm.stateHash(), fsm.store.lineage];

function filled(options: Options = {}): RowMachine {
  const fsm = machine(options);
  for (const index of [1, 2, 3]) put(fsm, index, `old${index}`);
  return fsm;
}

/** A machine with one entry of memoir 0.12. */
function beforeSwitch(options: Options): RowMachine {
  const fsm = machine(options);
  fsm.apply({ index: 1, term: 1, data: encodeCommand(decodeCommand(fsm.encode('put', { id: 'a', n: 1 }))!) });
  return fsm;
}

describe('a machine with a lineage', () => {
  it.each([
    ['an empty machine', () => machine({ lineage: 'jobs' }), () => filled({ lineage: 'staging' })],
    ['a machine with rows', () => filled({ lineage: 'jobs' }), () => filled()],
    ['an empty snapshot', () => machine({ lineage: 'jobs' }), () => machine({ lineage: 'staging' })],
    ['a snapshot with the old rules', () => filled({ lineage: 'jobs' }), () => beforeSwitch({ lineage: 'staging' })],
    ['a machine with the old rules', () => beforeSwitch({ lineage: 'jobs' }), () => filled({ lineage: 'staging' })],
  ])('refuses another lineage, and goes on: %s', async (_, create, other) => {
    const fsm = create();
    const before = stateOf(fsm);
    await expect(fsm.restore(await bytesOf(other()))).rejects.toMatchObject({ code: 'LineageChanged' });
    expect(stateOf(fsm)).toEqual(before);
    expect(put(fsm, 9, 'next').status).toBe('accepted');
  });

  it('takes any lineage before the switch', async () => {
    const fsm = machine({ lineage: 'jobs' });
    await fsm.restore(await bytesOf(beforeSwitch({ lineage: 'staging' })));
    expect(fsm.store.lineage).toBe('staging');
  });

  it('takes a snapshot whose lineage an erasure has replaced, but not the reverse', async () => {
    const lineage = 'e'.repeat(32);
    const { storeOptions, complete } = planMachine({
      tables,
      commands: { none: command(t.null, () => {}) },
      lineage,
    } as never);
    const store = createStore(storeOptions);
    const erased = new ReplicatedFsm(complete(store));
    for (const index of [1, 2, 3]) erased.apply({ index, term: 1, data: erased.encode('none', null) });
    const sequences = { [`memoir.setting.erased-lineage.${lineage}.jobs`]: 3 };
    appendInternal(new OldNodeWrites(store).parts, { sequences }, { index: 4, term: 1, outcome: 'accepted' }, '4');
    const fsm = machine({ lineage: 'jobs' });
    await fsm.restore(await bytesOf(erased));
    expect(fsm.store.lineage).toBe(lineage);
    await expect(erased.restore(await bytesOf(filled({ lineage: 'jobs' })))).rejects.toThrow(
      withCode('LineageChanged'),
    );
  });
});

describe.each([{}, { codec: avro, idWindow: 100 }] as const)('a backup with the options of case %#', (given) => {
  const options = { ...given, lineage: 'jobs' };

  async function loaded(backup: Uint8Array, fsm = machine(options), lineage = 'jobs-2'): Promise<RowMachine> {
    await fsm.restoreBackup(backup, { lineage });
    return fsm;
  }

  it('starts a log at index 1, with equal states on a new machine and a used one', async () => {
    const used = filled(options);
    const backup = await bytesOf(used);
    put(used, 4, 'lost');
    const machines = [await loaded(backup), await loaded(backup, used)];
    for (const fsm of machines) {
      expect([fsm.appliedIndex, fsm.snapshot().term, fsm.offsetOf(0)]).toEqual([0, 0, 3]);
      for (const index of [1, 3]) expect(put(fsm, index, `new${index}`).status).toBe('accepted');
      expect(put(fsm, 1, 'again').status).toBe('repeated');
      expect(ids(fsm)).toEqual(['new1', 'new3', 'old1', 'old2', 'old3']);
      expect([0, 1, 2, 3].map((index) => fsm.offsetOf(index))).toEqual([3, 4, 4, 5]);
      expect(fsm.store.batch(4).at).toBe(3);
    }
    expect(await bytesOf(machines[0]!)).toEqual(await bytesOf(machines[1]!));
  });

  it('ends running readers, and refuses positions of the lost history', async () => {
    const fsm = filled(options);
    const backup = await bytesOf(fsm);
    put(fsm, 4, 'lost');
    const { next } = fsm.store.snapshotThenFollow((db) => db.rows.size);
    const errors: unknown[] = [];
    fsm.store.changes().subscribe({ error: (error: unknown) => errors.push(error) });
    await loaded(backup, fsm);
    for (const index of [1, 2]) put(fsm, index, `new${index}`);
    expect(() => fsm.store.changes({ from: next })).toThrow(withCode('LineageChanged'));
    expect(errors).toEqual([withCode('LineageChanged')]);
  });

  it('has snapshots that a program with any of its lineages restores', async () => {
    const second = await loaded(await bytesOf(filled(options)));
    const third = await loaded(await bytesOf(second), machine(options), 'jobs-3');
    for (const index of [1, 2]) {
      for (const lineage of ['jobs', 'jobs-2', 'jobs-3']) {
        const restarted = machine({ ...options, lineage });
        await restarted.restore(await bytesOf(third));
        expect(stateOf(restarted)).toEqual(stateOf(third));
      }
      put(third, index, 'new');
    }
    const newer = machine({ ...options, lineage: 'jobs-3' });
    await expect(newer.restore(await bytesOf(second))).rejects.toThrow(withCode('LineageChanged'));
  });

  it('halts a machine that replays the new log without it', async () => {
    const backup = await bytesOf(filled(options));
    const leader = await loaded(backup);
    const [data] = leader.setupEntries();
    const entry = { index: 1, term: 1, data: data! };
    leader.apply(entry);
    for (const lineage of ['jobs', 'jobs-2']) {
      const forgetful = machine({ ...options, lineage });
      expect(errorOf(() => forgetful.apply(entry)).message).toContain('restoreBackup');
      await loaded(backup, forgetful);
      forgetful.apply(entry);
      expect(stateOf(forgetful)).toEqual(stateOf(leader));
    }
  });

  it.each([true, false])('halts a machine with a later backup, or its old state (hash: %s)', async (stateHash) => {
    const create = () => machine({ ...options, stateHash });
    const old = filled(options);
    const backup = await bytesOf(old);
    const [data] = (await loaded(backup, create())).setupEntries();
    put(old, 4, 'later');
    const restarted = create();
    await restarted.restore(backup);
    for (const fsm of [await loaded(await bytesOf(old), create()), restarted, old]) {
      const expected = { code: 'EntryInvalid', message: expect.stringContaining('and the offset 3') };
      expect(errorOf(() => fsm.apply({ index: 1, term: 1, data: data! }))).toMatchObject(expected);
      expect(errorOf(() => put(fsm, 9, 'next'))).toMatchObject(expected);
    }
  });

  it('halts a machine with other rows at the same offset', async () => {
    const other = machine(options);
    for (const index of [1, 2, 3]) put(other, index, `other${index}`);
    const [data] = (await loaded(await bytesOf(filled(options)))).setupEntries();
    const fsm = await loaded(await bytesOf(other));
    expect(() => fsm.apply({ index: 1, term: 1, data: data! })).toThrow(withCode('EntryInvalid'));
  });

  it('has a check that may be proposed twice, and applied again', async () => {
    const fsm = await loaded(await bytesOf(filled(options)));
    const [data] = fsm.setupEntries();
    const statuses = [1, 2, 1].map((index) => fsm.apply({ index, term: 1, data: data! }).status);
    expect(statuses).toEqual(['accepted', 'accepted', 'repeated']);
  });

  it('of another cluster needs the new lineage in the program', async () => {
    const backup = await bytesOf(filled({ ...options, lineage: 'staging' }));
    await expect(loaded(backup)).rejects.toThrow(withCode('LineageChanged'));
    expect(ids(await loaded(backup, machine({ ...options, lineage: 'jobs-2' })))).toHaveLength(3);
  });
});

describe('restoreBackup', () => {
  it('refuses a lineage that is invalid or was used, and a snapshot without entries', async () => {
    const backup = await bytesOf(filled({ lineage: 'jobs' }));
    const fsm = machine();
    await fsm.restoreBackup(backup, { lineage: 'jobs-2' });
    const before = stateOf(fsm);
    for (const options of [undefined, {}, { lineage: '' }, { lineage: 'jobs' }, { lineage: 'jobs-2' }])
      await expect(fsm.restoreBackup(backup, options as never)).rejects.toThrow(withCode('OptionInvalid'));
    const store = createStore({ tables });
    store.transact((tx) => tx.rows.put({ id: 'a', n: 1 }));
    for (const bytes of [await bytesOf(machine()), await store.snapshot().toBytes()])
      await expect(fsm.restoreBackup(bytes, { lineage: 'jobs-3' })).rejects.toThrow(withCode('FormatUnknown'));
    expect(stateOf(fsm)).toEqual(before);
  });

  it('keeps the rules of the backup until they are switched', async () => {
    const fsm = machine();
    await fsm.restoreBackup(await bytesOf(beforeSwitch({})), { lineage: 'new' });
    const format = () => fsm.encode('put', { id: 'a', n: 1 })[0];
    expect(format()).toBe(1);
    for (const data of fsm.setupEntries({ upgrade: true })) fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
    expect(format()).toBe(138);
  });

  it('loses no rows, even of a backup with the old rules', async () => {
    const fsm = machine({ tables: { other: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } } as never);
    const loading = fsm.restoreBackup(await bytesOf(beforeSwitch({})), { lineage: 'new' });
    await expect(loading).rejects.toMatchObject({ code: 'SchemaIncompatible', table: 'rows' });
  });
});
