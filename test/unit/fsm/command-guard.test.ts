import * as t from 'io-ts';
import { describe, expect, it, vi } from 'vitest';

import { ByteWriter } from '../../../src/codecs/bytes/byte-writer.js';
import { commandOn } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { table, type NoEvents, type ReadableStore } from '../../../src/entries/index.js';
import {
  payingMachine,
  propose,
  restoredFrom,
  snapshotOf,
  tables,
} from '../../support/state-machines/paying-machine.js';
import { errorOf } from '../../support/assertions/thrown-errors.js';

type Use = (store: ReadableStore<typeof tables, NoEvents, Date, false>) => unknown;

const HALT = { code: 'EntryInvalid', reason: 'NodeLocal' };

describe('a command that reads an event stream outside `streamsAsState`', () => {
  it.each([
    ['pay', 'lets the error pass'],
    ['statement', 'catches the error'],
    ['last', 'reads backwards'],
    ['floor', 'reads only the floor'],
  ])('halts a restored node: %s, which %s', async (name) => {
    const leader = payingMachine();
    propose([leader], 'pay', { id: 'a', cents: 100 });
    const restored = await restoredFrom(leader, payingMachine());
    const hash = restored.stateHash();
    const input = name === 'pay' ? { id: 'a', cents: 1 } : { id: 'a' };
    expect(propose([leader], name, input)).toMatchObject([{ status: 'accepted' }]);
    const error = errorOf(() => propose([restored], name, input));
    expect(error).toMatchObject(HALT);
    expect(error.message).toMatch(/^entry 2: the command \w+ reads .*"a".*restore a snapshot.*streamsAsState/);
    expect([restored.appliedIndex, restored.stateHash()]).toEqual([1, hash]);
    expect(errorOf(() => propose([restored], 'pay', { id: 'new', cents: 1 }))).toBe(error);
    await expect(restored.waitFor(2)).rejects.toBe(error);

    await restored.restore(await snapshotOf(leader));
    const [a, b] = propose([leader, restored], 'pay', { id: 'new', cents: 1 });
    expect(b).toEqual(a);
  });

  it.each([{}, { mode: 'production' }, { checkPurity: { every: 1 } }, { onInvalid: 'skip' }])(
    'halts a node with a small keep only when it lacks an event that is read, with %j',
    (options) => {
      const nodes = [payingMachine(), payingMachine({ keep: { batches: 2 }, ...options })];
      for (const id of ['a', 'a', 'b']) expect(propose(nodes, 'pay', { id, cents: 5 })[1]!.status).toBe('accepted');
      expect(propose(nodes, 'last', { id: 'a' })).toMatchObject([{ value: 5 }, { value: 5 }]);
      expect(errorOf(() => propose(nodes, 'statement', { id: 'a' }))).toMatchObject(HALT);
    },
  );

  it('is rejected if it deletes the stream', () => {
    const fsm = payingMachine();
    expect(propose([fsm], 'close', { id: 'a' })).toMatchObject([{ status: 'rejected', code: 'OptionInvalid' }]);
  });
});

describe('a command that uses fsm.store', () => {
  const machine = (use: Use, options = {}) => {
    const command = commandOn(tables);
    const put = command(t.strict({}), (tx, _, { index }) => void tx.accounts.put({ id: 'a', cents: index }));
    const look = command(t.strict({}), (): unknown => {
      try {
        return use(fsm.store);
      } catch {
        return 'failed';
      }
    });
    const fsm = createFsm({ tables, commands: { put, look }, ...options });
    for (let i = 0; i < 4; i++) propose([fsm], 'put', {});
    return fsm;
  };

  it.each<[string, Use, unknown]>([
    ['history', (store) => store.history('accounts', 'a').length, 4],
    ['asOf', (store) => store.asOf(1).accounts.get('a')?.cents, 1],
    ['batch', (store) => store.batch(1).offset, 1],
    ['retainedFrom', (store) => store.retainedFrom, 1],
  ])('gets the same result from %s as with the full history, or halts the node', (_, use, value) => {
    expect(propose([machine(use)], 'look', {})).toMatchObject([{ value }]);
    const small = machine(use, { keep: { batches: 2 } });
    expect(errorOf(() => propose([small], 'look', {}))).toMatchObject(HALT);
    expect(small.store.retainedFrom).toBe(3);
  });

  it.each<[string, Use]>([
    ['holders', (store) => store.holders()],
    ['stats', (store) => store.stats()],
    ['batchOf', (store) => store.batchOf('1')],
  ])('halts for %s', (_, use) => {
    expect(errorOf(() => propose([machine(use)], 'look', {}))).toMatchObject(HALT);
  });

  it('can read the present state', () => {
    const small = machine((store) => store.read((db) => db.accounts.get('a')?.cents), { keep: { batches: 1 } });
    expect(propose([small], 'look', {})).toMatchObject([{ value: 4 }]);
  });
});

