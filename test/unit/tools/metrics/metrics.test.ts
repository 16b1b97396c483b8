import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, effects, schedule, table, type StoreOptions } from '../../../../src/entries/index.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { metrics, type MeasuredStore } from '../../../../src/entries/metrics.js';
import { parsePrometheus } from '../../../support/assertions/prometheus-parser.js';

const tasks = table(t.strict({ id: t.Int, queue: t.string }), {
  primaryKey: 'id',
  indexes: { byQueue: ['queue'] },
  limits: { rows: 10 },
});
const open = (options: Partial<StoreOptions<{ tasks: typeof tasks }>> = {}) =>
  createStore({ tables: { tasks }, ...options });

/** The value of a metric with these labels, `store` apart. */
function valueIn(measured: MeasuredStore | ReturnType<typeof metrics>, name: string, labels: object = {}) {
  const text = 'text' in measured ? measured.text() : metrics(measured).text();
  const metric = parsePrometheus(text).get(name.replace(/_(sum|count)$/, ''));
  return metric?.samples.find((one) => {
    const { store: _, ...rest } = one.labels;
    return one.name === name && JSON.stringify(rest) === JSON.stringify(labels);
  })?.value;
}

describe('metrics', () => {
  it('count transactions, changes and bytes', () => {
    const store = open();
    store.transact((tx) => tx.tasks.insert({ id: 1, queue: 'a' }));
    store.transact((tx) => {
      tx.tasks.insert({ id: 2, queue: 'a' });
      tx.tasks.insert({ id: 3, queue: 'a' });
    });
    store.transact(() => undefined);
    expect(valueIn(store, 'memoir_transactions_total')).toBe(2);
    expect(valueIn(store, 'memoir_changes_total')).toBe(3);
    expect(valueIn(store, 'memoir_log_written_bytes_total')).toBeGreaterThan(0);
    expect(valueIn(store, 'memoir_log_head')).toBe(2);
    expect(valueIn(store, 'memoir_table_rows', { table: 'tasks' })).toBe(3);
    expect(valueIn(store, 'memoir_index_entries', { table: 'tasks', index: 'byQueue' })).toBe(3);
    expect(valueIn(store, 'memoir_limit_utilization_ratio', { table: 'tasks', unit: 'rows' })).toBe(0.3);
  });

  it('count errors by their code', async () => {
    const store = open();
    const insert = () => store.transact((tx) => tx.tasks.insert({ id: 1, queue: 'a' }));
    insert();
    expect(insert).toThrow('already has');
    expect(insert).toThrow('already has');
    expect(() =>
      store.transact(() => {
        throw new RangeError('stop');
      }),
    ).toThrow('stop');
    await expect(store.transactAsync((tx) => tx.tasks.insert({ id: 1, queue: 'a' }))).rejects.toThrow('already has');
    expect(valueIn(store, 'memoir_transaction_errors_total', { code: 'UniqueViolation' })).toBe(3);
    expect(valueIn(store, 'memoir_transaction_errors_total', { code: 'other' })).toBe(1);
    expect(valueIn(store, 'memoir_transactions_total')).toBe(1);
  });

  it('measure the first transaction in memory, and then one in 127', () => {
    const store = open();
    for (let id = 0; id < 128; id++) store.transact((tx) => tx.tasks.put({ id: 1, queue: `q${id}` }));
    expect(valueIn(store, 'memoir_transaction_duration_seconds_count')).toBe(2);
    expect(valueIn(store, 'memoir_transaction_duration_seconds_sum')).toBeGreaterThan(0);
    expect(metrics(store).text()).not.toContain('memoir_log_sync_duration_seconds');
  });

  it('count runs of live queries', () => {
    const store = open();
    const subscription = store.live((db) => db.tasks.get(1)).subscribe();
    store.transact((tx) => tx.tasks.insert({ id: 1, queue: 'a' }));
    store.transact((tx) => tx.tasks.insert({ id: 2, queue: 'a' }));
    expect(valueIn(store, 'memoir_live_query_runs_total')).toBe(2);
    expect(valueIn(store, 'memoir_live_queries')).toBe(1);
    subscription.unsubscribe();
    expect(valueIn(store, 'memoir_live_queries')).toBe(0);
  });

  it('show the lag of the slowest subscriber with a label, and the age of the oldest pin', () => {
    let now = 0;
    const store = open({ clock: () => now });
    void store.follow({ from: 1, label: 'export', hold: true });
    store.transact((tx) => tx.tasks.insert({ id: 1, queue: 'a' }));
    void store.follow({ label: 'export' });
    store.transact((tx) => tx.tasks.insert({ id: 2, queue: 'a' }));
    now = 3000;
    const labels = { kind: 'follow', label: 'export' };
    expect(valueIn(store, 'memoir_subscribers', labels)).toBe(2);
    expect(valueIn(store, 'memoir_subscriber_lag_batches', labels)).toBe(2);
    expect(valueIn(store, 'memoir_pin_age_seconds', { kind: 'cursor', label: 'export' })).toBe(3);
  });

  it('show the timers, and how long the first one has been due', () => {
    const events = { Due: t.strict({}) };
    const store = createStore({ tables: { tasks }, events, clock: () => 5000, timers: 'manual' });
    store.transact((tx) => schedule(tx, 'Due', {}, { at: 3000 }));
    expect(['waiting', 'parked'].map((state) => valueIn(store, 'memoir_timers', { state }))).toEqual([1, 0]);
    expect(valueIn(store, 'memoir_timer_overdue_seconds')).toBe(2);
  });

  it('show when an effect has last failed', async () => {
    const events = { Opened: t.strict({}) };
    const on = { Opened: () => Promise.reject(new Error('down')) };
    const mails = effects({ name: 'mails', events, on, retry: { times: 0 } });
    using store = createStore({ tables: { tasks }, events, effects: [mails], clock: () => 5000, onError() {} });
    store.transact((tx) => tx.emit('Opened', {}));
    await store.effects.idle();
    expect(valueIn(store, 'memoir_effect_error_timestamp_seconds', { effect: 'mails' })).toBe(5);
  });

  it('show the due deliveries of effects, and since when they are due', () => {
    const events = { Opened: t.strict({ id: t.string }) };
    const mails = effects({ name: 'mails', events, on: { Opened: () => new Promise(() => undefined) } });
    const store = createStore({ tables: { tasks }, events, effects: [mails], clock: () => 5000 });
    store.transact((tx) => tx.emit('Opened', { id: 'a' }));
    expect(valueIn(store, 'memoir_effect_deliveries', { effect: 'mails', state: 'due' })).toBe(1);
    expect(valueIn(store, 'memoir_effect_deliveries', { effect: 'mails', state: 'parked' })).toBe(0);
    expect(valueIn(store, 'memoir_effect_oldest_timestamp_seconds', { effect: 'mails' })).toBe(5);
    store.close();
  });

  it('escape names and labels', () => {
    const name = 'a "b" \\ c\nd}{,=\u{1f600}';
    const odd = table(t.strict({ id: t.Int }), { primaryKey: 'id' });
    const store = createStore({ tables: { [name]: odd } });
    void store.follow({ label: `${name}\ud800` });
    const measured = metrics({ [name]: store });
    expect(valueIn(measured, 'memoir_table_rows', { table: name })).toBe(0);
    expect(valueIn(measured, 'memoir_subscribers', { kind: 'follow', label: `${name}\ufffd` })).toBe(1);
    expect(parsePrometheus(measured.text()).get('memoir_log_head')?.samples[0]?.labels).toEqual({ store: name });
  });

  it('combine labels after the first hundred', () => {
    const store = open();
    const measured = metrics(store);
    for (let user = 0; user < 150; user++) {
      const subscription = store.changes({ label: `user ${user}` }).subscribe();
      measured.text();
      if (user < 90) subscription.unsubscribe();
    }
    const samples = parsePrometheus(measured.text()).get('memoir_subscribers')!.samples;
    expect(samples).toHaveLength(11);
    expect(samples.at(-1)).toMatchObject({ labels: { label: 'other' }, value: 50 });
  });

  it('of several stores have the label store', () => {
    const orders = open();
    const users = open();
    users.transact((tx) => tx.tasks.insert({ id: 1, queue: 'a' }));
    const { samples } = parsePrometheus(metrics({ orders, users }).text()).get('memoir_log_head')!;
    expect(samples.map(({ labels, value }) => [labels['store'], value])).toEqual([
      ['orders', 0],
      ['users', 1],
    ]);
  });

  it('work for the store of a state machine', () => {
    const add = commandOn({ tasks })(t.Int, (tx, id) => tx.tasks.insert({ id, queue: 'a' }));
    const machine = createFsm({ tables: { tasks }, commands: { add } });
    machine.apply({ index: 1, term: 1, data: machine.encode('add', 1 as t.Int, { at: 0 }) });
    expect(valueIn(machine.store, 'memoir_transactions_total')).toBe(1);
  });

  it.each([[undefined], [null], [{}], [{ a: 1 }], ['store']])('refuse %o instead of a store', (given) => {
    expect(() => metrics(given as never)).toThrow('metrics needs a store, or stores by name');
  });
});
