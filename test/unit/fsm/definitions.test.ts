import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { avro } from '../../../src/entries/avro.js';
import { projection, table } from '../../../src/entries/index.js';
import type { AnyFsm } from '../../../src/tools/testing/fsm-checks.js';
import { errorOf } from '../../support/assertions/thrown-errors.js';
import {
  add,
  command,
  Job,
  jobs,
  jobsWith,
  Log,
  machine,
  Note,
  notes,
  started,
  type Changes,
} from '../../support/state-machines/job-log.js';
import { restoredFrom } from '../../support/state-machines/paying-machine.js';

const note = command(Note, (tx, row) => void tx.notes.insert(row));
const addV2 = command(
  Job.extend({ rank: z.number() }),
  (tx, { id, kind }) => void tx.jobs.insert({ id, kind, owner: 'ada' }),
  {
    version: 2,
    upcasts: { 1: { codec: Job, to: (job: z.infer<typeof Job>) => ({ ...job, rank: 0 }) } },
  },
);
const kinds = (version: number) =>
  projection({
    name: 'kinds',
    version,
    from: 'rows',
    sources: { jobs },
    tables: { kinds: notes },
    on: { changes: { jobs: (tx, { key }) => void tx.kinds.put({ id: `${key} ${version}` }) } },
  });

const references = { job: { fields: ['id'], to: () => jobs } };
const CHANGES: readonly (readonly [string, string, Changes])[] = [
  ['a field', 'table jobs has changed', { tables: { jobs: jobsWith({}, Job.extend({ n: z.number().optional() })) } }],
  ['a migration', 'table jobs has changed', { migrate: { jobs: { 2: (job: object) => ({ ...job, owner: 'bo' }) } } }],
  [
    'a unique index',
    'table jobs has changed',
    { tables: { jobs: jobsWith({ indexes: { k: { on: ['kind'], unique: true } } }) } },
  ],
  [
    'an index that requires a field',
    'table jobs has changed',
    { tables: { jobs: jobsWith({ indexes: { o: { on: ['owner'] } } }) } },
  ],
  [
    'a reference',
    'references notes is new',
    { tables: { notes: table(Note, { primaryKey: 'id', references } as never) } },
  ],
  [
    'an input',
    'command add@1 has changed',
    { commands: { add: command(Job.extend({ n: z.number().optional() }), () => {}) } },
  ],
  ['an event type', 'event Added is new', { events: { Seen: Note, Added: Note } }],
  ['a projection', 'projection kinds is new', { projections: [kinds(1)] }],
  ['the codec', 'command add@1 has changed', { codec: avro }],
  ['streamsAsState', 'option streamsAsState is new', { streamsAsState: true }],
];

describe.each(CHANGES)('a machine that differs in %s', (_, text, change) => {
  it.each(['halt', 'skip'])('halts at the setup entry, and after a restore (onInvalid: %s)', async (onInvalid) => {
    const { log, leader } = started({ onInvalid });
    log.expectHalt(machine({ ...change, onInvalid }), text);
    const restored = await restoredFrom(leader, machine({ ...change, onInvalid }));
    expect(log.catchUp(restored)).toMatchObject({ status: 'repeated' });
    log.add(leader);
    log.expectHalt(restored, text);
    log.expectAgreement(leader, machine({ onInvalid }));
  });

  it('can neither halt its peers nor change their record', async () => {
    const { log, leader } = started();
    const restored = await restoredFrom(leader, machine(change));
    for (const call of [() => [...restored.setupEntries()], () => log.add(restored), () => restored.snapshot()])
      expect(errorOf(call)).toMatchObject({ code: 'SchemaIncompatible', message: expect.stringContaining(text) });
    // It has not caught up, so it cannot know that it differs.
    const [definitions] = machine(change).setupEntries();
    log.append(definitions!);
    expect(log.catchUp(leader)).toMatchObject({ status: 'skipped', message: expect.stringContaining(text) });
    expect([log.add(leader).status, log.lead(leader)]).toEqual(['accepted', []]);
    log.expectHalt(restored, text);
  });

  it('takes over through a snapshot, at the same index as all others', async () => {
    const { log, leader } = started();
    const early = await restoredFrom(leader, machine(change));
    log.add(leader);
    const next = await restoredFrom(leader, machine(change));
    expect(log.lead(next, { redefine: true })[0]).toBe('accepted');
    log.add(next);
    expect(log.lead(next)).toEqual([]);

    log.expectHalt(early, text);
    const lagging = machine();
    for (const old of [leader, lagging]) {
      expect(errorOf(() => log.catchUp(old))).toMatchObject({ reason: 'DefinitionsDiffer', offset: 9 });
      log.expectAgreement(next, await restoredFrom(old, machine(change)));
    }
    const late = await restoredFrom(next, machine(change));
    log.add(next);
    log.expectAgreement(next, late);
  });
});

