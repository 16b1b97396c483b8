import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { json, MemoirError, table } from '../../../src/entries/index.js';
import { avro } from '../../../src/entries/avro.js';
import { commandOn } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { bytesOf, command, tables } from '../../support/state-machines/row-machine.js';
import { withCode } from '../../support/assertions/thrown-errors.js';

describe('a command of an older version', () => {
  const Task = t.strict({ id: t.string, done: t.boolean, at: t.number });
  const taskTables = { tasks: table(Task, { primaryKey: 'id' }) };
  const taskCommand = commandOn(taskTables);
  const V1 = t.strict({ task: t.string });
  const V2 = t.strict({ id: t.string });
  const V3 = t.strict({ id: t.string, done: t.boolean });
  type Input = t.TypeOf<typeof V3>;
  const put = (tx: { readonly tasks: { put(row: t.TypeOf<typeof Task>): unknown } }, { id, done }: Input) =>
    void tx.tasks.put({ id, done, at: 0 });

  it.each([
    ['json', json],
    ['avro', avro],
  ] as const)(
    'is converted, so that old and new code give the same answers and states, with codec %s',
    (_name, codec) => {
      const old = createFsm({
        tables: taskTables,
        codec,
        commands: { put: taskCommand(V1, (tx, { task }) => put(tx, { id: task, done: false })) },
      });
      const current = createFsm({
        tables: taskTables,
        codec,
        commands: {
          put: taskCommand(V3, (tx, input) => put(tx, input), {
            version: 3,
            upcasts: {
              1: { codec: V1, to: ({ task }: t.TypeOf<typeof V1>) => ({ id: task }) },
              2: { codec: V2, to: ({ id }: t.TypeOf<typeof V2>) => ({ id, done: false }) },
            },
          }),
        },
      });
      for (let index = 1; index <= 20; index++) {
        const data = old.encode('put', { task: `t${index % 7}` }, { at: index });
        expect(current.apply({ index, term: 1, data })).toEqual(old.apply({ index, term: 1, data }));
        expect(current.stateHash()).toBe(old.stateHash());
      }
      const data = current.encode('put', { id: 't1', done: true }, { at: 30 });
      expect(current.apply({ index: 21, term: 1, data })).toMatchObject({ status: 'accepted' });
      expect(() => old.apply({ index: 21, term: 1, data })).toThrow(MemoirError);
    },
  );
});

describe('an upcast that throws', () => {
  const V1 = t.strict({ name: t.string });
  const make = (onInvalid: 'halt' | 'skip') =>
    createFsm({
      tables,
      onInvalid,
      commands: {
        add: command(t.strict({ id: t.string }), (tx, { id }) => void tx.rows.put({ id, n: 1 }), {
          version: 2,
          upcasts: {
            1: {
              codec: V1,
              to: ({ name }: t.TypeOf<typeof V1>) => {
                if (name === 'bad') throw new Error('unknown name');
                return { id: name };
              },
            },
          },
        }),
      },
    });
  const old = createFsm({ tables, commands: { add: command(V1, () => 1) } });
  const entry = (index: number, name: string) => ({ index, term: 1, data: old.encode('add', { name }, { at: 0 }) });

  it('makes the entry invalid, which halts the machine or is skipped', () => {
    const halting = make('halt');
    expect(() => halting.apply(entry(1, 'bad'))).toThrow(withCode('EntryInvalid'));
    expect([halting.appliedIndex, halting.store.head]).toEqual([0, 0]);
    const skipping = make('skip');
    expect(skipping.apply(entry(1, 'bad'))).toMatchObject({ status: 'skipped', offset: 1 });
    expect(skipping.apply(entry(2, 'good'))).toMatchObject({ status: 'accepted', offset: 2 });
  });
});

describe('nodes with old and new versions of a command', () => {
  const V1 = t.strict({ name: t.string });
  const create = {
    old: (codec = json) =>
      createFsm({
        tables,
        codec,
        lineage: 'cluster',
        commands: { put: command(V1, (tx, { name }) => tx.rows.put({ id: name, n: tx.nextId('n') }).n) },
      }),
    current: (codec = json) =>
      createFsm({
        tables,
        codec,
        lineage: 'cluster',
        commands: {
          put: command(
            t.strict({ id: t.string, by: t.number }),
            (tx, { id, by }) => tx.rows.put({ id, n: tx.nextId('n') * by }).n,
            {
              version: 2,
              upcasts: { 1: { codec: V1, to: ({ name }: t.TypeOf<typeof V1>) => ({ id: name, by: 1 }) } },
            },
          ),
        },
      }),
  };

  it.each([
    ['old', 'current', json],
    ['current', 'old', json],
    ['old', 'current', avro],
    ['current', 'old', avro],
  ] as const)(
    'can restore snapshots of each other, and have the same state afterwards: from %s to %s',
    async (from, to, codec) => {
      const proposer = create.old(codec);
      const entry = (index: number) =>
        ({ index, term: 1, data: proposer.encode('put', { name: `r${index % 5}` }, { at: index }) }) as const;
      const [source, node] = [create[from](codec), create[to](codec)];
      // The node has an entry that the restore discards.
      node.apply({ ...entry(1), data: proposer.encode('put', { name: 'lost' }, { at: 1 }) });
      for (let index = 1; index <= 12; index++) source.apply(entry(index));
      await node.restore(await bytesOf(source));
      expect([node.appliedIndex, node.stateHash()]).toEqual([12, source.stateHash()]);
      for (let index = 13; index <= 24; index++) {
        expect(node.apply(entry(index))).toEqual(source.apply(entry(index)));
        expect(node.stateHash()).toBe(source.stateHash());
      }
      expect(await bytesOf(node)).toEqual(await bytesOf(source));
      // A command of the new version sees the restored sequence.
      const upgraded = create.current(codec);
      await upgraded.restore(await bytesOf(node));
      const data = upgraded.encode('put', { id: 'r1', by: 10 }, { at: 30 });
      expect(upgraded.apply({ index: 25, term: 2, data })).toMatchObject({ status: 'accepted', value: 250 });
    },
  );
});
