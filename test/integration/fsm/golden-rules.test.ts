import { join } from 'node:path';

import { describe, expect, it } from 'vitest';

import { readHead } from '../../../src/codecs/bytes/avro-container.js';
import { ByteReader } from '../../../src/codecs/bytes/byte-reader.js';
import { createFsm, type Entry } from '../../../src/entries/fsm.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { localCluster } from '../../../src/tools/testing/local-cluster.js';
import { program, summaryOf } from '../../compatibility/golden/generators/nodes/rules-e1a2723.js';
import golden from '../../compatibility/golden/rules-e1a2723.json' with { type: 'json' };
import switched from '../../compatibility/golden/switched-8.json' with { type: 'json' };
import { decoded, follower, testCluster, upgradeOf } from '../../support/state-machines/nodes.js';

/** The commands that the current rules reject. */
const REFUSED = ['undefinedInPatch', 'freezeRows', 'readOnlyDates', 'requireStableRows', 'requireFreshProjections'];

const [plainMachine] = golden.machines;
// Without frozen rows, `freezeRows` changes the memory but not the folder, which would differ after a restart.
const storedNode = golden.nodes.find(({ options }) => options.edition === 2027.1)!;
const mixedNode = golden.nodes.find(({ options }) => options.edition === 2027)!;
const formatOf = (data: Uint8Array) => data[0];

function machine(options: object = {}) {
  const fsm = createFsm({ ...program(), lineage: 'golden', onError: () => undefined, ...options });
  const propose = (data: Uint8Array) => fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
  const run = (name: string) => propose(fsm.encode(name as 'fill', null)).status;
  return { fsm, propose, run, rejected: () => REFUSED.filter((name) => run(name) === 'rejected') };
}

/** A cluster of one, whose log has these entries. */
async function clusterWith(entries: readonly Entry[]) {
  const cluster = localCluster();
  const ignore = () => Promise.resolve();
  const seed = await cluster.member('a').start({ apply: ignore, restore: ignore, onLeader: () => {} } as never);
  await seed.readBarrier();
  for (const { data } of entries) await seed.propose(data);
  await seed.close();
  return cluster;
}