describe('other node-local state', () => {
  const Doc = t.strict({ id: t.string, tags: t.record(t.string, t.number), extra: t.UnknownRecord });
  const docs = { docs: table(Doc, { primaryKey: 'id', indexes: { byTag: { keys: 'tags' } } }) };
  const command = commandOn(docs);
  const commands = {
    tag: command(t.strict({ id: t.string, tag: t.string }), (tx, { id, tag }) => {
      const { tags = {}, extra = {} } = tx.docs.get(id) ?? {};
      tx.docs.put({ id, tags: { ...tags, [tag]: 1 }, extra: { ...extra, [tag]: { z: 1, a: 2 } } });
    }),
    text: command(t.strict({}), (tx) => JSON.stringify([...tx.docs.scan()])),
    page: command(t.strict({}), (tx) => tx.docs.page({ limit: 1 })),
    explain: command(t.strict({}), (tx) => [tx.docs.explain('byTag'), tx.docs.count('byTag')]),
    allocate: command(t.strict({}), () => {
      throw new RangeError('Array buffer allocation failed');
    }),
  };
  const create = (options = {}) => createFsm({ tables: docs, commands, ...options });

  it.each([
    ['the order of names in maps', 'text'],
    ['the lineage in page tokens', 'page'],
    ['indexes that a restore has not built yet', 'explain'],
  ])('does not affect the result of a command: %s', async (_, name) => {
    const [leader, follower] = [create(), create({ keep: { batches: 1 }, idWindow: 50, mode: 'production' })];
    for (const tag of ['m', 'z', 'a']) for (const id of ['x', 'y']) propose([leader, follower], 'tag', { id, tag });
    const [first, ...others] = propose([leader, follower, await restoredFrom(leader, create())], name, {});
    expect(first!.status).toBe('accepted');
    expect(others).toEqual([first, first]);
  });

  it('map keys are sorted at any depth, and a row is re-encoded only if some are out of order', () => {
    const update = command(t.strict({}), (tx) => {
      tx.docs.insert({ id: 'x', tags: { b: 1, a: 1 }, extra: {} });
      const encoded = vi.spyOn(ByteWriter.prototype, 'since');
      tx.docs.update('x', { extra: { list: [] } });
      const calls = encoded.mock.calls.length;
      encoded.mockRestore();
      const { tags, extra } = tx.docs.update('x', { extra: { list: [{ z: 1, y: 1 }] } });
      return [calls, JSON.stringify([tags, extra])];
    });
    const fsm = create({ commands: { update }, mode: 'production' });
    expect(propose([fsm], 'update', {})).toMatchObject([{ value: [0, '[{"a":1,"b":1},{"list":[{"y":1,"z":1}]}]'] }]);
  });

  it('halts a node that runs out of memory', () => {
    expect(errorOf(() => propose([create()], 'allocate', {}))).toMatchObject({ code: 'EntryInvalid' });
  });

  it('names indexes, not offsets, when a state is no longer kept', () => {
    const fsm = create({ keep: { batches: 2 } });
    for (const index of [100, 200, 300, 400, 500]) fsm.apply({ index, term: 1, data: fsm.encode('text', {}) });
    for (const read of [() => fsm.offsetOf(100), () => fsm.stateHash(100)]) {
      const message = 'index 100 was compacted: use index 400 or later';
      expect(errorOf(read)).toMatchObject({ code: 'OffsetCompacted', message, requested: 100, floor: 400, head: 500 });
    }
  });
});
