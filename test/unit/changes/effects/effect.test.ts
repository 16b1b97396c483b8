import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, effects, table } from '../../../../src/entries/index.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { events, mailsTo, tables } from '../../../support/effects/mail-effects.js';

const on = { Opened: () => undefined };

describe('effects()', () => {
  it.each([
    ['options', undefined],
    ['name', { name: '', events, on }],
    ['events', { name: 'a', on }],
    ['on', { name: 'a', events }],
    ['on', { name: 'a', events, on: {} }],
    ['on.Opened', { name: 'a', events, on: { Opened: 1 } }],
    ['on.Lost', { name: 'a', events, on: { Lost: on.Opened } }],
    ['concurrency', { name: 'a', events, on, concurrency: 0 }],
    ['retry', { name: 'a', events, on, retry: 3 }],
    ['retry.times', { name: 'a', events, on, retry: { times: -1 } }],
    ['retry.maxMs', { name: 'a', events, on, retry: { maxMs: 2 ** 31 } }],
    ['retry.when', { name: 'a', events, on, retry: { when: 'never' } }],
    ['retry.first', { name: 'a', events, on, retry: { first: 1 } }],
    ['retries', { name: 'a', events, on, retries: 3 }],
  ])('names the invalid option %s', (path, options) => {
    expect(() => effects(options as never)).toThrow(expect.objectContaining({ code: 'DefinitionInvalid', path }));
  });
});

describe('a store with effects', () => {
  const one = mailsTo(() => undefined);

  it.each([
    ['effects', { effects: one }],
    ['effects.0', { effects: [{ name: 'mails' }] }],
    ['effects.1', { effects: [one, mailsTo(() => undefined)] }],
    ['effects.0.on.Opened', { effects: [one], events: { Closed: events.Closed } }],
    [
      'tables.memoir.deliveries',
      { effects: [one], tables: { 'memoir.deliveries': table(t.strict({ id: t.string }), { primaryKey: 'id' }) } },
    ],
  ])('refuses %s that do not fit', (path, options) => {
    const create = () => createStore({ tables, events, ...options } as never);
    expect(create).toThrow(expect.objectContaining({ code: 'DefinitionInvalid', path }));
  });

  it('has no new table if it has none', () => {
    const names = (options: object) => Object.keys(createStore({ tables, events, ...options }).stats().tables);
    expect([names({}), names({ effects: [] })]).toEqual([['tickets'], ['tickets']]);
    expect(names({ effects: [one] })).toEqual(['tickets', 'memoir.effects', 'memoir.deliveries']);
  });

  it('cannot be a state machine', () => {
    const put = commandOn(tables)(t.strict({ id: t.string }), (tx, row) => void tx.tickets.put(row));
    const create = () => createFsm({ tables, events, commands: { put }, effects: [one] } as never);
    expect(create).toThrow('a state machine has no option effects');
  });
});