describe('a machine with entries of 0.12', () => {
  it.each(golden.machines)(
    'gives them their outcomes with previous: $options',
    async ({ options, entries, ...wanted }) => {
      const { fsm } = machine({ previous: options });
      fsm.applyBatch(decoded(entries));
      const { rejected, stateHash } = await summaryOf({ store: fsm.store as never, stateHash: fsm.stateHash() });
      expect([rejected, stateHash]).toEqual([wanted.rejected, wanted.stateHash]);
    },
  );

  it.each(golden.machines)('continues their snapshot with previous: $options', async (recorded) => {
    const { fsm, run } = machine({ previous: recorded.options });
    run('fill');
    await fsm.restore(Buffer.from(recorded.firstSnapshot, 'base64'));
    fsm.applyBatch(decoded(recorded.entries));
    expect(fsm.stateHash()).toBe(recorded.stateHash);
  });

  it('writes entries of 0.12 until the operator switches', () => {
    const { fsm, propose, rejected } = machine();
    fsm.apply(decoded(plainMachine!.entries)[0]!);
    for (const data of fsm.setupEntries()) {
      expect(formatOf(data)).toBe(1);
      propose(data);
    }
    expect([formatOf(fsm.encode('fill', null)), rejected()]).toEqual([1, []]);
    for (const data of fsm.setupEntries({ upgrade: true })) propose(data);
    expect([formatOf(fsm.encode('fill', null)), rejected()]).toEqual([4, REFUSED]);
    expect([...fsm.setupEntries({ upgrade: true })]).toEqual([]);
  });

  it.each(['production', 'development'])(
    'protects its older rows at the switch, as a restore does (%s)',
    async (mode) => {
      const [first, restored] = [machine({ mode }), machine({ mode })];
      const [fill] = decoded(plainMachine!.entries);
      first.fsm.apply(fill!);
      first.fsm.store.now().meetings.get('a');
      for (const data of first.fsm.setupEntries({ upgrade: true })) first.propose(data);
      await restored.fsm.restore(first.fsm.snapshot().persist());
      expect([first.rejected(), restored.rejected()]).toEqual([REFUSED, REFUSED]);
      expect(first.fsm.stateHash()).toBe(restored.fsm.stateHash());
      const { after } = first.fsm.store.batch(1).changes.find(({ table }) => table === 'meetings')!;
      expect(() => (after as { at: Date }).at.setTime(1)).toThrow('read-only');
    },
  );

  it('gives an entry that was encoded before the switch the rules of its place in the log', () => {
    const { fsm, propose } = machine();
    const [fill, clear] = decoded(plainMachine!.entries);
    fsm.apply(fill!);
    for (const data of fsm.setupEntries({ upgrade: true })) propose(data);
    expect(propose(clear!.data).status).toBe('rejected');
  });

  it.each(['halt', 'skip'])(
    'skips what an empty machine has encoded, as 0.12 can (onInvalid: %s)',
    async (onInvalid) => {
      const empty = machine().fsm;
      const early = [empty.encode('fill', null), ...empty.setupEntries({ upgrade: true }), empty.encode('fill', null)];
      const { fsm, propose } = machine({ onInvalid });
      fsm.apply(decoded(plainMachine!.entries)[0]!);
      for (const data of early)
        expect(propose(data)).toMatchObject({ status: 'skipped', message: expect.stringContaining('catching up') });
      const restored = machine({ onInvalid });
      await restored.fsm.restore(fsm.snapshot().persist());
      expect([restored.propose(early[0]!).status, restored.rejected()]).toEqual(['skipped', []]);
    },
  );

  it('writes snapshots that 0.12 refuses, but only after the switch', async () => {
    const { fsm, propose } = machine();
    const format = async () =>
      Number(readHead(new ByteReader(await fsm.store.snapshot().toBytes())).notes.get('memoir.format'));
    fsm.apply(decoded(plainMachine!.entries)[0]!);
    expect(await format()).toBeLessThanOrEqual(6);
    for (const data of fsm.setupEntries({ upgrade: true })) propose(data);
    expect(await format()).toBe(8);
  });

  it('replays the stored switch, and restores the snapshot after it', async () => {
    const [replayed, restored] = [machine(), machine()];
    replayed.fsm.applyBatch(decoded(switched.entries));
    await restored.fsm.restore(Buffer.from(switched.snapshot, 'base64'));
    for (const { fsm, rejected } of [replayed, restored])
      expect([fsm.stateHash(), rejected()]).toEqual([switched.stateHash, REFUSED]);
  });

  it('keeps its rules after a failed restore', async () => {
    const current = machine();
    current.run('fill');
    const bytes = await current.fsm.store.snapshot().toBytes();
    const { fsm, rejected } = machine();
    fsm.apply(decoded(plainMachine!.entries)[0]!);
    await expect(fsm.restore(bytes.subarray(0, -20))).rejects.toMatchObject({ code: 'Damaged' });
    expect(rejected()).toEqual([]);
  });
});

describe('an empty machine', () => {
  it.each([{}, { previous: { updateCopy: 'shallow', freezeRows: false } }])(
    'gets the current rules with %j',
    (options) => {
      const { fsm, run, rejected } = machine(options);
      run('fill');
      expect([rejected(), run('updateCopy'), fsm.store.now().lists.get('a')!.items.length]).toEqual([
        REFUSED,
        'accepted',
        2,
      ]);
    },
  );

  it('records the rules with a first entry that is rejected', async () => {
    const [first, restored] = [machine(), machine()];
    expect(first.run('freezeRows')).toBe('rejected');
    await restored.fsm.restore(first.fsm.snapshot().persist());
    restored.run('fill');
    expect(restored.rejected()).toEqual(REFUSED);
  });

  it('gets the current rules after an entry that is no command, also through a snapshot', async () => {
    const [first, restored] = [machine({ onInvalid: 'skip' }), machine()];
    expect(first.propose(new Uint8Array()).status).toBe('skipped');
    await restored.fsm.restore(first.fsm.snapshot().persist());
    for (const { run, rejected } of [first, restored]) expect([run('fill'), rejected()]).toEqual(['accepted', REFUSED]);
  });
});

