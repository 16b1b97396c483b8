import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { commandOn } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { event, table, type Quota } from '../../../src/entries/index.js';
import {
  applyOn,
  commands,
  payingMachine,
  propose,
  restoredFrom,
  setUp,
  snapshotOf,
  tables,
} from '../../support/state-machines/paying-machine.js';
import { errorOf, rejectionOf } from '../../support/assertions/thrown-errors.js';
import { allowWarnings } from '../../support/assertions/warnings.js';

allowWarnings('QuotaNearlyReached', 'QuotaReached');

const ON = { streamsAsState: true };
const formatOf = (bytes: Uint8Array) => /memoir\.format.(\d)/s.exec(new TextDecoder().decode(bytes))![1];

/** Proposes a command, checks that all nodes agree, and returns the answer. */
function agreed(nodes: Parameters<typeof propose>[0], name: string, input: unknown) {
  const [first, ...others] = propose(nodes, name, input);
  for (const other of others) expect(other).toEqual(first);
  expect(new Set(nodes.map((node) => node.stateHash())).size).toBe(1);
  return first!;
}

describe('event streams in `streamsAsState`', () => {
  it('give the same answers on a restored node and on one with a small keep', async () => {
    const nodes = [payingMachine(ON), payingMachine({ ...ON, keep: { batches: 1 } })];
    expect([setUp(nodes), setUp(nodes)]).toEqual([2, 0]);
    for (const cents of [100, 20]) agreed(nodes, 'pay', { id: 'a', cents });
    nodes.push(await restoredFrom(nodes[1]!, payingMachine(ON)));
    expect(agreed(nodes, 'pay', { id: 'a', cents: 3 })).toMatchObject({ value: 123 });
    expect(agreed(nodes, 'statement', { id: 'a' })).toMatchObject({ value: expect.stringContaining('"cents":100') });
    agreed(nodes, 'truncate', { id: 'a', before: 2 });
    expect(agreed(nodes, 'pay', { id: 'a', cents: 0 })).toMatchObject({ value: 23 });
    agreed(nodes, 'close', { id: 'a' });
    expect(agreed(nodes, 'floor', { id: 'a' })).toMatchObject({ value: 5 });
    expect(await snapshotOf(nodes[2]!)).toEqual(await snapshotOf(nodes[0]!));
  });

  it('change neither hashes nor the format before the entry that switches them on', async () => {
    const nodes = [payingMachine(ON), payingMachine()];
    // An entry in format 1, since the current rules are a setting, too.
    const data = nodes[0]!.encode('pay', { id: 'a', cents: 1 }).with(0, 1);
    for (const node of nodes) node.apply({ index: 1, term: 1, data });
    expect(formatOf(await snapshotOf(nodes[0]!))).toBe('2');
    expect((await restoredFrom(nodes[0]!, payingMachine())).stateHash()).toBe(nodes[1]!.stateHash());

    const error = errorOf(() => setUp(nodes));
    expect(error).toMatchObject({
      code: 'EntryInvalid',
      message: expect.stringContaining('no option `streamsAsState`'),
    });
    const bytes = await snapshotOf(nodes[0]!);
    expect(formatOf(bytes)).toBe('4');
    const refusal = await rejectionOf(payingMachine().restore(bytes));
    expect(refusal).toMatchObject({
      code: 'SchemaIncompatible',
      message: expect.stringMatching(/streamsAsState: true/),
    });
  });

  it('expose events from before the option only after setup entries have replicated them', async () => {
    const leader = payingMachine(ON);
    for (const cents of [1, 2]) propose([leader], 'pay', { id: 'a', cents });
    const nodes = [leader, await restoredFrom(leader, payingMachine(ON))];
    const [definitions, settings, older] = leader.setupEntries();
    for (const data of [definitions, settings]) applyOn(nodes, data!);
    const pay = () => agreed(nodes, 'pay', { id: 'a', cents: 4 });
    expect(pay()).toMatchObject({
      code: 'OffsetCompacted',
      message: expect.stringMatching(/before the stream became/),
    });
    // They were encoded before the switch, when no stream was state.
    expect(older).toBeUndefined();
    expect([setUp(nodes.toReversed()), setUp(nodes), setUp(nodes)]).toEqual([0, 1, 0]);
    expect(pay()).toMatchObject({ value: 7 });
    expect(agreed(nodes, 'statement', { id: 'a' })).toMatchObject({ value: expect.stringContaining('"offset":1') });
  });

  it('replicate a long stream in several entries, which may be repeated or arrive out of order', async () => {
    const leader = payingMachine(ON);
    const id = 'a'.repeat(900);
    for (let i = 0; i < 300; i++) propose([leader], 'pay', { id, cents: 1 });
    const nodes = [leader, await restoredFrom(leader, payingMachine(ON))];
    for (const data of Array.from(leader.setupEntries())) applyOn(nodes, data);
    const portions = [...leader.setupEntries()];
    expect(portions.length).toBeGreaterThan(2);
    expect(Math.max(...portions.map(({ length }) => length))).toBeLessThan(2 ** 19);
    applyOn(nodes, portions.at(-1)!);
    expect(agreed(nodes, 'floor', { id })).toMatchObject({ value: 301 });
    for (const data of [...portions, ...portions]) applyOn(nodes, data);
    expect(agreed(nodes, 'pay', { id, cents: 1 })).toMatchObject({ value: 301 });
  });

  it('do not bring back events that were truncated meanwhile', () => {
    const nodes = [payingMachine(ON)];
    for (const cents of [1, 2, 4]) propose(nodes, 'pay', { id: 'a', cents });
    for (const data of Array.from(nodes[0]!.setupEntries())) applyOn(nodes, data);
    const [older] = nodes[0]!.setupEntries();
    propose(nodes, 'truncate', { id: 'a', before: 2 });
    applyOn(nodes, older!);
    expect(agreed(nodes, 'pay', { id: 'a', cents: 0 })).toMatchObject({ value: 6 });
  });

  it('are selected by the prefixes in the log, not by the options of a node', async () => {
    const nodes = [payingMachine({ streamsAsState: ['a-'] }), payingMachine({ streamsAsState: ['b-'] })];
    setUp(nodes);
    for (const id of ['a-1', 'b-1']) agreed(nodes, 'pay', { id, cents: 1 });
    const restored = await restoredFrom(nodes[1]!, payingMachine({ streamsAsState: [] }));
    expect(propose([restored], 'pay', { id: 'a-1', cents: 1 })).toMatchObject([{ value: 2 }]);
    expect(errorOf(() => propose([restored], 'pay', { id: 'b-1', cents: 1 })).reason).toBe('NodeLocal');
  });

  it('are the same after a migration, whether a node has restored them or applied their entries', async () => {
    const old = payingMachine(ON);
    const log = [old.encode('pay', { id: 'a', cents: 5 }, { at: 0 })];
    applyOn([old], log[0]!);
    // Leave out the first setup entry, which would keep the new definitions from replaying the log.
    log.push([...old.setupEntries()][1]!);
    applyOn([old], log[1]!);
    for (const data of [...old.setupEntries()].slice(1)) {
      log.push(data);
      applyOn([old], data);
    }
    const Paid = event(t.strict({ cents: t.number, note: t.string, fee: t.number }), {
      migrate: { 2: (data: object) => ({ ...data, fee: 0 }) },
    });
    const pay = commandOn(tables, { Paid })(t.strict({ id: t.string, cents: t.number }), (tx, { id, cents }) => {
      tx.emit('Paid', { cents, note: 'paid', fee: 0 }, { stream: id });
      tx.accounts.put({ id, cents });
    });
    const next = { ...ON, events: { Paid }, commands: { ...commands, pay } };
    const [replayed, restored] = [payingMachine(next), await restoredFrom(old, payingMachine(next))];
    for (const data of log) applyOn([replayed], data);
    const answer = agreed([replayed, restored], 'statement', { id: 'a' });
    expect(answer).toMatchObject({ value: expect.stringContaining('{"cents":5,"note":"paid","fee":0}') });
  });
});

