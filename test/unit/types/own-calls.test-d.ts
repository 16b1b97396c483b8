import { createStore, schedule } from 'memoir';
import { commandOn } from 'memoir/commands';
import { openNode } from 'memoir/fsm';
import { expectTypeOf, it } from 'vitest';
import * as z from 'zod';

const command = commandOn({});
const commands = {
  sign: command.forUser<{ id: string; name: string }>()(z.null(), (_tx, _input, { user }) => user.name),
  greet: command.forUser<{ id: string; name?: string }>()(z.null(), (_tx, _input, { user }) => user.id),
};

it('a store and a timer refuse a command whose user needs more than an id', async () => {
  const store = createStore({ tables: {}, commands });
  expectTypeOf((await store.run('greet', null)).value).toEqualTypeOf<string>();
  // @ts-expect-error the user has no name
  await store.run('sign', null);
  store.transact((tx) => {
    schedule(tx, commands.greet, null, { at: 0 });
    // @ts-expect-error the user has no name
    schedule(tx, commands.sign, null, { at: 0 });
  });
});

it('a node accepts it', async () => {
  const node = await openNode({ tables: {}, commands, consensus: undefined as never });
  expectTypeOf((await node.run('sign', null)).value).toEqualTypeOf<string>();
});
