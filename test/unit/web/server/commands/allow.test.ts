import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createFsm } from '../../../../../src/entries/fsm.js';
import { replay } from '../../../../../src/entries/replay.js';
import { bankCommands, command, open, servedBank, servedTables } from '../../../../support/servers/served-bank.js';

const remove = command(t.string, (tx, id) => tx.accounts.delete(id), {
  allow: (tx, user, id) => tx.accounts.get(id)?.owner === user.id,
});
const commands = { open: bankCommands.open, remove };
const removal = { id: '2', name: 'remove', input: 'a' };

describe('a command with allow', () => {
  it('runs only for the users that it allows, also in a replay', async () => {
    const { store, post } = servedBank({ commands, record: true });
    await post({ id: '1', ...open('a') });
    expect((await post(removal, { authorization: 'Bearer bob' })).body.code).toBe('NotAllowed');
    expect((await post(removal)).body.value).toBe(true);
    expect(await replay(store, { commands, onto: await store.fork({ at: 0 }) })).toMatchObject({ verdict: 'same' });
  });

  it('is rejected unless allow returns exactly true, not a promise', async () => {
    const later = command(t.string, () => 1, { allow: (() => Promise.resolve(true)) as never });
    expect((await servedBank({ commands: { remove: later } }).post(removal)).body.code).toBe('NotAllowed');
  });

  it('is rejected by a state machine if its entry has no user', () => {
    const fsm = createFsm({ tables: servedTables, commands });
    expect(fsm.apply({ index: 1, term: 1, data: fsm.encode('remove', 'a') })).toMatchObject({ code: 'UserMissing' });
  });

  it('cannot be defined with another value', () => {
    expect(() => command(t.null, () => 1, { allow: false as never })).toThrow('allow must be true or a function');
  });
});