describe('the limits in the log', () => {
  const Note = t.strict({ id: t.string, text: t.string });
  const command = commandOn({ notes: table(Note, { primaryKey: 'id' }) });
  const add = command(t.strict({ size: t.number }), (tx, { size }) => {
    try {
      for (const _ of [1, 2]) tx.notes.insert({ id: `n${tx.nextId('note')}`, text: 'x'.repeat(size) });
      return tx.notes.count({ filter: () => false });
    } catch (error) {
      return (error as Error).message;
    }
  });
  const create = ({ ofTable, ...options }: { ofTable?: Quota; [name: string]: unknown } = {}) => {
    const notes = table(Note, { primaryKey: 'id', ...(ofTable !== undefined && { limits: ofTable }) });
    return createFsm({ tables: { notes }, commands: { add }, lineage: 'notes', ...options });
  };
  const UNLIMITED = { status: 'accepted', value: 0 };

  describe.each([
    { rowBytesMax: 100 },
    { batchChangesMax: 1 },
    { batchBytesMax: 300 },
    { strict: { filterRows: 2 } },
    { limits: { rows: 3 } },
    { limits: { bytes: 500 } },
    { ofTable: { rows: 3 } },
    { ofTable: { bytes: 500 } },
  ])('with %j', (options) => {
    it('apply on nodes without the option, also after a restore, until they are lifted', async () => {
      const nodes = [create(), create(options)];
      setUp(nodes);
      expect(agreed(nodes, 'add', { size: 20 })).toMatchObject(UNLIMITED);
      setUp(nodes.toReversed());
      nodes.push(await restoredFrom(nodes[0]!, create()));
      expect(agreed(nodes, 'add', { size: 200 })).not.toMatchObject(UNLIMITED);
      expect(setUp(nodes)).toBe(1);
      expect(agreed(nodes, 'add', { size: 200 })).toMatchObject(UNLIMITED);
    });
  });

  it("are replaced by the node's own options after restoring a snapshot without limits", async () => {
    const [node, other] = [create({ rowBytesMax: 100 }), create()];
    const empty = await snapshotOf(node);
    setUp([other, node]);
    expect(propose([node], 'add', { size: 200 })).toMatchObject([UNLIMITED]);
    await node.restore(empty);
    expect(propose([node], 'add', { size: 200 })).toMatchObject([
      { value: expect.stringMatching(/rowBytesMax is 100/) },
    ]);
  });
});

it('the names of the setup commands are reserved', () => {
  const error = errorOf(() => payingMachine({ commands: { 'memoir.settings': commands.pay } }));
  expect(error.code).toBe('DefinitionInvalid');
});