describe('the entry that replaces the definitions', () => {
  it('is skipped if another entry has come first, or if it is repeated', async () => {
    const { log, leader } = started({ projections: [kinds(1)] });
    const upgrade = () => restoredFrom(leader, machine({ projections: [kinds(2)] }));
    const stale = await upgrade();
    log.add(leader);
    for (const data of stale.setupEntries({ redefine: true })) log.append(data);
    expect(log.catchUp(leader)).toMatchObject({ status: 'skipped', message: 'it must follow entry 5, but follows 7' });
    const next = await upgrade();
    expect(log.lead(next, { redefine: true })).toEqual(['accepted']);
    log.append(log.entries.at(-1)!.data);
    expect(log.catchUp(next)).toMatchObject({ status: 'skipped' });
    expect(next.store.now()['kinds']!.get('j2 2')).toEqual({ id: 'j2 2' });
  });

  it.each<Changes>([{ drop: ['notes'] }, { tables: { memos: table(Note, { primaryKey: 'id', aliases: ['notes'] }) } }])(
    'is needed to drop or rename a table',
    async (change) => {
      const { log, leader } = started({ tables: { notes }, commands: { note } });
      log.run(leader, 'note', { id: 'n' });
      log.expectHalt(machine(change), 'table notes is missing');
      const next = await restoredFrom(leader, machine(change));
      expect(log.lead(next, { redefine: true })).toEqual(['accepted']);
      log.expectHalt(leader, 'table notes is new');
      log.expectAgreement(next, await restoredFrom(leader, machine(change)));
    },
  );
});

const indexed = jobsWith({ indexes: { k: { on: ['kind'] }, o: { on: ['owner'], sparse: true } } });
const ADDITIONS: readonly (readonly [string, Changes])[] = [
  ['command', { commands: { again: add } }],
  ['table', { tables: { notes: table(Note, { primaryKey: 'id', indexes: { u: { on: ['id'], unique: true } } }) } }],
  ['index', { tables: { jobs: indexed } }],
  ['input version', { commands: { add: addV2 } }],
];

describe.each(ADDITIONS)('a new %s', (_, addition) => {
  it('rolls out to a follower first, then to the leader, and back', async () => {
    const { log, leader: old } = started();
    const upgraded = await restoredFrom(old, machine(addition));
    log.add(old);
    log.expectAgreement(old, upgraded);
    expect([log.lead(upgraded), log.lead(upgraded), log.lead(old)]).toEqual([['accepted'], [], []]);
    expect(log.add(old).status).toBe('accepted');
    log.expectAgreement(old, upgraded, machine(addition), machine());
    const rolledBack = await restoredFrom(upgraded, machine());
    expect([log.lead(rolledBack), log.add(rolledBack).status]).toEqual([[], 'accepted']);
    log.expectAgreement(rolledBack, upgraded);
  });

  it('may be in the first setup entry', () => {
    const log = new Log();
    const [upgraded, old] = [machine(addition), machine()];
    log.lead(upgraded);
    log.catchUp(old);
    expect(log.add(old).status).toBe('accepted');
    log.expectAgreement(old, upgraded);
  });
});

