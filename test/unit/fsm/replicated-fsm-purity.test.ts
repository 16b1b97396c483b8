import * as t from 'io-ts';
import { afterEach, describe, expect, it, vi } from 'vitest';

import { commandOn } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { projection, table } from '../../../src/entries/index.js';
import { CURRENT_RULES } from '../../../src/core/outcome-rules.js';
import { decodeCommand, encodeCommand } from '../../../src/fsm/command-encoding.js';
import { guarded } from '../../../src/platform/runtime/purity-guard.js';
import { errorOf } from '../../support/assertions/thrown-errors.js';
import { allowWarnings } from '../../support/assertions/warnings.js';
import { buildFsm } from '../../support/state-machines/planned-machine.js';

const OriginalDate = Date;
const isGuarded = (): boolean => Date !== OriginalDate;

const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const command = commandOn(tables);

/** The schema of the input reads the clock for this id. */
const WARNS = 'warns';
const Input = t.strict({ id: t.refinement(t.string, (id) => id !== WARNS || Date.now() > 0) });

const commands = {
  add: command(Input, (tx, note) => void tx.notes.insert(note)),
  stamp: command(Input, () => Date.now()),
  draw: command(Input, () => crypto.randomUUID()),
};

type Call = readonly [name: keyof typeof commands, id: string];

/** The command as memoir 0.12 encodes it, which leaves a machine with the old rules. */
const unmarked = (data: Uint8Array): Uint8Array => encodeCommand(decodeCommand(data)!);

/** Its entries have the old rules, under which an impure input schema only warns. */
function machine(onError: (error: unknown) => void = () => {}) {
  const fsm = createFsm({ tables, commands, onError });
  const encoder = createFsm({ tables, commands });
  const entriesOf = (calls: readonly Call[]) =>
    calls.map(([name, id], i) => ({ index: i + 1, term: 1, data: unmarked(encoder.encode(name, { id }, { at: 1 })) }));
  return { fsm, entriesOf };
}

const adds = (...ids: string[]): Call[] => ids.map((id) => ['add', id]);

afterEach(() => void vi.unstubAllGlobals());

describe('a group of entries', () => {
  it('replaces the globals once', () => {
    const { fsm, entriesOf } = machine();
    const entries = entriesOf(adds('a', 'b', 'c'));
    const original = Object.getOwnPropertyDescriptor(Math, 'random')!;
    // The guard reads a property once to replace it, and once to restore it.
    const read = vi.fn(() => original.value as unknown);
    fsm.apply(entries[0]!);
    Object.defineProperty(Math, 'random', { configurable: true, get: read, set() {} });
    try {
      fsm.applyBatch(entries.slice(1));
    } finally {
      Object.defineProperty(Math, 'random', original);
    }
    expect(read).toHaveBeenCalledTimes(2);
  });

  it('restores the globals before subscribers run', () => {
    const { fsm, entriesOf } = machine();
    const seen: boolean[] = [];
    fsm.store.changes({ from: 1 }).subscribe(() => seen.push(isGuarded()));
    fsm.applyBatch(entriesOf(adds('a', 'b')));
    expect([...seen, isGuarded()]).toEqual([false, false, false]);
  });

  it('restores the globals for onError, also if that runs a pure function', () => {
    const seen: boolean[] = [];
    const { fsm, entriesOf } = machine(() => {
      seen.push(isGuarded());
      guarded({ name: 'a function' }, () => {});
      seen.push(isGuarded());
    });
    fsm.applyBatch(entriesOf(adds('a', WARNS, 'b')));
    expect([...seen, isGuarded()]).toEqual([false, false, false]);
  });

  it('guards a global that onError has replaced', () => {
    const { fsm, entriesOf } = machine(() => vi.stubGlobal('Date', class extends OriginalDate {}));
    const entries = entriesOf([...adds('a', WARNS), ['stamp', 'b']]);
    expect(fsm.applyBatch(entries).at(-1)).toMatchObject({ status: 'accepted', value: 1 });
  });

  it('halts at an impure command that follows a rejected one, and restores the globals', () => {
    const { fsm, entriesOf } = machine();
    const entries = entriesOf([...adds('a', 'a', 'b'), ['draw', 'c'], ...adds('d')]);
    expect(errorOf(() => fsm.applyBatch(entries)).message).toMatch(/^draw, entry 4, used crypto.randomUUID/);
    expect([fsm.appliedIndex, isGuarded()]).toEqual([3, false]);
  });
});

it('freezes the meta of an entry in development mode', () => {
  const { fsm, entriesOf } = machine();
  fsm.applyBatch(entriesOf(adds('a')));
  const { meta } = fsm.store.lastBatch()!;
  expect(meta).toEqual({ command: 'add', index: 1, outcome: 'accepted', term: 1 });
  expect(Object.isFrozen(meta)).toBe(true);
});

