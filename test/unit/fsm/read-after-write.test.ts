import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { projection, table, type MemoirError } from '../../../src/entries/index.js';
import { markCommand } from '../../../src/fsm/command-encoding.js';

const Note = z.object({ id: z.string() });
const sources = { notes: table(Note, { primaryKey: 'id' }) };
const events = { Noted: Note };
const copies = projection({
  name: 'copies',
  sources,
  tables: { copies: table(Note, { primaryKey: 'id' }) },
  on: { changes: { notes: (tx, { key }) => void tx.copies.put({ id: key }) } },
});
const command = commandOn({ ...sources, ...copies.tables }, events);

function codeOf(read: () => unknown): string | undefined {
  try {
    return void read();
  } catch (error) {
    return (error as MemoirError).code;
  }
}

/** Applies a command with the mark of a rules version. */
function apply(name: 'uncaught' | 'caught', version: number) {
  const commands = {
    uncaught: command(z.null(), (tx) => {
      tx.notes.put({ id: 'a' });
      return tx.copies.size;
    }),
    caught: command(z.null(), (tx): unknown => {
      tx.notes.put({ id: 'a' });
      tx.emit('Noted', { id: 'a' }, { stream: 'a' });
      return [() => tx.copies.size, () => fsm.store.now().notes.size, () => fsm.store.stream('a')].map(codeOf);
    }),
  };
  const fsm = createFsm({ tables: sources, events, commands, projections: [copies] });
  const metas: unknown[] = [];
  fsm.store.changes().subscribe(({ meta }) => metas.push(meta));
  const answer = fsm.apply({ index: 1, term: 1, data: markCommand(fsm.encode(name, null, { at: 1 }), version) });
  fsm.close();
  return { answer, meta: metas.at(-1) };
}

describe.each([
  [1, 'OptionInvalid'],
  [2, 'OptionInvalid'],
  [3, 'ReadAfterWrite'],
])('a read after a write under rules version %i', (version, code) => {
  it(`gives the handler the code ${code}`, () => {
    expect(apply('caught', version).answer).toMatchObject({ status: 'accepted', value: [code, code, code] });
  });

  it('is stored and answered as OptionInvalid', () => {
    const rejected = { code: 'OptionInvalid' };
    expect(apply('uncaught', version)).toMatchObject({ answer: rejected, meta: { ...rejected, outcome: 'rejected' } });
  });
});
