import { createStore, type View } from 'memoir';
import { connect, growingList, type ConnectOptions } from 'memoir/client';
import type { User } from 'memoir/commands';
import { param, type Query, type QueryPage, type ResultOf, type ServedResultOf } from 'memoir/query';
import { useGrowingList, useHistory, useLive } from 'memoir/react';
import type { ServedHandler } from 'memoir/server';
import { expectTypeOf, it } from 'vitest';

import { bankTables as tables } from '../../support/servers/served-bank.js';
import { deskTables, query } from '../../support/servers/synced-desk.js';

interface Member {
  readonly id: string;
  readonly team: string;
}

declare const member: Member;
declare const handler: ServedHandler<Member>;
declare const options: ConnectOptions<typeof tables, unknown>;

it('takes a user with further properties', () => {
  connect({ url: '/api', tables, user: { id: 'ada', team: 'web' } });
  connect({ url: '/api', tables, user: member });
  connect({ url: '/api', tables, user: { id: 1 } });
  expectTypeOf(options.user).toEqualTypeOf<User>();
  expectTypeOf(options.user.id).toEqualTypeOf<string | number>();
});

it('types pages, histories and undo', async () => {
  const client = connect({ url: '/api', tables: deskTables, user: member });
  const ids = query('tickets', { select: ['id'], limit: 2 });
  expectTypeOf(await client.query(ids, { page: true })).toEqualTypeOf<QueryPage<ResultOf<typeof ids>>>();
  expectTypeOf(await client.query(ids, { at: 1 })).toEqualTypeOf<ResultOf<typeof ids>>();
  client
    .history('tickets', 't1')
    .subscribe(({ value }) => expectTypeOf(value[0]!.after!.votes).toEqualTypeOf<number>());
  expectTypeOf(useHistory(client, 'comments', 'c1').value[0]!.before!.ticketId).toEqualTypeOf<string>();
  // @ts-expect-error the key is a string
  useHistory(client, 'tickets', 1);
  expectTypeOf((await client.undo())?.command).toEqualTypeOf<string | undefined>();
});

it('adds null to a related row where an access rule can hide it, and only there', async () => {
  const client = connect({ url: '/api', tables: deskTables, user: member });
  const store = createStore({ tables: deskTables });
  const list = query('comments', { select: [], with: { ticket: { select: ['team'] } }, limit: 2 });
  type Stored = readonly { readonly ticket: { readonly team: string } }[];
  type Served = readonly { readonly ticket: { readonly team: string } | null }[];
  expectTypeOf<ServedResultOf<typeof list>>().toEqualTypeOf<Served>();
  expectTypeOf(client.peek(list).value).toEqualTypeOf<Served>();
  expectTypeOf(await client.query(list)).toEqualTypeOf<Served>();
  expectTypeOf((await client.query(list, { page: true })).rows).toEqualTypeOf<Served>();
  const initial = await handler.readAs(member, list);
  expectTypeOf(initial).toEqualTypeOf<Served>();
  client.live(list).subscribe(({ value }) => expectTypeOf(value).toEqualTypeOf<Served>());
  growingList(client, list).subscribe(({ value }) => expectTypeOf(value).toEqualTypeOf<Served>());
  expectTypeOf(useLive(client, list, { initial }).value).toEqualTypeOf<Served>();
  expectTypeOf(useLive(client, member.id ? list : undefined).value).toEqualTypeOf<Served | undefined>();
  expectTypeOf(useGrowingList(client, list, { initial }).value).toEqualTypeOf<Served>();

  expectTypeOf(store.read(list)).toEqualTypeOf<Stored>();
  expectTypeOf(useLive(store, list).value).toEqualTypeOf<Stored>();
  expectTypeOf(useLive(store, member.id ? list : undefined).value).toEqualTypeOf<Stored | undefined>();
  expectTypeOf(useGrowingList(store, list).value).toEqualTypeOf<Stored>();
  expectTypeOf(list).toExtend<Query<Stored, View<typeof deskTables>>>();
});

it('adds null to what templates, nested relations and groups read of a related row', () => {
  const client = connect({ url: '/api', tables: deskTables, user: member });
  const byId = query('tickets', { where: { id: param('id') }, with: { comments: { with: { ticket: true } } } });
  expectTypeOf(client.peek(byId({ id: 't1' })).value[0]!.comments[0]!.ticket).toBeNullable();
  expectTypeOf<ServedResultOf<typeof byId>[number]['comments'][number]['ticket']>().toBeNullable();
  const groups = query('comments', { groupBy: { team: 'ticket.team' } });
  expectTypeOf(client.peek(groups).value[0]!.team).toEqualTypeOf<string | null>();
});

it('refuses a user without a valid id', () => {
  // @ts-expect-error the id is missing
  connect({ url: '/api', tables, user: { team: 'web' } });
  // @ts-expect-error an id is a string or a number
  connect({ url: '/api', tables, user: { id: true, team: 'web' } });
});
