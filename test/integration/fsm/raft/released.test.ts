import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';

import { beforeAll, expect, it } from 'vitest';

import { openNode, type ConsensusPlan, type Entry } from '../../../../src/entries/fsm.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { hashicorpRaft } from '../../../../src/entries/raft.js';
import { definitions } from '../../../compatibility/golden/generators/nodes/raft.js';
import { root } from '../../../support/repository/repository.js';
import { buildRaftd, raftNodes, type Id } from '../../../support/state-machines/raft-nodes.js';

const GOLDEN = join(root, 'test/compatibility/golden/raft-81871ed');
const patiently = { timeoutMs: 40_000 };

beforeAll(buildRaftd, 120_000);

it("opens Raft's folder of 0.4 with the same hashes, and lets another node join", async () => {
  const { folder, addresses, optionsOf } = await raftNodes();
  const { dir } = optionsOf('a');
  cpSync(join(GOLDEN, 'snapshots'), join(dir, 'snapshots'), { recursive: true });
  writeFileSync(join(dir, 'raft.db'), gunzipSync(readFileSync(join(GOLDEN, 'raft.db.gz'))));
  const hashes = JSON.parse(readFileSync(join(GOLDEN, 'hashes.json'), 'utf8')) as Record<number, string>;
  const errors: unknown[] = [];
  const raftOf = (id: Id) => hashicorpRaft({ ...optionsOf(id), join: [addresses.a], onLog: () => undefined });
  const open = (id: Id, consensus: ConsensusPlan) => {
    const log = fileLog({ dir: join(folder, `${id}-store`) });
    return openNode({ ...definitions, consensus, log, onError: (error) => errors.push(error) });
  };

  // The first activation follows at once, and a node has no hashes from before it.
  const seen: Record<number, string> = {};
  const opened = open('a', {
    start(listener) {
      async function apply(entries: readonly Entry[]): Promise<void> {
        const node = await opened;
        for (const entry of entries) {
          seen[node.appliedIndex] = node.stateHash();
          await listener.apply([entry]);
        }
      }
      return raftOf('a').start({ ...listener, apply });
    },
  });
  await using a = await opened;
  expect((await a.run('add', 'g', patiently)).value).toBe(7);
  expect(seen).toMatchObject(hashes);
  expect(a.store.lineage).toBe(definitions.lineage);

  await using b = await open('b', raftOf('b'));
  const { value, index } = await b.run('add', 'h', patiently);
  await a.waitFor(index);
  expect([value, b.stateHash(index)]).toEqual([8, a.stateHash(index)]);
  for (const error of errors) expect(error).toMatchObject({ reason: 'HistoryIncomplete' });
});