it('runs a new command that is not recorded yet, and halts a machine without it', () => {
  const { log, leader: old } = started();
  const upgraded = machine({ tables: { notes }, commands: { note } });
  expect(log.run(upgraded, 'note', { id: 'n' }).status).toBe('accepted');
  expect(errorOf(() => log.catchUp(old))).toMatchObject({ code: 'EntryInvalid' });
});

describe("with onInvalid: 'skip', an addition that is used too early", () => {
  const onInvalid = 'skip';
  const job = { id: 'x', kind: 'x', rank: 1 };
  it.each<readonly [string, Changes, (fsm: AnyFsm) => Uint8Array]>([
    ['command again@1', { commands: { again: add } }, (fsm) => fsm.encode('again', { id: 'x', kind: 'x' } as never)],
    ['command add@2', { commands: { add: addV2 } }, (fsm) => fsm.encode('add', job as never)],
  ])('is skipped until it is recorded, and then halts a machine without the %s', async (name, addition, encode) => {
    const { log, leader: old } = started({ onInvalid });
    const upgraded = machine({ ...addition, onInvalid });
    log.append(encode(upgraded));
    const answer = log.catchUp(upgraded);
    expect(answer).toMatchObject({ status: 'skipped', message: expect.stringContaining(`not recorded the ${name}`) });
    log.expectAgreement(old, upgraded);
    log.lead(upgraded);
    const restored = await restoredFrom(upgraded, machine({ onInvalid }));
    log.append(encode(upgraded));
    expect(log.catchUp(upgraded)).toMatchObject({ status: 'accepted' });
    log.expectHalt(restored, `the ${name} is missing`);
    log.expectAgreement(upgraded, await restoredFrom(restored, machine({ ...addition, onInvalid })));
  });
});

describe('a command halts the machine if it', () => {
  const caught = command(Note, (tx, row) => {
    try {
      return tx.notes.insert(row);
    } catch {
      return undefined;
    }
  });

  it('writes to a table that the log has not recorded', async () => {
    const { log, leader } = started({ commands: { caught } });
    const upgraded = await restoredFrom(leader, machine({ commands: { caught }, tables: { notes } }));
    log.run(leader, 'caught', { id: 'n' });
    log.expectHalt(upgraded, 'uses the table notes, which the log has not recorded');
  });

  it('writes a row that an unrecorded index refuses', async () => {
    const { log, leader } = started();
    const byOwner = jobsWith({ indexes: { o: { by: ({ owner }: z.infer<typeof Job>) => [owner] } } });
    const upgraded = await restoredFrom(leader, machine({ tables: { jobs: byOwner } }));
    log.run(leader, 'add', { id: 'x', kind: 'x' });
    log.expectHalt(upgraded, 'uses the index jobs.o, which the log has not recorded');
  });
});

it('halts a machine whose addition differs from the recorded one', () => {
  const { log, leader } = started();
  const other = machine({ tables: { jobs: jobsWith({ indexes: { k: { on: ['id'] } } }) } });
  log.catchUp(other);
  log.lead(machine({ tables: { jobs: indexed } }));
  log.expectHalt(other, 'index jobs.k has changed');
  expect(log.catchUp(leader)).toMatchObject({ status: 'accepted' });
});

it.each(['one by one', 'at once'])('records the definitions with the switch, if its entries are taken %s', (how) => {
  const log = new Log();
  const [leader, other] = [machine(), machine({ events: { Seen: Note, Added: Note } })];
  const [early] = leader.setupEntries();
  // Entries in the format of 0.12.
  log.append(leader.encode('add', { id: 'a', kind: 'a' } as never).with(0, 1));
  log.append(early!.with(0, 1));
  expect([log.catchUp(leader)!.status, log.lead(leader)]).toEqual(['skipped', ['accepted']]);
  log.expectAgreement(leader, other);
  if (how === 'at once') for (const data of leader.setupEntries({ upgrade: true })) log.append(data);
  else log.lead(leader, { upgrade: true });
  expect(log.lead(leader)).toEqual([]);
  expect(errorOf(() => log.catchUp(other)).message).toContain('the event Added is new');
});
