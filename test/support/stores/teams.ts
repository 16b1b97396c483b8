import * as t from 'io-ts';
import { effects, schedule, table, type EffectContext } from 'memoir';
import { openStores, type StoreLogs } from 'memoir/stores';
import { onTestFinished, vi } from 'vitest';

export const tables = {
  notes: table(t.strict({ id: t.string, text: t.string }), { primaryKey: 'id' }),
  invites: table(t.strict({ id: t.string, until: t.number }), { primaryKey: 'id', expires: 'until' }),
};
export const events = { Due: t.strict({ id: t.string }) };

export const until = (check: () => unknown) => vi.waitFor(check, { timeout: 15_000, interval: 10 });

/** Opens stores that note their deliveries and errors, and close after the test. */
export async function openTeams(logs: StoreLogs, options: object = {}, handle?: (context: EffectContext) => unknown) {
  const delivered: string[] = [];
  const errors: [unknown, string | undefined][] = [];
  const mails = effects({
    name: 'mails',
    events,
    retry: { firstMs: 20, maxMs: 20 },
    on: {
      async Due({ data }, context) {
        await handle?.(context);
        delivered.push(`${context.store} ${data.id}`);
      },
    },
  });
  const onError = (error: unknown, name?: string) => void errors.push([error, name]);
  const teams = await openStores({ tables, events, effects: [mails], environment: 'test', logs, onError, ...options });
  onTestFinished(() => teams.close());
  const create = { create: true };
  return {
    teams,
    delivered,
    errors,
    add: (name: string, id: string, text = ''): Promise<unknown> =>
      teams.use(name, (store) => store.transact((tx) => tx.notes.insert({ id, text })), create),
    ids: (name: string) => teams.use(name, (store) => Array.from(store.now().notes.scan(), ({ id }) => id)),
    emit: (name: string, id: string): Promise<unknown> =>
      teams.use(name, (store) => store.transact((tx) => tx.emit('Due', { id }), { id }), create),
    remind: (name: string, id: string, ms: number): Promise<unknown> =>
      teams.use(name, (store) => store.transact((tx) => schedule(tx, 'Due', { id }, { at: tx.at + ms })), create),
    open: () =>
      teams
        .stats()
        .largest.map(({ name }) => name)
        .sort(),
  };
}
