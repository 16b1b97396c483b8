import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';

import { beforeAll, expect, it } from 'vitest';

import { openNode } from '../../../../src/entries/fsm.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { hashicorpRaft } from '../../../../src/entries/raft.js';
import { definitions } from '../../../compatibility/golden/generators/nodes/raft.js';
import { root } from '../../../support/repository/repository.js';
import { buildRaftd, raftNodes, type Id } from '../../../support/state-machines/raft-nodes.js';

const GOLDEN = join(root, 'test/compatibility/golden/raft-81871ed');
const patiently = { timeoutMs: 40_000 };

beforeAll(buildRaftd, 120_000);

it("opens Raft's folder of 0.4 with the same hash, and lets another node join", async () => {
  const { folder, addresses, optionsOf } = await raftNodes();
  const { dir } = optionsOf('a');
  cpSync(join(GOLDEN, 'snapshots'), join(dir, 'snapshots'), { recursive: true });
  writeFileSync(join(dir, 'raft.db'), gunzipSync(readFileSync(join(GOLDEN, 'raft.db.gz'))));
  const hashes = JSON.parse(readFileSync(join(GOLDEN, 'hashes.json'), 'utf8')) as Record<number, string>;
  const errors: unknown[] = [];
  const raftOf = (id: Id) => hashicorpRaft({ ...optionsOf(id), join: [addresses.a], onLog: () => undefined });
  const { lineage, ...release } = definitions;
  const open = (id: Id) => {
    const log = fileLog({ dir: join(folder, `${id}-store`) });
    // The hash covers the remembered ids, of which a machine has one.
    const hashed = { stateHash: true, idWindow: 1 };
    return openNode({ ...release, ...hashed, consensus: raftOf(id), log, onError: (error) => errors.push(error) });
  };

  await using a = await open('a');
  const added = await a.run('add', 'g', patiently);
  expect([added.value, added.index > 10, a.store.lineage]).toEqual([7, true, lineage]);
  expect(a.stateHash(10)).toBe(hashes[10]);

  await using b = await open('b');
  const { value, index } = await b.run('add', 'h', patiently);
  await a.waitFor(index);
  expect([value, b.stateHash(index)]).toEqual([8, a.stateHash(index)]);
  for (const error of errors) expect(error).toMatchObject({ reason: 'HistoryIncomplete' });
});
