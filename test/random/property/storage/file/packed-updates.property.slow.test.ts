/**
 * Makes random updates in two folders concurrently, with restarts, snapshots and erasures. Each folder must return
 * the changes that a store in memory has made for the same transactions, and must hold no erased text. The bytes that a
 * disk has received must never change, because a write can use them for any length of time.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { createStore, json, openStore, readLog, table, type Transaction } from 'memoir';
import { avro } from 'memoir/avro';
import { fileLog, type Disk } from 'memoir/log/file';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { BaseRows } from '../../../../../src/storage/file/updates/base-rows.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import { randomText } from '../../../../support/logs/edited-documents.js';
import { fastDisk } from '../../../../support/logs/fast-disk.js';
import { packAllUpdates } from '../../../../support/logs/small-thresholds.js';
import { testSeeds } from '../../../../support/random/random-seed.js';
import { TestRandom } from '../../../../support/random/test-random.js';
import { runs } from '../../../../support/setup/runs.js';

const fields = { id: t.number, count: t.number, text: t.string, tags: t.array(t.string) };
const tables = {
  people: table(t.strict(fields), { primaryKey: 'id' }),
  pages: table(t.strict(fields), { primaryKey: 'id' }),
};
type Tx = Transaction<typeof tables>;

const IDS = 5;
/** The largest rows exceed a page of bases, and a few of them exceed the buffers that the packer keeps. */
const TEXT_LENGTHS = [0, 10, 60, 300, 300, 2000, 2000, 70_000];
const TEXT = randomText(1, 80_000);

/** Only the texts of this person contain the result. */
const markOf = (id: number): string => `<person ${id}>`;

function drawWrite(random: TestRandom): (tx: Tx) => unknown {
  const name = random.pick(['people', 'pages'] as const);
  const id = random.below(IDS);
  const mark = name === 'people' ? markOf(id) : '';
  const start = random.below(10_000);
  const whole = mark + TEXT.slice(start, start + random.pick(TEXT_LENGTHS));
  const inserted = mark + TEXT.slice(start, start + random.below(50));
  const place = random.next();
  const dropped = random.pick([0, 1, inserted.length, 200]);
  const count = random.pick([0, 1, -1, 2 ** 40]) + random.below(1000);
  const choice = random.below(20);
  return (tx) => {
    const rows = tx[name];
    const row = rows.get(id);
    if (row === undefined || choice === 0) return rows.put({ id, count, text: whole, tags: [] });
    if (choice === 1) return rows.delete(id);
    if (choice < 10) return rows.update(id, { count });
    if (choice < 13) return rows.update(id, { count, tags: [...row.tags.slice(choice - 10), String(count)] });
    const at = Math.floor(place * row.text.length);
    return rows.update(id, { text: row.text.slice(0, at) + inserted + row.text.slice(at + dropped) });
  };
}

/** A disk that remembers each buffer that it has written, together with a copy. */
function rememberingDisk() {
  const written: (readonly [bytes: Uint8Array, copy: Uint8Array])[] = [];
  const disk: Disk = {
    ...fastDisk,
    async open(path, ...rest) {
      const file = await fastDisk.open(path, ...rest);
      if (!/log-\d+\.avro$/.test(path)) return file;
      const write: typeof file.write = (bytes, ...place) => {
        written.push([bytes, Uint8Array.from(bytes)]);
        return file.write(bytes, ...place);
      };
      return { ...file, write };
    },
  };
  return { disk, countChanged: () => written.filter(([bytes, copy]) => Buffer.compare(bytes, copy) !== 0).length };
}

async function runProgram(codec: typeof avro, random: TestRandom): Promise<void> {
  const dir = testFolder();
  const { disk, countChanged } = rememberingDisk();
  const segmentBytes = random.pick([2 ** 14, 2 ** 26]);
  const log = () => fileLog({ dir, codec, fsync: 'never', segmentBytes, host: { disk } });
  const open = () => openStore({ tables, log: log(), keep: { batches: 2 }, retain: 'all' });
  using expected = createStore({ tables });
  let store = await open();
  onTestFinished(() => store.close());

  async function write(): Promise<void> {
    const bodies = Array.from({ length: random.pick([1, 1, 3, 12]) }, () => {
      const writes = Array.from({ length: random.between(1, 7) }, () => drawWrite(random));
      return (tx: Tx) => writes.forEach((one) => one(tx));
    });
    for (const body of bodies) expected.transact(body);
    await Promise.all(bodies.map((body) => store.transact(body)));
  }

  async function erase(): Promise<void> {
    const key = random.below(IDS);
    if (expected.now().people.get(key) === undefined) return;
    const options = { fields: { text: 'erased' } };
    await expected.erase({ table: 'people', key }, options);
    await store.erase({ table: 'people', key }, options);
    const segments = readdirSync(dir).filter((name) => /^log-\d+\.avro$/.test(name));
    expect(segments.filter((name) => readFileSync(join(dir, name)).includes(markOf(key)))).toEqual([]);
  }

  async function restart(): Promise<void> {
    await store.close();
    store = await open();
  }

  async function expectBatches(): Promise<void> {
    const batches = await Array.fromAsync(readLog({ tables, log: log(), from: 1 }));
    expect(batches).toHaveLength(expected.head);
    for (const { offset, changes } of batches) expect(changes).toEqual(expected.batch(offset).changes);
  }

  const rareSteps = [erase, restart, () => store.saveSnapshot()];
  await write();
  for (let i = 0; i < 40; i++) await (random.bool(0.88) ? write() : random.pick(rareSteps)());
  await restart();
  await expectBatches();
  await store.close();
  expect([(await log().verify()).isWhole, countChanged()]).toEqual([true, 0]);
}

/** Makes the bases of a log go at random moments, also within a block, as the shared limit of their memory does. */
function dropBasesAtTimes(random: TestRandom): void {
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its object
  const { add } = BaseRows.prototype;
  const spy = vi.spyOn(BaseRows.prototype, 'add').mockImplementation(function (this: BaseRows, ...given) {
    if (random.bool(0.02)) this.clear();
    add.apply(this, given);
  });
  onTestFinished(() => spy.mockRestore());
}

describe.each(testSeeds)('a folder returns the updates that it has packed, seed %i', (seed) => {
  it.each(['large', 'all'])('if it packs %s updates', async (packed) => {
    if (packed === 'all') packAllUpdates();
    dropBasesAtTimes(new TestRandom(seed));
    const take = vi.spyOn(BaseRows.prototype, 'take');
    onTestFinished(() => take.mockRestore());
    for (let i = 0; i < runs(40); i++)
      await Promise.all([avro, json].map((codec, n) => runProgram(codec, new TestRandom(seed + 2 * i + n))));
    expect(take.mock.results.filter(({ value }) => value !== undefined).length).toBeGreaterThan(100);
  });
});
