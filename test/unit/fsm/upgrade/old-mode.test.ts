import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { openReplica, projection, table } from '../../../../src/entries/index.js';
import { markCommand } from '../../../../src/fsm/command-encoding.js';
import { testCluster, v1 } from '../../../support/state-machines/nodes.js';

type Mode = 'development' | 'production' | undefined;

const Note = z.object({ id: z.string(), tags: z.array(z.string()) });
const tables = { notes: table(Note, { primaryKey: 'id' }) };
const events = { Tagged: Note };

/** Records what its folds can tell about their arguments. */
const facts = projection({
  name: 'facts',
  sources: tables,
  events,
  tables: { facts: table(z.object({ id: z.string(), holds: z.boolean() }), { primaryKey: 'id' }) },
  on: {
    changes: { notes: (tx, change) => void tx.facts.put({ id: 'frozen change', holds: Object.isFrozen(change) }) },
    Tagged(tx, { data }, { meta }) {
      const names: string[] = [];
      for (const name in tx) names.push(name);
      tx.facts.put({ id: 'listed tables', holds: names.includes('facts') });
      tx.facts.put({ id: 'frozen event', holds: Object.isFrozen(data.tags) });
      tx.facts.put({ id: 'frozen meta', holds: Object.isFrozen(meta) });
    },
  },
});

const note = () => ({ id: 'a', tags: ['x'] });
const withGetter = () => Object.defineProperty(note(), 'id', { get: () => 'a', enumerable: true });
const command = commandOn(tables, events);
const commands = {
  write: command(z.null(), (tx) => {
    tx.notes.put({ id: 'a', tags: [String(tx.nextId('tags'))] });
    tx.emit('Tagged', note());
  }),
  putGetter: command(z.null(), (tx) => void tx.notes.put(withGetter())),
  patchGetter: command(z.null(), (tx) => void tx.notes.update('a', withGetter())),
  putSymbol: command(z.null(), (tx) => void tx.notes.put({ ...note(), [Symbol('hidden')]: 1 })),
  emitGetter: command(z.null(), (tx) => void tx.emit('Tagged', withGetter())),
  modifyEmitted: command(z.null(), (tx) => void tx.emit('Tagged', note()).data.tags.push('y')),
};

function machine(mode: Mode) {
  const fsm = createFsm({ tables, events, commands, projections: [facts], onError() {}, ...(mode && { mode }) });
  const apply = (data: Uint8Array) => fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
  /** Runs each command with the mark of a rules version, and returns what they and the folds have observed. */
  const observe = (version: number) => {
    const names = Object.keys(commands) as (keyof typeof commands)[];
    const isAccepted = (name: keyof typeof commands) =>
      apply(markCommand(fsm.encode(name, null, { at: 1 }), version)).status === 'accepted';
    const accepted = names.filter(isAccepted);
    return { accepted, facts: [...fsm.store.now().facts.scan()].filter(({ holds }) => holds).map(({ id }) => id) };
  };
  return { fsm, apply, observe, [Symbol.dispose]: () => fsm.close() };
}

const IN_DEVELOPMENT = {
  accepted: ['write'],
  facts: ['frozen change', 'frozen event', 'frozen meta', 'listed tables'],
};
const IN_PRODUCTION = { accepted: Object.keys(commands), facts: [] };
const CURRENT = { accepted: ['write', 'modifyEmitted'], facts: ['listed tables'] };

describe.each([1, 2])('an entry of rules version %i', (version) => {
  it.each([
    [undefined, IN_DEVELOPMENT],
    ['development', IN_DEVELOPMENT],
    ['production', IN_PRODUCTION],
  ] as const)('keeps the outcome of the mode %s, also after a restore', async (mode, expected) => {
    using first = machine(mode);
    expect(first.observe(version)).toEqual(expected);
    using restored = machine(mode);
    await restored.fsm.restore(first.fsm.snapshot().persist());
    expect(restored.observe(version)).toEqual(expected);
  });

  it.each(['development', 'production'] as const)('is followed by current outcomes after a switch in %s', (mode) => {
    using one = machine(mode);
    one.observe(version);
    for (const data of one.fsm.setupEntries({ upgrade: true })) one.apply(data);
    expect(one.observe(3)).toEqual(CURRENT);
  });
});

it('gives an entry of rules version 3 the same outcome with any mode', () => {
  const hashes = ([undefined, 'development', 'production'] as const).map((mode) => {
    using one = machine(mode);
    expect(one.observe(3)).toEqual(CURRENT);
    return one.fsm.stateHash();
  });
  expect(new Set(hashes).size).toBe(1);
});

describe('the option mode', () => {
  it('is checked by a machine and by a node', async () => {
    const refusal = { code: 'DefinitionInvalid', path: 'mode', message: expect.stringContaining("or 'production'") };
    expect(() => machine('prod' as never)).toThrow(expect.objectContaining(refusal));
    await expect(testCluster().open('n1', { ...v1, mode: 'prod' })).rejects.toMatchObject(refusal);
  });

  it('is accepted by a node', async () => {
    await expect(testCluster().open('n1', { ...v1, mode: 'production' })).resolves.toBeDefined();
  });

  it('is refused by a replica', () => {
    expect(() => openReplica({ tables, mode: 'production' } as never)).toThrow('remove it');
  });
});
