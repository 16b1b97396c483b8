import { onTestFinished } from 'vitest';

import { replay, type ReplayOptions } from '../../../src/entries/replay.js';
import { Amount, command, commands, recordedShop, type events, type tables } from './recorded-shop.js';

type Shop = ReturnType<typeof recordedShop>;

export const doubling = {
  add: command(Amount, (tx, { id, amount }, info) => commands.add.handler(tx, { id, amount: 2 * amount }, info), {
    allow: true,
  }),
};

/** A shop in which the account `a` was opened and has got these amounts. */
export async function withDeposits(...amounts: readonly number[]): Promise<Shop> {
  const shop = recordedShop();
  await shop.send('open', 'a');
  for (const amount of amounts) await shop.send('add', { id: 'a', amount });
  return shop;
}

/** Replays the whole log of a shop, with some other commands. */
export async function replayed(
  given: object,
  changed: object = {},
  options: Partial<ReplayOptions<typeof tables, typeof events>> = {},
) {
  const store = given as Shop['store'];
  const onto = await store.fork({ at: 0 });
  onTestFinished(() => onto.close());
  return { onto, report: await replay(store, { onto, commands: { ...commands, ...changed }, ...options }) };
}
