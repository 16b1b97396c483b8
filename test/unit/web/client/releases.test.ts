import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { commandOn } from '../../../../src/entries/commands.js';
import { table, type Tables } from '../../../../src/entries/index.js';
import { queryOn } from '../../../../src/entries/query.js';
import { deploy, openTab } from '../../../support/servers/deployments.js';
import { watch } from '../../../support/servers/synced-desk.js';

const fields = { id: t.string, title: t.string, state: t.keyof({ open: null, done: null }) };
const tables = { cards: table(t.strict(fields), { primaryKey: 'id' }) };
const query = queryOn(tables);
const card = { id: 'c', title: 'hello', state: 'open' };
const cardsOf = (props: t.Props, options: object = {}): Tables => ({
  cards: table(t.strict(props), { primaryKey: 'id', ...options }),
});

describe('a page that loads after a `migrate` step which keeps the types', () => {
  const migrate = { cards: { 2: (row: object) => row } };
  const current = cardsOf(fields, { version: 2 });
  const rows = { cards: [card] };

  it.each([
    ['has the same fields', tables],
    ['lacks a field', cardsOf({ id: t.string, title: t.string })],
  ])('asks for a reload if it is older, and %s', async (_, older) => {
    const { client } = openTab(older as typeof tables, deploy(current, rows, { migrate }).handler);
    const seen = watch(client.live(query('cards')));
    await expect.poll(() => client.status.needs).toBe('reload');
    await expect(client.query(query('cards'))).rejects.toMatchObject({ problem: { reason: 'DefinitionsDiffer' } });
    expect(seen.all.flatMap(({ value }) => value)).toEqual([]);
  });

  it.each([
    ['the same fields', current],
    ['fewer fields', cardsOf({ id: t.string, title: t.string }, { version: 2 })],
  ])('gets the rows if it has the version and %s', async (_, own) => {
    const { client } = openTab(own as typeof tables, deploy(current, rows, { migrate }).handler);
    const seen = watch(client.live(query('cards')));
    await expect.poll(() => seen.last().value).toMatchObject([{ title: 'hello' }]);
    expect(client.status.needs).toBeUndefined();
  });

  it('gets no rows from an older server, and goes on with a newer one', async () => {
    const other = { other: tables.cards };
    const { client, moveTo } = openTab(
      { ...(current as typeof tables), ...other },
      deploy({ ...tables, ...other }, rows).handler,
    );
    const unchanged = watch(client.live(queryOn(other)('other')));
    await expect.poll(() => unchanged.last().isLoading).toBe(false);
    await expect(client.query(query('cards'))).rejects.toMatchObject({ problem: { reason: 'DefinitionsDiffer' } });
    moveTo(deploy({ ...current, ...other }, rows, { migrate }).handler);
    const seen = watch(client.live(query('cards')));
    await expect.poll(() => seen.last().value).toEqual([card]);
  });

  it('cannot meet a server whose table has steps, but no `version`', () => {
    expect(() => deploy(tables, rows, { migrate })).toThrow('pass `version: 2` to its `table`');
  });

  it('cannot meet a server whose `version` was not raised with a step', () => {
    const steps = { cards: { ...migrate.cards, 3: (row: object) => row } };
    expect(() => deploy(current, rows, { migrate: steps })).toThrow('must be 3, the number of its last step');
    expect(() => cardsOf(fields, { version: 0 })).toThrow('must be a whole number from 1');
    expect(() => deploy(current, rows)).not.toThrow();
  });
});