describe('a node with entries of 0.12', () => {
  const summary = (node: { store: unknown; stateHash(): string }) =>
    summaryOf({ store: node.store as never, stateHash: node.stateHash() });

  it.each(golden.nodes)('gives them the outcomes of $options', async ({ options, entries, ...wanted }) => {
    const { mode, ...release } = program();
    const { freezeRows } = options as { freezeRows?: boolean };
    // The record decides, whether the release still has its options or not.
    for (const stated of [options, { freezeRows }]) {
      const { node, listener } = await follower({ ...upgradeOf({ ...release, ...stated }, release), mode });
      await listener.apply(decoded(entries));
      expect(await summary(node)).toEqual(wanted);
    }
  });

  it.each(golden.machines)('applies those of createFsm with $options', async ({ options, entries, stateHash }) => {
    const { mode, ...release } = program();
    const { node, listener } = await follower({ ...upgradeOf({ ...release, ...options }, release), mode });
    await listener.apply(decoded(entries));
    expect(node.stateHash()).toBe(stateHash);
  });

  it.each([false, true])('gets the current rules with the next release (folder: %s)', async (hasFolders) => {
    const { open, errors } = testCluster({ hasFolders });
    const cluster = await clusterWith(decoded(mixedNode.entries));
    const options = { ...upgradeOf(program()), activation: 'manual' };
    const rejectedBy = async ({ run }: { run(name: string, input: null): Promise<unknown> }) => {
      const outcomes = await Promise.allSettled(REFUSED.map((name) => run(name, null)));
      return REFUSED.filter((_, i) => outcomes[i]!.status === 'rejected');
    };
    const node = await open('a', options, cluster.member('a'));
    await node.read(() => undefined);
    expect(await rejectedBy(node.previous!)).toEqual(mixedNode.rejected);
    await node.activate();
    expect(await rejectedBy({ run: (name, input) => node.run(name, input) })).toEqual(REFUSED);
    const hash = node.stateHash();
    await node.close();
    const again = await open('a', options, cluster.member('a'));
    expect([await again.read(() => again.stateHash()), errors]).toEqual([hash, []]);
  });

  it('halts at their activation, and refuses their folder, unless the release is `previous`', async () => {
    const advice = 'Set `release: 2`, even if nothing else has changed, and pass release 1 as `previous`';
    const bare = await follower(program());
    await bare.listener.apply(decoded(storedNode.entries));
    expect([bare.node.appliedIndex, bare.node.status().halted]).toEqual([0, expect.stringContaining(advice)]);

    const log = fileLog({ dir: join(testCluster().root, 'node') });
    const { node, listener } = await follower({ ...upgradeOf(program()), log });
    await listener.apply(decoded(storedNode.entries));
    await node.close();
    const refusal = { code: 'SchemaIncompatible', message: expect.stringContaining(advice) };
    await expect(follower({ ...program(), log })).rejects.toMatchObject(refusal);
    expect((await follower({ ...upgradeOf(program()), log })).node.stateHash()).toBe(storedNode.stateHash);
  });

  it('takes the unrecorded options of a bare machine from a whole release', async () => {
    const { options, entries, stateHash } = golden.machines.find((one) => one.options.updateCopy === 'shallow')!;
    const advice = 'pass `release: 2, previous: { ...definitions, ...previous }`';
    await expect(follower({ ...program(), previous: options })).rejects.toThrow(advice);
    const previous = { ...program(), ...options };
    const { node, listener } = await follower({ ...program(), lineage: 'golden', release: 2, previous });
    await listener.apply(decoded(entries));
    expect(node.stateHash()).toBe(stateHash);
  });

  it('halts, and activates nothing, if the cluster ends with the release before `previous`', async () => {
    const cluster = await clusterWith(decoded(storedNode.entries));
    const node = await testCluster().open('a', upgradeOf(upgradeOf(program())), cluster.member('a'));
    await expect.poll(() => node.status().halted).toContain('pass release 1 as `previous`');
    expect([node.status().release, node.stateHash()]).toEqual([1, storedNode.stateHash]);
  });
});
