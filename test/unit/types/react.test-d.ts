import { growingList, type Client, type GrowingList, type Synced } from 'memoir/client';
import type { CoreStore } from 'memoir/core';
import { useCommand, useGrowingList, useLive, type CommandState } from 'memoir/react';
import type { Observable } from 'rxjs';
import { expectTypeOf, it } from 'vitest';

import { query, type deskCommands, type deskTables } from '../../support/servers/synced-desk.js';

declare const client: Client<typeof deskTables, typeof deskCommands>;
declare const store: CoreStore<typeof deskTables>;
declare const emptyStore: CoreStore<Record<never, never>>;
declare const isOn: boolean;

const ids = query('tickets', { select: ['id'], limit: 5 });
type Ids = ReturnType<typeof ids>;

it('adds undefined to the value only if the query can be skipped', () => {
  expectTypeOf(useLive(client, ids)).toEqualTypeOf<Synced<Ids>>();
  expectTypeOf(useLive(store, ids)).toEqualTypeOf<Synced<Ids>>();
  expectTypeOf(useLive(store, (db) => db.tickets.size)).toEqualTypeOf<Synced<number>>();
  expectTypeOf(useLive(client, isOn ? ids : undefined, { initial: [] })).toEqualTypeOf<Synced<Ids | undefined>>();
  expectTypeOf(useLive(store, isOn ? ids : undefined)).toEqualTypeOf<Synced<Ids | undefined>>();
  expectTypeOf(useLive(store, isOn ? (db) => db.tickets.size : undefined)).toEqualTypeOf<Synced<number | undefined>>();
  // @ts-expect-error the store lacks the table
  useLive(emptyStore, isOn ? ids : undefined);
});

it('types the rows of a list that grows', () => {
  expectTypeOf(growingList(client, ids)).toEqualTypeOf<Observable<GrowingList<Ids>>>();
  expectTypeOf(useGrowingList(client, ids, { initial: [] })).toEqualTypeOf<GrowingList<Ids>>();
  expectTypeOf(useGrowingList(store, ids)).toEqualTypeOf<GrowingList<Ids>>();
  expectTypeOf(useGrowingList(client, isOn ? ids : undefined)).toEqualTypeOf<GrowingList<Ids | undefined>>();
  // @ts-expect-error the result is not a list
  useGrowingList(client, query('tickets', { measures: { n: 'count' } }));
  // @ts-expect-error the store lacks the table
  growingList(emptyStore, ids);
});

it('has the code and data of a failed command in an Error', () => {
  const { error } = useCommand(client, 'vote');
  expectTypeOf(error?.code).toEqualTypeOf<string | undefined>();
  expectTypeOf(error?.data).toBeUnknown();
  expectTypeOf(error?.userMessage).toEqualTypeOf<string | undefined>();
  expectTypeOf(error).toExtend<Error | undefined>();
  expectTypeOf<Error>().toExtend<CommandState<[], void>['error']>();
});
