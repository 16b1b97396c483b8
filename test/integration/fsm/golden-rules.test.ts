import { afterEach, describe, expect, it, vi } from 'vitest';

import { readHead } from '../../../src/codecs/bytes/avro-container.js';
import { ByteReader } from '../../../src/codecs/bytes/byte-reader.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { OldMachine } from '../../../src/fsm/upgrade/old-machine.js';
import { program, summaryOf } from '../../compatibility/golden/generators/nodes/rules-e1a2723.js';
import { shop, written } from '../../compatibility/golden/generators/nodes/stamped.js';
import type { StoredLog } from '../../compatibility/golden/generators/releases/clusters-1f6edc7.js';
import golden from '../../compatibility/golden/rules-e1a2723.json' with { type: 'json' };
import stamped from '../../compatibility/golden/stamped-138.json' with { type: 'json' };
import switchedToThird from '../../compatibility/golden/switched-12.json' with { type: 'json' };
import switched from '../../compatibility/golden/switched-8.json' with { type: 'json' };
import switchedAgain from '../../compatibility/golden/switched-9.json' with { type: 'json' };
import { decoded } from '../../support/state-machines/nodes.js';
import { lastOldOffset, oldCluster, upgradeThrough } from '../../support/state-machines/old-clusters.js';
import { tableIn } from '../../support/state-machines/untyped-reads.js';

/** The commands that the current rules reject. */
const REFUSED = ['undefinedInPatch', 'freezeRows', 'readOnlyDates', 'requireStableRows'];
/** Under version 1, a body cannot read its own events in a projection either. */
const REFUSED_BY_VERSION_1 = [...REFUSED, 'requireFreshProjections'];

const [plainMachine] = golden.machines;
const mixedNode = golden.nodes.find(({ options }) => options.edition === 2027)!;
const formatOf = (data: Uint8Array) => data[0];

function machine(options: object = {}) {
  const fsm = createFsm({ ...program(), lineage: 'golden', onError: () => undefined, ...options });
  const propose = (data: Uint8Array) => fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
  const run = (name: string) => propose(fsm.encode(name as 'fill', null)).status;
  return { fsm, propose, run, rejected: () => REFUSED_BY_VERSION_1.filter((name) => run(name) === 'rejected') };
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
    // The patch has cleared its field under the old rules, so it now has nothing to clear.
    const refused = REFUSED.filter((name) => name !== 'undefinedInPatch');
    expect([formatOf(fsm.encode('fill', null)), rejected()]).toEqual([138, refused]);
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
    expect(await format()).toBe(12);
  });

  it('keeps the rules and the formats of 0.14 until the operator switches again', async () => {
    const [early, { fsm, propose }, restored] = [machine().fsm.encode('fill', null), machine(), machine()];
    const formats = async (of: typeof fsm) => {
      const { notes } = readHead(new ByteReader(await of.store.snapshot().toBytes()));
      return [formatOf(of.encode('fill', null)), Number(notes.get('memoir.format'))];
    };
    fsm.applyBatch(decoded(switchedAgain.entries));
    expect(propose(early).status).toBe('skipped');
    for (const data of fsm.setupEntries()) propose(data);
    expect(await formats(fsm)).toEqual([7, 9]);
    for (const data of fsm.setupEntries({ upgrade: true })) propose(data);
    await restored.fsm.restore(fsm.snapshot().persist());
    expect(await formats(fsm)).toEqual([138, 12]);
    expect(await formats(restored.fsm)).toEqual([10, 12]);
  });

  it.each([
    [4, switched, REFUSED_BY_VERSION_1],
    [7, switchedAgain, REFUSED],
    [10, switchedToThird, REFUSED],
  ])(
    'replays the stored switch to entries of format %i, and restores the snapshot after it',
    async (format, stored, refused) => {
      const [replayed, restored] = [machine(), machine()];
      replayed.fsm.applyBatch(decoded(stored.entries));
      await restored.fsm.restore(Buffer.from(stored.snapshot, 'base64'));
      // A machine that has just restored a snapshot adds no stamp.
      const formats = [format === 10 ? 138 : format, format];
      for (const [i, { fsm, rejected }] of [replayed, restored].entries())
        expect([fsm.stateHash(), formatOf(fsm.encode('fill', null)), rejected()]).toEqual([
          stored.stateHash,
          formats[i],
          refused,
        ]);
    },
  );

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

