import { beforeEach, describe, expect, it } from 'vitest';

import {
  assign,
  assignedTo,
  BadDefinition,
  board,
  createTaskStore,
  define,
  type Definition,
  IllegalMove,
  inState,
  move,
  movesOf,
  runDemo,
  start,
  type Step,
  steps,
  stepsOf,
  type TaskStore,
} from '../../../examples/task-server.js';
import { MemoirError } from '../../../src/entries/index.js';

const parcel: Definition = {
  name: 'parcel',
  initial: 'packed',
  moves: { packed: ['sent', 'cancelled'], sent: ['delivered'], delivered: [], cancelled: [] },
};

let now: number;
let store: TaskStore;

/** Batch 1 has the definition, batch 2 two packed parcels. */
beforeEach(() => {
  now = 0;
  store = createTaskStore(() => now);
  store.transact((tx) => define(tx, parcel));
  store.transact((tx) => ['a book', 'a lamp'].map((title) => start(tx, 'parcel', title)));
});

const thrownBy = (run: () => unknown): unknown => {
  try {
    run();
  } catch (error) {
    return error;
  }
  throw new Error('nothing was thrown');
};

describe('a definition', () => {
  it('is rejected if one of its moves or its initial state is not defined', () => {
    const undefinedMove = { ...parcel, name: 'letter', moves: { packed: ['lost'] } };
    expect(thrownBy(() => store.transact((tx) => define(tx, undefinedMove)))).toBeInstanceOf(BadDefinition);
    const undefinedInitial = { ...parcel, name: 'letter', initial: 'written' };
    expect(thrownBy(() => store.transact((tx) => define(tx, undefinedInitial)))).toBeInstanceOf(BadDefinition);
    expect(store.now().definitions.has('letter')).toBe(false);
  });

  it('can be replaced, unless an instance is in a removed state', () => {
    const { packed: _packed, ...moves } = parcel.moves;
    const without = { ...parcel, initial: 'sent', moves };
    expect(thrownBy(() => store.transact((tx) => define(tx, without)))).toMatchObject({
      message: 'parcel must keep the state packed, which parcel-1 has',
    });
    store.transact((tx) => ['parcel-1', 'parcel-2'].forEach((id) => move(tx, id, 'sent')));
    store.transact((tx) => define(tx, without));
    expect(store.now().definitions.getOrThrow('parcel').initial).toBe('sent');
  });
});

describe('an instance', () => {
  it('starts in the initial state, with the next number of its definition in its id', () => {
    now = 5000;
    expect(store.transact((tx) => start(tx, 'parcel', 'a map')).result).toEqual({
      id: 'parcel-3',
      definition: 'parcel',
      title: 'a map',
      assignee: null,
      state: 'packed',
      since: new Date(5000),
    });
  });

  it('uses no number if its transaction fails', () => {
    expect(thrownBy(() => store.transact((tx) => start(tx, 'letter', 'a map')))).toMatchObject({ code: 'RowNotFound' });
    thrownBy(() =>
      store.transact((tx) => {
        start(tx, 'parcel', 'a map');
        throw new Error('abort');
      }),
    );
    expect(store.transact((tx) => start(tx, 'parcel', 'a map').id).result).toBe('parcel-3');
  });

  it('makes a move that its definition allows', () => {
    now = 5000;
    const { result } = store.transact((tx) => move(tx, 'parcel-1', 'sent'));
    expect(result).toMatchObject({ state: 'sent', since: new Date(5000) });
    expect(store.now().instances.get('parcel-1')).toEqual(result);
  });

  it('rejects any other move, with a list of the allowed ones', () => {
    const error = thrownBy(() => store.transact((tx) => move(tx, 'parcel-1', 'delivered')));
    expect(error).toBeInstanceOf(IllegalMove);
    expect(error).toMatchObject({
      id: 'parcel-1',
      from: 'packed',
      to: 'delivered',
      legal: ['sent', 'cancelled'],
      message: 'parcel-1 cannot move from packed to delivered; allowed: sent, cancelled',
    });
    expect(store.head).toBe(2);
  });

  it('rejects any move from a final state', () => {
    store.transact((tx) => move(tx, 'parcel-1', 'cancelled'));
    const error = thrownBy(() => store.transact((tx) => move(tx, 'parcel-1', 'packed')));
    expect(error).toMatchObject({
      legal: [],
      message: 'parcel-1 cannot move from cancelled to packed; allowed: none, as the state is final',
    });
  });

  it('throws RowNotFound with its id if it does not exist', () => {
    expect(thrownBy(() => store.transact((tx) => move(tx, 'parcel-9', 'sent')))).toMatchObject({
      code: 'RowNotFound',
      table: 'instances',
      key: ['parcel-9'],
    });
  });

  it('does not move if another move of the same transaction is rejected', () => {
    const both = () =>
      store.transact((tx) => {
        move(tx, 'parcel-1', 'sent');
        move(tx, 'parcel-2', 'delivered');
      });
    expect(both).toThrow(IllegalMove);
    expect(store.now().instances.getOrThrow('parcel-1').state).toBe('packed');
  });

  it('moves once if a request is repeated with the same id', () => {
    const request = () => store.transact((tx) => move(tx, 'parcel-1', 'sent'), { id: 'request-1' });
    expect(request()).toMatchObject({ offset: 3 });
    expect(request()).toMatchObject({ offset: 3, repeated: true });
    expect(store.head).toBe(3);
  });
});

