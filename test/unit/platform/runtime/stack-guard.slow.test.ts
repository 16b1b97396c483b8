import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { createStore, table, type MemoirError } from '../../../../src/entries/index.js';
import { isStackFull } from '../../../../src/platform/runtime/stack-guard.js';
import { nearStackLimit } from '../../../support/assertions/stack-limit.js';

const Row = t.strict({ id: t.string, name: t.string, n: t.number, tags: t.readonlyArray(t.string) });
const tables = {
  rows: table(Row, {
    primaryKey: 'id',
    indexes: { byName: { on: ['name'], unique: true }, byN: ['n'], byTag: { each: 'tags' } },
  }),
};
type Row = t.TypeOf<typeof Row>;
const rowOf = (i: number, n = i): Row => ({ id: `r${i}`, name: `row ${i}`, n, tags: [`t${i % 7}`, `u${n % 5}`] });
/** Stack frames to test: more than V8 needs to compile a function, and more than the guard reserves. */
const DEPTHS = 3000;

/** The rows, read through every index. */
const contents = (store: Pick<ReturnType<typeof open>, 'read'>) =>
  store.read((db) => ({
    rows: [...db.rows.scan()],
    byName: [...db.rows.scan('byName')].length,
    byN: [...db.rows.scan('byN')].map(({ n }) => n),
    byTag: [...db.rows.scan('byTag', { prefix: ['t3'] })].length,
  }));
const open = () => createStore({ tables, keep: 'all' });

type Writes = { put(row: Row): unknown; update(key: string, to: Partial<Row>): unknown; delete(key: string): unknown };
const STATEMENTS: Readonly<Record<string, (rows: Writes, i: number) => unknown>> = {
  'a put of a new row': (rows, i) => rows.put(rowOf(100 + i)),
  'a put over a row': (rows, i) => rows.put(rowOf(i % 100, 1000 + i)),
  'an update': (rows, i) => rows.update(`r${i % 100}`, { n: 2000 + i, name: `other ${i}`, tags: ['t3'] }),
  'a delete': (rows, i) => rows.delete(`r${i % 100}`),
  'an update by a function that writes': (rows, i) => {
    const change = (row: Row) => {
      rows.put(rowOf(5000 + i));
      return { ...row, n: i };
    };
    return rows.update(`r${i % 100}`, change as never);
  },
};

// The first tests of this file: V8 compiles a function at its first call, for which it needs a lot of stack.
describe('the first statement of its kind, near the stack limit, after many others', () => {
  it.each(['an update', 'a delete'])('runs completely or not at all: %s', (name) => {
    const store = open();
    for (let i = 0; i < 6000; i++) store.transact((tx) => tx.rows.insert(rowOf(i)));
    let i = 0;
    nearStackLimit(DEPTHS, () => store.transact((tx) => STATEMENTS[name]!(tx.rows, i++)));
    store.check();
    store.transact((tx) => tx.rows.put(rowOf(6000)));
    store.check();
    expect(store.head).toBeGreaterThan(6001);
  });
});

describe('a statement near the stack limit', () => {
  it.each(Object.entries(STATEMENTS))(
    'rolls back the transaction even if the body catches the error: %s',
    (_, statement) => {
      const store = open();
      store.transact((tx) => {
        for (let i = 0; i < 100; i++) tx.rows.insert(rowOf(i));
      });
      const before = contents(store);
      const transaction = expect(() =>
        store.transact((tx) => {
          let i = 0;
          tx.rows.put(rowOf(9999));
          nearStackLimit(DEPTHS, () => statement(tx.rows, i++));
        }),
      );
      transaction.toThrow(expect.objectContaining({ code: 'StackFull' }) as Error);
      store.check();
      expect(contents(store)).toEqual(before);
      expect(store.head).toBe(1);
      store.transact((tx) => tx.rows.put(rowOf(100)));
      store.check();
      expect(contents(store).rows).toHaveLength(101);
    },
  );

  it('makes later statements fail with the same error', () => {
    const store = open();
    const codes: unknown[] = [];
    const body = () =>
      store.transact((tx) => {
        nearStackLimit(DEPTHS, () => tx.rows.put(rowOf(1)));
        try {
          tx.rows.put(rowOf(2));
        } catch (error) {
          codes.push((error as MemoirError).code);
        }
        throw new Error('error of the body');
      });
    expect(body).toThrow(expect.objectContaining({ code: 'StackFull' }) as Error);
    expect(codes).toEqual(['StackFull']);
  });

  it('does not affect the transaction if only the body overflows the stack', () => {
    const store = open();
    store.transact((tx) => {
      tx.rows.put(rowOf(1));
      let times = 0;
      nearStackLimit(DEPTHS, () => times++);
      expect(times).toBeGreaterThan(100);
      tx.rows.put(rowOf(2));
    });
    store.check();
    expect(contents(store).rows).toEqual([rowOf(1), rowOf(2)]);
  });

  it('fails a dry run', () => {
    const store = open();
    const body = () => store.with((tx) => nearStackLimit(DEPTHS, () => tx.rows.put(rowOf(1))));
    expect(body).toThrow(expect.objectContaining({ code: 'StackFull' }) as Error);
    store.check();
  });
});

