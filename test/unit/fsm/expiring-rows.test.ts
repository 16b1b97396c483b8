import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { table } from '../../../src/entries/index.js';
import { commandOn, Rejection } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { errorOf } from '../../support/assertions/thrown-errors.js';

const Lock = t.strict({ name: t.string, until: t.number });
const locks = table(Lock, { primaryKey: 'name', expires: 'until' });
const leases = table(Lock, { primaryKey: 'name', expires: 'until' });

function machine(tables = { locks, leases }, options = {}) {
  const command = commandOn(tables);
  return createFsm({
    tables,
    commands: {
      take: command(t.strict({ name: t.string, ms: t.number }), (tx, { name, ms }) => {
        if (tx.locks.get(name) !== undefined) throw new Rejection('Taken', `${name} is taken`);
        tx.locks.insert({ name, until: tx.at + ms });
        tx.leases.insert({ name, until: tx.at + ms });
      }),
      count: command(t.strict({}), (tx) => tx.locks.size),
    },
    ...options,
  });
}

type Machine = ReturnType<typeof machine>;

/** Proposals, each with its time. */
const proposals = [
  [0, 'take', { name: 'a', ms: 10 }],
  [1, 'take', { name: 'b', ms: 10 }],
  [9, 'take', { name: 'a', ms: 10 }],
  [10, 'take', { name: 'a', ms: 10 }],
  [15, 'take', { name: 'a', ms: 10 }],
  [400 * 86_400_000, 'count', {}],
] as const;

function applyAll(fsm: Machine, from = 0, to: number = proposals.length) {
  return proposals.slice(from, to).map(([at, name, input], i) => {
    const data = fsm.encode(name, input, { at });
    return fsm.apply({ index: from + i + 1, term: 1, data });
  });
}

describe('a state machine', () => {
  it('deletes what is due in the batch of an entry, by its time, whatever its outcome', () => {
    const fsm = machine();
    const answers = applyAll(fsm);
    expect(answers.map(({ status }) => status)).toEqual([
      'accepted',
      'accepted',
      'rejected',
      'accepted',
      'rejected',
      'accepted',
    ]);
    expect(answers.at(-1)).toMatchObject({ offset: 6, value: 0 });
    const kinds = [4, 5, 6].map((offset) => fsm.store.batch(offset).changes.map(({ key, kind }) => `${kind} ${key}`));
    expect(kinds).toEqual([
      ['update a', 'update a'],
      ['delete b', 'delete b'],
      ['delete a', 'delete a'],
    ]);
  });

  it('has the same state on every node, also after a restore, and with tables in another order', async () => {
    const [a, b, c] = [machine(), machine({ leases, locks }), machine()];
    applyAll(a, 0, 3);
    const bytes: Uint8Array[] = [];
    const snapshot = a.snapshot();
    for await (const chunk of snapshot.persist()) bytes.push(chunk);
    snapshot.release();
    await c.restore(Buffer.concat(bytes));
    const answers = applyAll(a, 3);
    expect(applyAll(b).slice(3)).toEqual(answers);
    expect(applyAll(c, 3)).toEqual(answers);
    for (const index of [3, 4, 5, 6])
      expect([b.stateHash(index), c.stateHash(index)]).toEqual(Array(2).fill(a.stateHash(index)));
    expect(a.store.batch(5).changes).toEqual(b.store.batch(5).changes);
  });

  it('gives the same results when `checkPurity` runs each command twice', () => {
    expect(applyAll(machine(undefined, { checkPurity: { every: 1 } }))).toEqual(applyAll(machine()));
  });

  it('refuses options that would make nodes differ', () => {
    for (const options of [{ expiry: 'timer' }, { clockJumpMax: 5 }])
      expect(errorOf(() => machine(undefined, options)).code).toBe('DefinitionInvalid');
  });
});