describe('stored entries with stamps', () => {
  const entries = decoded(stamped.entries);

  it('are the entries that a machine writes', () => {
    expect(written()).toEqual(stamped);
    expect(entries.slice(-3).map(({ data }) => formatOf(data))).toEqual([138, 139, 138]);
  });

  it('give the stored state, and halt a machine with an edited handler', () => {
    const [same, edited] = [shop(105), shop(107)];
    same.applyBatch(entries);
    expect(same.stateHash()).toBe(stamped.stateHash);
    const expected = { reason: 'StateDiffers', offset: entries.at(-2)!.index };
    expect(() => edited.applyBatch(entries)).toThrow(expect.objectContaining(expected));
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
  afterEach(() => void vi.unstubAllEnvs().restoreAllMocks());

  /** @param options those of the old program. The entries record all but two of them. */
  async function upgraded(log: StoredLog, { freezeRows, updateCopy }: Record<string, unknown>, hasFolders = false) {
    vi.stubEnv('MEMOIR_PREVIOUS_OPTIONS', JSON.stringify({ freezeRows, updateCopy }));
    // A handler that has changed a stored row in place leaves a hash that only its machine has.
    const { mock } = vi.spyOn(OldMachine.prototype, 'toBytes');
    const cluster = oldCluster(log, { hasFolders });
    const node = await upgradeThrough(cluster, [program()]);
    const head = await lastOldOffset(node);
    const stateHash = (mock.contexts.at(-1) as OldMachine).parts.metadata.hash!.at(head)!;
    const store = { head, batch: (offset: number) => node.store.batch(offset) };
    return { ...cluster, node, summary: await summaryOf({ store: store as never, stateHash }) };
  }

  it.each(golden.nodes)('gives them the outcomes of $options', async ({ options, entries, ...wanted }) => {
    const { summary } = await upgraded({ entries }, { ...options, updateCopy: undefined });
    expect({ ...summary, sequences: summary.sequences.toSorted() }).toEqual({
      ...wanted,
      sequences: wanted.sequences.toSorted(),
    });
  });

  it.each(golden.machines)('applies those of createFsm with $options', async ({ options, entries, ...wanted }) => {
    const { summary } = await upgraded({ entries }, options);
    expect(summary).toMatchObject({ rejected: wanted.rejected, stateHash: wanted.stateHash });
  });

  it.each([false, true])('runs later commands under the current rules (folder: %s)', async (hasFolders) => {
    const { node, errors, open } = await upgraded(mixedNode, mixedNode.options, hasFolders);
    const outcomes = await Promise.allSettled(REFUSED.map((name) => node.run(name, null)));
    expect(REFUSED.filter((_, i) => outcomes[i]!.status === 'rejected')).toEqual(REFUSED);
    const rowsIn = (db: object) =>
      ['jobs', 'meetings', 'lists', 'shouts', 'totals'].map((name) => [...tableIn(db, name).scan()]);
    const rows = await node.read(rowsIn);
    await node.close();
    expect([await (await open('a', program())).read(rowsIn), errors]).toEqual([rows, []]);
  });

  it.each(['freezeRows', '{"freezeRows":1}'])('refuses MEMOIR_PREVIOUS_OPTIONS=%s', async (text) => {
    vi.stubEnv('MEMOIR_PREVIOUS_OPTIONS', text);
    await expect(upgradeThrough(oldCluster(mixedNode), [program()])).rejects.toThrow('must be');
  });
});