describe('an open tab', () => {
  const { title: _title, ...untitled } = fields;
  const renamed = { fields: { name: { aliases: ['title'] } } };
  const releases: Record<string, Parameters<typeof deploy>> = {
    'a required field is gone': [cardsOf(untitled), { cards: [{ id: 'c', state: 'done' }] }],
    'a field has another type': [cardsOf({ ...fields, title: t.number }), { cards: [{ ...card, title: 1 }] }],
    'the primary key is another': [cardsOf(fields, { primaryKey: 'title' }), { cards: [card] }],
    'the table is gone': [{}, {}],
    'the rows are migrated': [
      cardsOf(fields, { version: 2 }),
      { cards: [{ ...card, title: 'HELLO' }] },
      { migrate: { cards: { 2: (row: object) => row } } },
    ],
    'a name means two fields': [
      cardsOf({ ...fields, name: t.string }, renamed),
      { cards: [{ ...card, title: 'Dr.', name: 'hello' }] },
    ],
  };

  it.each(Object.entries(releases))('keeps its rows and asks for a reload if %s', async (_, release) => {
    const first = deploy(tables, { cards: [card] });
    const { client, moveTo } = openTab(tables, first.handler);
    const seen = watch(client.live(query('cards')));
    await expect.poll(() => seen.last().isLoading).toBe(false);
    moveTo(deploy(...release).handler);
    await expect.poll(() => client.status.needs).toBe('reload');
    await expect(client.query(query('cards'))).rejects.toMatchObject({ problem: { reason: 'DefinitionsDiffer' } });
    expect([seen.all.map(({ value }) => value), seen.error]).toEqual([[[], [card]], undefined]);
    moveTo(first.handler);
    await expect.poll(() => client.status).toMatchObject({ connection: 'online', needs: undefined });
  });

  const wider = cardsOf({ ...fields, state: t.keyof({ open: null, done: null, held: null }) });

  it.each([
    ['a row', query('cards')],
    ['a group', query('cards', { groupBy: ['state'] })],
  ])('goes on with a new enum value until %s has it', async (_, one) => {
    const { handler, put } = deploy(wider, { cards: [card] });
    const { client } = openTab(tables, handler);
    const seen = watch<unknown>(client.live<unknown>(one));
    await expect.poll(() => seen.last()).toMatchObject({ value: [{ state: 'open' }] });
    put({ cards: [{ ...card, state: 'held' }] });
    await expect.poll(() => client.status.needs).toBe('reload');
    expect(seen.last().value).toMatchObject([{ state: 'open' }]);
  });

  it('gets the result of a command while it needs a reload', async () => {
    const commands = { echo: commandOn(tables).forUser()(t.string, (_, text) => text, { allow: true }) };
    const { client, moveTo } = openTab(tables, deploy(tables, { cards: [card] }, { commands }).handler, commands);
    const seen = watch(client.live(query('cards')));
    await expect.poll(() => seen.last().isLoading).toBe(false);
    moveTo(deploy(cardsOf(untitled), { cards: [{ id: 'c', state: 'done' }] }, { commands }).handler);
    await expect.poll(() => client.status.needs).toBe('reload');
    expect(await client.run('echo', 'hello')).toBe('hello');
  });

  it('is not stopped by a table that it does not read', async () => {
    const notes = (text: t.Mixed) => table(t.strict({ id: t.string, text }), { primaryKey: 'id' });
    const { handler } = deploy({ ...tables, notes: notes(t.number) }, { cards: [card], notes: [{ id: 'n', text: 1 }] });
    const seen = watch(openTab({ ...tables, notes: notes(t.string) }, handler).client.live(query('cards')));
    await expect.poll(() => seen.last().value).toEqual([card]);
  });
});

describe('a command whose input has changed without a new version', () => {
  const command = commandOn(tables).forUser();

  it('runs if the server accepts its input, and otherwise blocks the queue until a page reload', async () => {
    const ran: unknown[] = [];
    const commands = { note: command(t.string, (_, input) => void ran.push(input), { allow: true }) };
    const own = { note: command(t.union([t.string, t.number]), () => undefined, { allow: true }) };
    const { client } = openTab(tables, deploy(tables, {}, { commands }).handler, own);
    for (const input of ['first', 2, 'third']) client.run('note', input).catch(() => undefined);
    await expect.poll(() => client.status.needs).toBe('reload');
    expect([ran, client.status.waiting.map(({ input }) => input)]).toEqual([['first'], [2, 'third']]);
  });

  it('is refused with its input if the client has the same fields and types as the server', async () => {
    const Short = t.refinement(t.string, (text) => text.length < 5);
    const { handler } = deploy(tables, {}, { commands: { note: command(Short, () => 'done', { allow: true }) } });
    const { client } = openTab(tables, handler, { note: command(t.string, () => 'done', { allow: true }) });
    expect(await Promise.allSettled([client.run('note', 'too long'), client.run('note', 'ok')])).toMatchObject([
      { reason: { code: 'RowInvalid', data: { name: 'note', input: 'too long' } } },
      { value: 'done' },
    ]);
  });
});

describe('a command that is too new for the server', () => {
  const command = commandOn(tables).forUser();
  const first = { note: command(t.string, () => 'first', { allow: true }) };
  const second = { note: command(t.string, () => 'second', { allow: true, version: 2 }) };

  it('asks for a reload after ten minutes of refusals, and stays queued for the next deploy', async () => {
    let now = Date.now();
    const clock = vi.spyOn(Date, 'now').mockImplementation(() => now);
    onTestFinished(() => clock.mockRestore());
    const { client, moveTo } = openTab(tables, () => Promise.reject(new Error('offline')), second);
    const results = Promise.all([client.run('note', 'a'), client.run('note', 'b')]);
    await expect.poll(() => client.status.connection).toBe('offline');
    const rolledBack = deploy(tables, {}, { commands: first }).handler;
    async function needsAfter(ms: number) {
      now += ms;
      const { problem } = client.status;
      moveTo(rolledBack);
      await expect.poll(() => client.status.problem !== problem && client.status.problem?.reason).toBe('ClientTooNew');
      return client.status.needs;
    }
    // The hour without a network does not count.
    expect([await needsAfter(3_600_000), await needsAfter(599_000), await needsAfter(1000)]).toEqual([
      undefined,
      undefined,
      'reload',
    ]);
    expect(client.status.waiting).toHaveLength(2);
    moveTo(deploy(tables, {}, { commands: second }).handler);
    expect([await results, client.status.needs]).toEqual([['second', 'second'], undefined]);
  });
});
