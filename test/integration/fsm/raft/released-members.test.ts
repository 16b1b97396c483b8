import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';

import { beforeAll, describe, expect, it } from 'vitest';

import { openNode } from '../../../../src/entries/fsm.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { hashicorpRaft } from '../../../../src/entries/raft.js';
import { recoverRaft } from '../../../../src/fsm/raft/recover.js';
import { firstRelease, rowsOf } from '../../../compatibility/golden/generators/releases/member.js';
import { root } from '../../../support/repository/repository.js';
import { lastOldOffset } from '../../../support/state-machines/old-clusters.js';
import { buildRaftd, raftNodes, until, type Id } from '../../../support/state-machines/raft-nodes.js';

interface Recorded {
  readonly lineage: string;
  readonly rows: object;
  readonly hash: string;
}

const patiently = { timeoutMs: 40_000 };
// The hash covers the remembered ids, of which the old nodes had one.
const upgraded = { ...firstRelease, stateHash: true, idWindow: 1 } as const;

beforeAll(buildRaftd, 120_000);

describe.each([
  ['0.5', 'member-7e9f0c6'],
  ['0.6', 'member-6a2800a'],
])('the folders of a member of %s', (_, name) => {
  const golden = join(root, 'test/compatibility/golden', name);
  const recorded = JSON.parse(readFileSync(join(golden, 'recorded.json'), 'utf8')) as Recorded;

  /** Copies the folders for the node `a`, except the missing ones. */
  async function copy(missing: readonly string[] = []) {
    const { folder, addresses, optionsOf } = await raftNodes();
    const raft = join(folder, 'a/raft');
    cpSync(golden, join(folder, 'a'), { recursive: true });
    writeFileSync(join(raft, 'raft.db'), gunzipSync(readFileSync(join(raft, 'raft.db.gz'))));
    for (const path of ['raft/raft.db.gz', ...missing]) rmSync(join(folder, 'a', path), { recursive: true });
    const errors: unknown[] = [];
    const placeOf = (id: Id) => ({
      consensus: hashicorpRaft({ ...optionsOf(id), dir: join(folder, id, 'raft'), join: [addresses.a], onLog() {} }),
      log: fileLog({ dir: join(folder, id, 'store'), isCopy: false }),
      onError: (error: unknown) => void errors.push(error),
    });
    return { raft, errors, open: (id: Id) => openNode({ ...upgraded, ...placeOf(id) }) };
  }

  type Node = Awaited<ReturnType<Awaited<ReturnType<typeof copy>>['open']>>;
  async function stateOf(node: Node) {
    const rows = await node.read(rowsOf, patiently);
    await node.waitForRelease();
    return { lineage: node.store.lineage, rows, hash: node.store.stateHash(await lastOldOffset(node)) };
  }

  it.each([
    ['all files', []],
    ["Raft's snapshot and entries", ['store']],
    ["Raft's entries alone", ['store', 'raft/snapshots']],
  ])('give the recorded state from %s, follow the current rules, and let a node join', async (_files, missing) => {
    const { open, errors } = await copy(missing);
    await using a = await open('a');
    expect(await stateOf(a)).toEqual(recorded);

    await expect(a.run('disown', 'b', patiently)).rejects.toThrow('undefined');
    await using b = await open('b');
    await b.waitForRelease();
    const { value, index } = await b.run('add', 'e', patiently);
    await a.waitFor(index);
    expect([value, b.stateHash(index)]).toEqual([5, a.stateHash(index)]);
    await until(async () => {
      const [first, second] = await Promise.all([a.consensus.status(), b.consensus.status()]);
      expect([first.clusterId, second.clusterId]).toEqual([expect.any(String), first.clusterId]);
    });
    for (const error of errors) expect(error).toMatchObject({ reason: 'HistoryIncomplete' });
  });

  it('are recovered as a new cluster', async () => {
    const { open, raft } = await copy();
    const { clusterId } = await recoverRaft({ dir: raft });
    await using node = await open('a');
    expect(await node.read(rowsOf, patiently)).toEqual(recorded.rows);
    expect(await node.consensus.status()).toMatchObject({ clusterId });
  });
});
