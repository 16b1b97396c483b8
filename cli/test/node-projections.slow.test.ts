import { join } from 'node:path';

import * as t from 'io-ts';
import { commandOn } from 'memoir/commands';
import { expect, it } from 'vitest';

import { testCluster } from '../../test/support/state-machines/nodes.js';
import { memoir, valuesIn } from './support/memoir.js';
import { migrate, modulePath, projections, tables } from './support/migrated-store.js';
import * as skipping from './support/skipping-release.js';

it('reads the table of a projection that a deploy has added, from that batch on', async () => {
  const order = commandOn(tables)(t.number, (tx, id) => void tx.orders.insert({ id, customer: 'ada', price: 5 }));
  const previous = { tables, migrate, commands: { order } };
  const { open, root } = testCluster({ hasFolders: true });
  const old = await open('n1', previous);
  const before = await old.run('order', 1);
  await old.close();
  const node = await open('n1', { ...previous, release: 2, projections });
  await node.waitForRelease();
  const after = await node.run('order', 2);
  await node.close();

  const rowsAt = ({ offset }: typeof after) =>
    memoir('rows', join(root, 'n1'), 'totals', '--at', `${offset}`, '--json', '--definitions', modulePath);
  const ended = await rowsAt(after);
  expect([ended.err, valuesIn(ended)]).toMatchObject(['', [{ price: 10 }]]);
  expect((await rowsAt(before)).err).toContain(`read it at offset ${after.offset - 1} or later`);
});

it('plans the release of a cluster with its skipBackfill', async () => {
  const { open, root } = testCluster({ hasFolders: true });
  const { events } = skipping;
  const see = commandOn({}, events)(t.string, (tx, id) => void tx.emit('Seen', { id }));
  const node = await open('n1', { tables: {}, events, commands: { see } });
  await node.run('see', 'a');
  await node.close();
  const { code, out } = await memoir('plan', join(root, 'n1'), '--definitions', skipping.modulePath);
  expect([code, out]).toEqual([0, expect.not.stringContaining('builds the projection')]);
});
