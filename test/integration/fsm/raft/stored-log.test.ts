import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { beforeAll, expect, it } from 'vitest';

import { root } from '../../../support/repository/repository.js';
import {
  buildRaftd,
  propose,
  raftNodes,
  TextListener,
  until,
  type Id,
} from '../../../support/state-machines/raft-nodes.js';

beforeAll(buildRaftd, 300_000);

it('refuses to start with a damaged entry, and names a remedy that works', async () => {
  const nodes = await raftNodes();
  const [leader, { raft, listener }] = await nodes.three();
  await propose(leader, 'the last entry');
  await until(() => expect(listener.texts).toHaveLength(1));
  await raft.close();
  const id = raft.id as Id;
  const log = join(nodes.optionsOf(id).dir, 'log-1');
  for (const path of readdirSync(log).map((name) => join(log, name)))
    writeFileSync(path, readFileSync(path, 'latin1').replace('the last entry', 'the lost entry'), 'latin1');

  await expect(nodes.start(id)).rejects.toMatchObject({
    code: 'Damaged',
    message: expect.stringMatching(/log-1 is damaged .* Move this node's folders away, and let it join/),
  });
  nodes.wipe(id);
  const joined = await nodes.start(id, { bootstrap: nodes.founders });
  await until(() => expect(joined.listener.texts).toEqual(['the last entry']));
});

it('opens the stored log of Pebble, with its snapshot, table and journal', async () => {
  const nodes = await raftNodes();
  cpSync(join(root, 'test/compatibility/golden/raft-pebble-1'), nodes.optionsOf('a').dir, { recursive: true });
  const listener = new TextListener('a');
  await nodes.alone({}, listener);
  expect(listener.texts).toEqual(['in the snapshot', 'in a table', 'in the journal']);
});
