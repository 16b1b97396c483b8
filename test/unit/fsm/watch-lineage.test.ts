import { setTimeout as sleep } from 'node:timers/promises';

import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { commandOn } from '../../../src/entries/commands.js';
import { createFsm, type Watched } from '../../../src/entries/fsm.js';
import { table, type View } from '../../../src/entries/index.js';
import { concat } from '../../support/async/async-iterables.js';

const tables = { locks: table(t.strict({ name: t.string }), { primaryKey: 'name' }) };
const commands = { add: commandOn(tables)(t.string, (tx, name) => void tx.locks.insert({ name })) };
const size = (db: View<typeof tables>) => db.locks.size;
const nothing = () => null;
const FOREVER = { timeoutMs: Infinity };

function machine(lineage?: string) {
  const fsm = createFsm({ tables, commands, ...(lineage !== undefined && { lineage }) });
  onTestFinished(() => fsm.close());
  return fsm;
}
type Machine = ReturnType<typeof machine>;

function apply(data: Uint8Array, machines: readonly Machine[]): void {
  for (const fsm of machines) fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
}

function setUp(...machines: readonly Machine[]): void {
  for (const data of machines[0]!.setupEntries()) apply(data, machines);
}

function add(name: string, ...machines: readonly Machine[]): Uint8Array {
  const data = machines[0]!.encode('add', name);
  apply(data, machines);
  return data;
}

async function bytesOf(fsm: Machine): Promise<Uint8Array> {
  const snapshot = fsm.snapshot();
  return concat(snapshot.persist()).finally(() => snapshot.release());
}

const after = ({ index, lineage }: Watched<unknown>) => ({ since: index, lineage, ...FOREVER });

async function expectToWait(answer: Promise<unknown>): Promise<void> {
  expect(await Promise.race([answer, sleep(20, 'waits')])).toBe('waits');
}

it('answers a first call immediately, even if the result is empty', async () => {
  const fsm = machine('locks');
  expect(await fsm.watch(nothing)).toEqual({ index: 0, lineage: 'unnamed', value: null });
  setUp(fsm);
  add('a', fsm);
  expect(await fsm.watch(nothing, FOREVER)).toEqual({ index: fsm.appliedIndex, lineage: 'locks', value: null });
});

it('refuses invalid options', async () => {
  for (const options of [{ index: 1 }, { since: 0, lineage: 1 }])
    await expect(machine().watch(size, options as never)).rejects.toMatchObject({ code: 'OptionInvalid' });
});

describe.each(['locks', undefined])('on machines with the option lineage: %s', (lineage) => {
  function cluster() {
    const machines = [machine(lineage), machine(lineage)] as const;
    setUp(...machines);
    for (const name of 'abc') add(name, ...machines);
    return machines;
  }

  it('lets a caller alternate between members, also with one that has restored a snapshot', async () => {
    const members = [...cluster(), machine(lineage)];
    await members[2]!.restore(await bytesOf(members[0]!));
    let last = await members[2]!.watch(size);
    for (const [i, member] of members.entries()) {
      const answer = member.watch(size, after(last));
      await expectToWait(answer);
      add(`lock ${i}`, ...members);
      last = await answer;
    }
    expect(last).toMatchObject({ lineage: lineage ?? 'unnamed', value: 6 });
  });

  it('answers a caller from before a backup immediately, whatever its index', async () => {
    const [old] = cluster();
    const last = await old.watch(size);
    const fsm = machine(lineage);
    await fsm.restoreBackup(await bytesOf(old), { lineage: 'second' });
    expect(await fsm.watch(size, after(last))).toEqual({ index: 0, lineage: 'second', value: 3 });
    setUp(fsm);
    for (let i = 0; fsm.appliedIndex < last.index; i++) add(`lock ${i}`, fsm);
    expect(await fsm.watch(nothing, after(last))).toEqual({ index: last.index, lineage: 'second', value: null });
  });

  it('ends the waiting watches when it loads a backup', async () => {
    const [fsm, ahead] = cluster();
    const backup = await bytesOf(fsm);
    add('d', fsm, ahead);
    add('e', ahead);
    const [current, later] = [await fsm.watch(size), await ahead.watch(size)];
    const options = [after(current), after(later), { since: current.index, ...FOREVER }];
    const answers = Promise.all(options.flatMap((one) => [fsm.watch(size, one), fsm.watch(nothing, one)]));
    await expectToWait(answers);
    await fsm.restoreBackup(backup, { lineage: 'second' });
    expect(await answers).toEqual([3, null, 3, null, 3, null].map((value) => ({ index: 0, lineage: 'second', value })));
  });

  it('waits on a member that lags after a backup, at an index that the old cluster had', async () => {
    const [ahead, behind] = cluster();
    const backup = await bytesOf(ahead);
    for (const fsm of [ahead, behind]) await fsm.restoreBackup(backup, { lineage: 'second' });
    setUp(ahead, behind);
    const entry = add('d', ahead);
    const answer = behind.watch(size, after(await ahead.watch(size)));
    await expectToWait(answer);
    apply(entry, [behind]);
    await expectToWait(answer);
    add('e', behind);
    expect(await answer).toMatchObject({ lineage: 'second', value: 5 });
  });

  it('waits on a new member that has yet to get the snapshot of a restored cluster', async () => {
    const [fsm] = cluster();
    await fsm.restoreBackup(await bytesOf(fsm), { lineage: 'second' });
    setUp(fsm);
    const joining = machine(lineage);
    const answer = joining.watch(size, after(await fsm.watch(size)));
    await expectToWait(answer);
    await joining.restore(await bytesOf(fsm));
    await expectToWait(answer);
    add('d', joining);
    expect(await answer).toMatchObject({ lineage: 'second', value: 4 });
  });

  it('fails on a member that is still behind when the time is up, and does not answer with older rows', async () => {
    const [ahead, behind] = cluster();
    add('d', ahead);
    const restored = machine(lineage);
    await restored.restoreBackup(await bytesOf(ahead), { lineage: 'second' });
    for (const [asked, source] of [
      [behind, ahead],
      [machine(lineage), ahead],
      [machine(lineage), restored],
    ] as const) {
      const answer = asked.watch(size, { ...after(await source.watch(size)), timeoutMs: 5 });
      await expect(answer).rejects.toMatchObject({ code: 'LogRefused', reason: 'NodeStale' });
    }
  });

  it('shows a backup to a caller that has seen the empty machine, also under the same lineage', async () => {
    const fsm = machine('second');
    const last = await fsm.watch(size);
    await fsm.restoreBackup(await bytesOf(cluster()[0]), { lineage: 'second' });
    expect(await fsm.watch(size, after(last))).toEqual({ index: 0, lineage: 'second', value: 3 });
  });
});

it('accepts the answers of a member without the option, while it is being added', async () => {
  const [named, unnamed] = [machine('locks'), machine()];
  setUp(named, unnamed);
  const answer = named.watch(size, after(await unnamed.watch(size)));
  await expectToWait(answer);
  add('a', named);
  await answer;
});