describe('a query', () => {
  it('lists the instances in a state, starting with the one that has been in it the longest', () => {
    now = 1000;
    store.transact((tx) => move(tx, 'parcel-2', 'sent'));
    now = 2000;
    store.transact((tx) => move(tx, 'parcel-1', 'sent'));
    const ids = inState('parcel', 'sent')(store.now()).map(({ id }) => id);
    expect(ids).toEqual(['parcel-2', 'parcel-1']);
    expect(inState('parcel', 'packed')(store.now())).toEqual([]);
  });

  it('lists the instances assigned to a person', () => {
    store.transact((tx) => assign(tx, 'parcel-2', 'bob'));
    const ids = (person: string) => assignedTo(person)(store.now()).map(({ id }) => id);
    expect(ids('bob')).toEqual(['parcel-2']);
    store.transact((tx) => assign(tx, 'parcel-2', null));
    expect(ids('bob')).toEqual([]);
  });

  it('works on present and past views, as a live query, and in a transaction', () => {
    const results: unknown[] = [];
    store.live(board('parcel')).subscribe((counts) => results.push(counts));
    const inTransaction = store.transact((tx) => {
      move(tx, 'parcel-1', 'sent');
      return board('parcel')(tx);
    }).result;
    const before = { packed: 2, sent: 0, delivered: 0, cancelled: 0 };
    const after = { ...before, packed: 1, sent: 1 };
    expect([board('parcel')(store.asOf(2)), board('parcel')(store.now()), inTransaction]).toEqual([
      before,
      after,
      after,
    ]);
    expect(results).toEqual([before, after]);
  });

  it('lists the allowed moves of an instance', () => {
    expect(store.read(movesOf('parcel-1'))).toEqual(['sent', 'cancelled']);
    expect(() => store.read(movesOf('parcel-9'))).toThrow(MemoirError);
  });
});

describe('the log', () => {
  it('returns the steps of an instance, with their time and who caused them', () => {
    now = 1000;
    store.transact((tx) => assign(tx, 'parcel-1', 'bob'), { meta: { actor: 'ada' } });
    store.transact((tx) => move(tx, 'parcel-1', 'sent'), { meta: { actor: 'bob' } });
    expect(stepsOf(store, 'parcel-1')).toEqual([
      { offset: 2, id: 'parcel-1', from: undefined, to: 'packed', by: undefined, at: new Date(0) },
      { offset: 4, id: 'parcel-1', from: 'packed', to: 'sent', by: 'bob', at: new Date(1000) },
    ]);
  });

  it('streams past and new steps of all instances, from any offset', () => {
    const collect = (into: Step[], from?: number) => steps(store, from).subscribe((step) => into.push(step));
    const all: Step[] = [];
    const resumed: Step[] = [];
    collect(all);
    store.transact((tx) => move(tx, 'parcel-1', 'sent'));
    collect(resumed, 3);
    store.transact((tx) => move(tx, 'parcel-1', 'delivered'));
    const summary = (list: readonly Step[]) => list.map(({ id, to }) => `${id} ${to}`);
    expect(summary(all)).toEqual(['parcel-1 packed', 'parcel-2 packed', 'parcel-1 sent', 'parcel-1 delivered']);
    expect(summary(resumed)).toEqual(['parcel-1 sent', 'parcel-1 delivered']);
  });
});

it('the demo prints this output', () => {
  const lines: string[] = [];
  const { head } = runDemo((line) => lines.push(line));
  expect(head).toBe(4);
  expect(lines.filter((line) => !/^(board|step)/.test(line))).toEqual([
    'rejected: parcel-1 cannot move from sent to packed; allowed: delivered, lost',
    'rejected: parcel must keep the state sent, which parcel-1 has',
    'request-17 again: batch 3, repeated: true',
    'rejected: parcel-2 cannot move from packed to delivered; allowed: sent, cancelled',
    'allowed moves of parcel-1: none',
    'history: 09:00 new → packed by ada',
    'history: 09:05 packed → sent by bob',
    'history: 09:10 sent → delivered by bob',
  ]);
});
