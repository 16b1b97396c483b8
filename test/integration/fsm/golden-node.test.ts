import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { fileLog } from '../../../src/entries/log-file.js';
import { controlIn, decodeEnvelope, encodeEnvelope, toJson } from '../../../src/fsm/host/envelope.js';
import golden from '../../compatibility/golden/cluster-entries.json' with { type: 'json' };
import { shared } from '../../compatibility/golden/generators/nodes/cluster.js';
import { erasing } from '../../compatibility/golden/generators/nodes/erased-node.js';
import { second } from '../../compatibility/golden/generators/nodes/node.js';
import prepared from '../../compatibility/golden/prepared-entries.json' with { type: 'json' };
import { rebuilt } from '../../compatibility/golden/generators/nodes/prepared.js';
import recorded from '../../compatibility/golden/recording-entries.json' with { type: 'json' };
import { recording } from '../../compatibility/golden/generators/nodes/recording.js';
import killed from '../../compatibility/golden/killed-activation-5d8b234/cluster.json' with { type: 'json' };
import { program } from '../../compatibility/golden/generators/releases/killed-activation-5d8b234.js';
import { decoded, follower as followerWith, testCluster, upgradeOf } from '../../support/state-machines/nodes.js';

const GOLDEN = join(import.meta.dirname, '../../compatibility/golden');
const { hash, oldest, entries } = JSON.parse(readFileSync(join(GOLDEN, 'node-entries.json'), 'utf8')) as {
  hash: string;
  oldest: number;
  entries: { index: number; term: number; data: string }[];
};

const follower = (options: object = {}, release: object = second) =>
  followerWith({ ...upgradeOf(release), environment: 'golden', ...options });

it('the entries of a node give the same state and the same digests', async () => {
  const { node, listener, errors } = await follower();
  await listener.apply(decoded(entries));
  expect(node.status()).toMatchObject({ release: 2 });
  expect([node.stateHash(), node.status().divergedAt, errors]).toEqual([hash, undefined, []]);
});

it('the write sets of an undo and a rebuild give the same state', async () => {
  const { node, listener, errors } = await follower({}, rebuilt);
  await listener.apply(decoded(prepared.entries));
  expect([node.stateHash(), node.status().rebuilds, errors]).toEqual([prepared.hash, undefined, []]);
});

it('a checksum, a retried timer and a recorded command give the same state', async () => {
  const { node, listener } = await follower({}, recording);
  const all = decoded(recorded.entries);
  for (const text of ['"rules":2,"checksum"', 'memoir.retry-timer'])
    expect(all.some(({ data }) => data.includes(text))).toBe(true);
  await listener.apply(all);
  expect([node.stateHash(), node.store.lastBatch()!.meta]).toEqual([recorded.hash, recorded.meta]);
});

it('an activation that names newer rules halts the node', async () => {
  const { node, listener } = await follower();
  const envelope = decodeEnvelope(Buffer.from(entries[0]!.data, 'base64'))!;
  const payload = toJson({ ...controlIn(envelope), rules: 1000 });
  await listener.apply([{ ...entries[0]!, data: encodeEnvelope({ ...envelope, term: entries[0]!.term, payload }) }]);
  expect(node.status().halted).toContain('needs a newer version of memoir');
});

it('the folder of a node opens with its history', async () => {
  const dir = join(testCluster().root, 'node');
  cpSync(join(GOLDEN, 'node'), dir, { recursive: true });
  const { node, errors } = await follower({ log: fileLog({ dir }) });
  expect([node.stateHash(), errors]).toEqual([hash, []]);
  const past = (await node.store.asOf(node.offsetOf(oldest))) as unknown as { tasks: { scan(): Iterable<object> } };
  expect([...past.tasks.scan()]).toMatchObject([{ id: 'a', name: 'job a' }]);
});

it('a folder that 0.10 has left in an activation reaches the state of the other member', async () => {
  const dir = join(testCluster().root, 'node');
  cpSync(join(GOLDEN, 'killed-activation-5d8b234/folder'), dir, { recursive: true });
  const log = fileLog({ dir, isCopy: false });
  const { node, listener, errors } = await follower({ log }, program());
  await listener.apply(decoded(killed.entries));
  expect([node.status().release, node.stateHash(), errors]).toEqual([2, killed.hash, []]);
  const rows = node.store.now() as unknown as Record<'payments' | 'totals', { get(id: string): { cents: number } }>;
  expect([rows.payments.get('a').cents, rows.totals.get('all').cents]).toEqual([300, 14]);
  await node.close();
  expect((await follower({ log }, { ...program(), previous: undefined })).node.stateHash()).toBe(killed.hash);
});

it('the folder of a node opens with its erased history', async () => {
  const dir = join(testCluster().root, 'node');
  cpSync(join(GOLDEN, 'erased-node'), dir, { recursive: true });
  const { store } = (await follower({ log: fileLog({ dir }) }, erasing)).node;
  const offset = store.lastErasure;
  const { meta, sequences } = await store.batch(offset + 1);
  expect((await store.asOf(offset - 1)).jobs.get('a')).toEqual({ id: 'a', name: 'erased' });
  expect(sequences).toEqual({ 'memoir.setting.erased-before': meta['index'] });
});

it('the folder of a node continues a stream from the lineage before its erasure', async () => {
  const dir = join(testCluster().root, 'node');
  cpSync(join(GOLDEN, 'erased-node-3'), dir, { recursive: true });
  const { store } = (await follower({ log: fileLog({ dir }) }, erasing)).node;
  const lineage = '80be06fc35dc20128ecbf43c175cb502';
  const batches = store.follow({ from: { lineage, offset: 4 }, markers: true });
  expect((await batches.next()).value).toMatchObject({ idLineage: lineage, changes: [{ after: { name: 'erased' } }] });
  expect((await batches.next()).value).toMatchObject({ meta: { erases: { key: 'a' } } });
});

it.each([golden.rejectEntries, ''])(
  "golden 'positions', 'verdict' and 'recover' entries give the recorded state hash (rejectEntries: %j)",
  async (rejectEntries) => {
    const log = fileLog({ dir: join(testCluster().root, 'node') });
    const { node, listener, errors } = await follower({ log, rejectEntries }, shared);
    const all = decoded(golden.entries);
    const controls = all.map(({ data }) => controlIn(decodeEnvelope(data)));
    for (const kind of ['positions', 'verdict', 'recover']) expect(controls.map((one) => one?.kind)).toContain(kind);
    expect(controls).toContainEqual(expect.objectContaining({ kind: 'activate', positions: { broker: 4 } }));
    await listener.apply(all);
    await expect.poll(() => node.status().waitingFor, { timeout: 30_000 }).toBeUndefined();
    expect([node.stateHash(), node.store.lineage, errors]).toEqual([golden.hash, golden.lineage, []]);
  },
);
