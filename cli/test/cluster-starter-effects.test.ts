import { effects } from 'memoir';
import { commandOn } from 'memoir/commands';
import { localCluster } from 'memoir/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { openApp } from '../starter/cluster/app.js';
import { tables } from '../starter/cluster/definitions/schema.js';
import type { Run } from '../starter/cluster/definitions/effects.js';
import { developmentConfig } from '../starter/config.js';

const user = { id: 'ada' };
const Id = z.object({ id: z.string() });
const events = { Added: Id };
const command = commandOn(tables, events).forUser();
const commands = {
  add: command(z.object({ title: z.string() }), (tx, { title }) => void tx.emit('Added', { id: title }), {
    allow: true,
  }),
  complete: command(Id, (tx, { id }) => void tx.tasks.put({ id, owner: 'ada', title: id, done: true }), {
    allow: true,
  }),
};

it('lets effects run commands, and builds them once for releases that share them', async () => {
  const shared = vi.fn((run: Run) => [
    effects({ name: 'finish', events, on: { Added: ({ data }) => run('complete', data, { user }) } }),
  ]);
  const releaseOf = (release: number) =>
    ({ definitions: { tables, events, commands, release }, createEffects: shared, served: { commands } }) as never;
  const config = { ...developmentConfig({}), dir: testFolder() };
  const { node, handler } = await openApp(config, [releaseOf(2), releaseOf(1)], localCluster().member('a'));
  onTestFinished(() => node.close());
  await node.waitForRelease();
  await handler.run('add', { title: 'ship' }, { user });
  await expect.poll(() => node.read((db) => db.tasks.get('ship'))).toMatchObject({ done: true });
  expect(shared).toHaveBeenCalledOnce();
});