describe('a machine without a release', () => {
  allowWarnings('ImpureFunction');

  const PLACES = ['handler', 'caught', 'codec', 'upcast', 'fold'] as const;
  const PROPOSED_AT = 5;
  type Place = (typeof PLACES)[number];

  /** A machine that calls `impure` in one place, and a command that gets there. */
  function impureIn(place: Place, impure: () => unknown, options: object = {}, hosting?: object) {
    const at = (here: Place): boolean => (void (here === place && impure()), true);
    const Note = t.strict({ id: t.string });
    const Checked = t.strict({ id: t.refinement(t.string, () => at('codec')) });
    const add = command(
      Checked,
      (tx, note) => {
        at('handler');
        try {
          at('caught');
        } catch {
          // A handler cannot hide the violation.
        }
        tx.notes.put(note);
      },
      { version: 2, upcasts: { 1: { codec: Note, to: (note: { id: string }) => (at('upcast'), note) } } },
    );
    const copies = projection({
      name: 'copies',
      from: 'rows',
      sources: tables,
      tables: { copies: tables.notes },
      on: { changes: { notes: (tx, { key }) => void (at('fold') && tx.copies.put({ id: key })) } },
    });
    const definitions = { tables, commands: { add }, projections: [copies], mode: 'production', ...options };
    const encoder = createFsm({ tables, commands: { add: command(Note, () => {}) } });
    return {
      fsm: buildFsm(definitions as never, hosting as never),
      data: encoder.encode('add', { id: 'a' }, { at: PROPOSED_AT }),
    };
  }

  const random = () => crypto.randomUUID();

  it.each(PLACES)('halts at cryptographic randomness in the place: %s', (place) => {
    for (const method of ['apply', 'applyBatch']) {
      const { fsm, data } = impureIn(place, random, { onInvalid: 'skip' });
      const entry = { index: 1, term: 1, data };
      const error = errorOf(() => (method === 'apply' ? fsm.apply(entry) : fsm.applyBatch([entry])));
      expect(error).toMatchObject({ code: 'ImpureFold', message: expect.stringContaining('crypto') as string });
      expect([fsm.appliedIndex, fsm.store.head, isGuarded()]).toEqual([0, 0, false]);
      expect(errorOf(() => fsm.apply(entry))).toBe(error);
    }
  });

  it.each(PLACES)(
    'applies such an entry before the switch, and halts after it, also when restored: %s',
    async (place) => {
      const { fsm, data } = impureIn(place, random);
      expect(fsm.apply({ index: 1, term: 1, data: unmarked(data) }).status).toBe('accepted');
      for (const setup of fsm.setupEntries({ upgrade: true }))
        fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data: setup });
      const restored = impureIn(place, random).fsm;
      await restored.restore(fsm.snapshot().persist());
      const other = unmarked(data).map((byte, i) => (i > 14 && byte === 'a'.charCodeAt(0) ? byte + 1 : byte));
      for (const one of [fsm, restored])
        expect(errorOf(() => one.apply({ index: 9, term: 1, data: other }))).toMatchObject({ code: 'ImpureFold' });
    },
  );

  it.each(PLACES)("gives the entry's time, and the same random numbers on every machine: %s", (place) => {
    const readsOfMachine = () => {
      const reads: number[] = [];
      const { fsm, data } = impureIn(place, () => reads.push(Date.now(), Math.random()));
      expect(fsm.apply({ index: 1, term: 1, data }).status).toBe('accepted');
      return reads;
    };
    const reads = readsOfMachine();
    expect(reads[0]).toBe(PROPOSED_AT);
    expect(readsOfMachine()).toEqual(reads);
  });

  it.each(PLACES)('gives an entry of 0.12 the real clock only if that ran in production mode: %s', (place) => {
    const timeIn = (mode: string) => {
      const times: number[] = [];
      const { fsm, data } = impureIn(place, () => times.push(Date.now()), { mode, onError() {} });
      expect(fsm.apply({ index: 1, term: 1, data: unmarked(data) }).status).toBe('accepted');
      return times[0];
    };
    expect(timeIn('production')).toBeGreaterThan(1e12);
    expect(timeIn('development')).toBe(PROPOSED_AT);
  });

  it.each(PLACES)('accepts node:crypto in an entry of 0.12 that ran in development mode: %s', (place) => {
    const draw = () => process.getBuiltinModule('node:crypto').randomInt(9);
    const applyTo = (mark: typeof unmarked) => {
      const { fsm, data } = impureIn(place, draw, { mode: 'development', onError() {} });
      return fsm.apply({ index: 1, term: 1, data: mark(data) }).status;
    };
    expect(applyTo(unmarked)).toBe('accepted');
    expect(errorOf(() => applyTo((data) => data))).toMatchObject({ code: 'ImpureFold' });
  });

  it('halts at the old entries of a node, too, until a release is active', () => {
    const applyOnNode = (isActive: boolean) => {
      const release = isActive ? { number: 1, rules: { ...CURRENT_RULES, version: 1, mode: 'production' } } : undefined;
      const { fsm, data } = impureIn('handler', random, {}, { release });
      return fsm.apply({ index: 1, term: 1, data }).status;
    };
    expect(errorOf(() => applyOnNode(false))).toMatchObject({ code: 'ImpureFold' });
    expect(applyOnNode(true)).toBe('accepted');
  });
});
