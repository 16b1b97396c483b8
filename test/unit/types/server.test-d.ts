import * as t from 'io-ts';
import { commandOn, type EntryInfo } from 'memoir/commands';
import { serve, type ServedHandler, type ServerHandler, type StoreHandler } from 'memoir/server';
import type { Stores } from 'memoir/stores';
import { table, type DurableStore, type Replica, type SharedStore } from 'memoir';
import { expectTypeOf, it } from 'vitest';

import { authenticate, bankCommands, bankTables, type servedTables } from '../../support/servers/served-bank.js';

declare const durable: DurableStore<typeof servedTables>;
declare const shared: SharedStore<typeof servedTables>;
declare const many: Stores<DurableStore<typeof servedTables>>;
declare const replica: Replica<typeof servedTables>;

it('tells only the handlers of forUser about the user', () => {
  const command = commandOn(bankTables);
  command(t.null, (_tx, _input, entry) => expectTypeOf(entry).toEqualTypeOf<EntryInfo>());
  command.forUser<{ id: number }>()(t.null, (_tx, _input, { user }) => expectTypeOf(user.id).toBeNumber());
});

it('types the user and the changes in canUndo', () => {
  const command = commandOn(bankTables).forUser<{ id: number }>();
  command(t.null, () => {}, {
    canUndo(tx, user, { changes }) {
      expectTypeOf(user.id).toBeNumber();
      expectTypeOf(changes[0]!.after?.balance).toEqualTypeOf<number | undefined>();
      return tx.accounts.has(changes[0]!.key);
    },
  });
  // @ts-expect-error the check runs in a transaction
  command(t.null, () => {}, { canUndo: () => Promise.resolve(true) });
});

it('types the user in disconnect, and asks only close of a wrapper', () => {
  const handler = serve(durable, { authenticate: () => ({ user: { id: 'ada', team: 7 } }) });
  handler.disconnect((user, { headers }) => user.team > 1 && headers.has('cookie'));
  const wrapper = Object.assign((request: Request) => handler(request), { close: () => handler.close() });
  expectTypeOf(wrapper).toExtend<ServerHandler>();
  expectTypeOf(handler).toExtend<ServerHandler>();
});

it('infers the name, the input, the user and the result of run', () => {
  const user = { id: 'ada', team: 7 };
  const handler = serve(durable, { commands: bankCommands, authenticate: (_request) => ({ user }) });
  expectTypeOf(handler.run('add', { id: 'a', amount: 1 }, { user })).toEqualTypeOf<Promise<number>>();
  // @ts-expect-error there is no such command
  void handler.run('ad', { id: 'a', amount: 1 }, { user });
  // @ts-expect-error the input lacks a field
  void handler.run('add', { id: 'a' }, { user });
  // @ts-expect-error the user lacks a field
  void handler.run('open', 'a', { user: { id: 'ada' } });
  const teams = serve(many, { commands: bankCommands, authenticate: () => ({ user }), storeOf: ({ store }) => store });
  expectTypeOf(teams.run('add', { id: 'a', amount: 1 }, { user, store: 'a' })).toEqualTypeOf<Promise<number>>();
});

it('returns a handler with drain, which a wrapper of the type ServedHandler does not need', () => {
  const handler = serve(durable, { authenticate });
  const members: Pick<ServedHandler, 'close' | 'disconnect' | 'readAs' | 'run'> = handler;
  expectTypeOf(Object.assign((request: Request) => handler(request), members)).toExtend<ServedHandler>();
  expectTypeOf(handler).toExtend<{ drain(): void }>();
});

it('asks neither run nor readAs of a StoreHandler, and takes any commands for a ServedHandler', () => {
  const handler = serve(durable, { commands: bankCommands, authenticate });
  const wrapper = Object.assign((request: Request) => handler(request), { close() {}, disconnect() {} });
  expectTypeOf(wrapper).toExtend<StoreHandler>();
  const kept: [StoreHandler, ServedHandler, ReturnType<typeof serve>] = [handler, handler, handler];
  expectTypeOf(kept[1]).toHaveProperty('readAs');
  let replaced = serve(durable, { authenticate });
  replaced = serve(durable, { commands: bankCommands, authenticate });
  let other = serve(durable, { commands: { open: bankCommands.open }, authenticate });
  other = serve(durable, { commands: { add: bankCommands.add }, authenticate });
  expectTypeOf([replaced, other]).toExtend<ServerHandler[]>();
});

it('serves every store, with commands on its tables', () => {
  serve(durable, { commands: bankCommands, authenticate });
  serve(shared, { commands: bankCommands, authenticate });
  serve(replica, { commands: bankCommands, authenticate });
  const other = commandOn({ other: table(t.strict({ id: t.string }), { primaryKey: 'id' }) })(t.null, () => 1);
  // @ts-expect-error the store has no such table
  serve(durable, { commands: { other }, authenticate });
  // @ts-expect-error a login has the user as a member
  serve(durable, { authenticate: () => ({ id: 'ada' }) });
});