describe('nested data near the stack limit', () => {
  const nested = (levels: number): unknown => (levels === 0 ? 'x' : [nested(levels - 1)]);
  const data = nested(250);

  it('roll back the transaction, whether a field or the whole row overflows the stack', () => {
    const docs = table(t.strict({ id: t.string, data: t.unknown }), { primaryKey: 'id' });
    const store = createStore({ tables: { docs }, events: { Noted: t.strict({ data: t.unknown }) } });
    const codes = new Set<unknown>();
    const near = (run: () => unknown) => () =>
      nearStackLimit(DEPTHS, () => {
        try {
          run();
        } catch (error) {
          codes.add((error as MemoirError).code);
          throw error;
        }
      });
    const full = expect.objectContaining({ code: 'StackFull' }) as Error;
    expect(() => store.transact((tx) => near(() => tx.docs.put({ id: 'a', data }))())).toThrow(full);
    expect(() => store.transact((tx) => near(() => tx.emit('Noted', { data }))())).toThrow(full);
    expect([...codes]).not.toContain('RowInvalid');
    expect([...codes]).not.toContain('EventInvalid');
    expect(store.head).toBe(0);
  });
});

describe('tx.emit near the stack limit', () => {
  it('rolls back the transaction even if the body catches the error, without a gap in the stream', () => {
    const store = createStore({ tables, events: { Noted: t.strict({ text: t.string }) } });
    const codes = new Set<unknown>();
    const body = () =>
      store.transact((tx) =>
        nearStackLimit(DEPTHS, () => {
          try {
            tx.emit('Noted', { text: 'a' }, { stream: 's' });
          } catch (error) {
            codes.add((error as MemoirError).code);
            throw error;
          }
        }),
      );
    expect(body).toThrow(expect.objectContaining({ code: 'StackFull' }) as Error);
    expect([...codes]).toContain('StackFull');
    expect([...codes]).not.toContain('TransactionEnded');
    const { events } = store.transact((tx) => tx.emit('Noted', { text: 'b' }, { stream: 's' }));
    expect(events).toMatchObject([{ position: 1 }]);
    store.check();
  });
});

describe('a transaction near the stack limit', () => {
  it('commits completely or not at all', () => {
    const store = open();
    const committed: Row[] = [];
    let i = 0;
    nearStackLimit(DEPTHS, () => {
      const row = rowOf(i++);
      store.transact((tx) => tx.rows.put(row));
      committed.push(row);
    });
    store.check();
    const { rows } = contents(store);
    const ids = new Set(rows.map(({ id }) => id));
    expect(committed.every(({ id }) => ids.has(id))).toBe(true);
    expect(rows).toHaveLength(store.head);
    expect(committed.length).toBeGreaterThan(10);
  });
});

describe('a scan near the stack limit', () => {
  it('sorts new index entries completely or not at all', () => {
    const store = open();
    let i = 0;
    for (const count of [5, 40, 400, 4000]) {
      store.transact((tx) => {
        for (let k = 0; k < count; k++) tx.rows.put(rowOf(i++));
      });
      let read = 0;
      nearStackLimit(DEPTHS, () => {
        for (const _ of store.now().rows.scan('byN', { limit: 1 })) read++;
      });
      store.check();
      expect(read).toBeGreaterThan(100);
      expect(contents(store).byN).toEqual(Array.from({ length: i }, (_, n) => n));
    }
  });
});

describe('a command near the stack limit', () => {
  it('halts the machine, even if it catches the error', () => {
    const command = commandOn(tables);
    const fsm = createFsm({
      tables,
      onInvalid: 'skip',
      commands: {
        put: command(t.strict({ i: t.number }), (tx, { i }) => void tx.rows.put(rowOf(i))),
        deep: command(t.strict({ i: t.number }), (tx, { i }) => {
          tx.rows.put(rowOf(i));
          nearStackLimit(DEPTHS, () => tx.rows.put(rowOf(i, 7)));
          return 'done';
        }),
      },
    });
    const entry = (index: number, name: 'put' | 'deep') => ({
      index,
      term: 1,
      data: fsm.encode(name, { i: index }, { at: 0 }),
    });
    fsm.apply(entry(1, 'put'));
    const before = [contents(fsm.store), fsm.stateHash()];
    for (let attempt = 0; attempt < 2; attempt++)
      expect(() => fsm.apply(entry(2, 'deep'))).toThrow(expect.objectContaining({ code: 'EntryInvalid' }) as Error);
    fsm.store.check();
    expect([contents(fsm.store), fsm.stateHash()]).toEqual(before);
    expect(fsm.appliedIndex).toBe(1);
  });
});

describe('isStackFull', () => {
  it('returns false for an error that is its own cause, as a body may throw', () => {
    const error = new Error('a loop');
    error.cause = new Error('its cause', { cause: error });
    expect(isStackFull(error)).toBe(false);
    const store = open();
    const update = (): never => {
      throw error;
    };
    store.transact((tx) => tx.rows.put(rowOf(1)));
    expect(() => store.transact((tx) => tx.rows.update('r1', update))).toThrow(error);
  });

  it('returns false for an error that throws when it is read, so that a body can go on', () => {
    const refuse = (): never => {
      throw new Error('no');
    };
    const odd = [
      new Proxy(new Error('a proxy'), { getPrototypeOf: refuse }),
      Object.defineProperty(new Error('a getter'), 'cause', { get: refuse }),
    ];
    const store = open();
    store.transact((tx) => tx.rows.put(rowOf(1)));
    for (const error of odd) {
      expect(isStackFull(error)).toBe(false);
      const update = (): never => {
        throw error;
      };
      store.transact((tx) => {
        expect(() => tx.rows.update('r1', update)).toThrow();
        tx.rows.put(rowOf(2));
      });
      expect(store.now().rows.count()).toBe(2);
      store.transact((tx) => tx.rows.delete('r2'));
    }
  });
});
