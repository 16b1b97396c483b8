import * as t from 'io-ts';
import { it } from 'vitest';

import { toCloudEvents, toDebezium, toKafkaConnect } from '../../../src/entries/formats.js';
import { createStore, table } from '../../../src/entries/index.js';
import { sessionTables } from '../../../src/entries/server.js';

interface Order {
  readonly id: string;
}
const Order: t.Type<Order> = t.strict({ id: t.string });
const tables = { orders: table(Order, { primaryKey: 'id' }), ...sessionTables() };
const store = createStore({ tables, events: { Placed: Order } });

it('the formats take the session tables, and other rows and events whose type is an interface', () => {
  store.changes({ name: 'broker', events: ['Placed'] }).subscribe((message) => {
    toCloudEvents(message);
    toDebezium(message);
    toKafkaConnect(message, { store });
  });
  store.changes({ markers: true }).subscribe((batch) => toDebezium(batch, { lineage: store.lineage }));
});

it('they refuse a list of batches', () => {
  // @ts-expect-error each takes one batch
  toDebezium([store.batch(1)]);
});
