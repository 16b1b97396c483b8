// A store on a simulated disk that is written by several releases, erased, damaged and cut off from power.
import * as z from 'zod';

import { writeUint32, ByteWriter } from '../../../src/codecs/bytes/byte-writer.js';
import { crc32c } from '../../../src/codecs/bytes/crc32c.js';
import { avro } from '../../../src/entries/avro.js';
import { event, json, openStore, projection, schedule, table, type MemoirError } from '../../../src/entries/index.js';
import type { Row, Store } from '../../random/model/harness/store-types.js';
import { SimulatedDisk } from '../logs/simulated-disk.js';
import { SimulatedHost } from '../logs/simulated-host.js';
import { TestRandom } from '../random/test-random.js';
import { eraseKeeping } from './erase-as-advised.js';

const Payment = z.object({ user: z.string(), cents: z.int() });
const events = { Paid: event(Payment, { personal: [] }) };

/** Rows that no batch changes. The middle one is in a block of a snapshot that only the loading of rows decodes. */
const PADDING = ['first', 'second', 'middle', 'fourth', 'last'].map((text, id) => ({ id, text: text.padEnd(70_000) }));

export const INDEXES = { users: ['byMail', 'byLevel'], cells: ['bySum'], days: [], totals: [] } as const;

/** Release 1 adds a field, 2 migrates it, and 3 rebuilds the projection. */
function definitionsOf(release: number) {
  const User = z.object({
    tags: z.array(z.string()),
    id: z.string(),
    mail: z.string(),
    level: z.int(),
    note: z.string().optional(),
    ...(release >= 1 && { stars: z.int() }),
  });
  const users = table(User, {
    primaryKey: 'id',
    fields: release >= 1 ? { stars: { default: 1 } } : {},
    indexes: { byMail: { on: ['mail'], unique: true }, byLevel: ['level'] },
  });
  const cells = table(z.object({ y: z.number(), text: z.string(), x: z.int() }), {
    primaryKey: ['x', 'y'],
    indexes: { bySum: { by: ({ x, y }) => [x + y] } },
  });
  const days = table(z.object({ day: z.date(), no: z.int(), text: z.string() }), { primaryKey: ['day', 'no'] });
  const padding = table(z.object({ id: z.int(), text: z.string() }), { primaryKey: 'id' });
  const version = release >= 3 ? 2 : 1;
  const totals = projection({
    name: 'totals',
    version,
    events,
    tables: { totals: table(Payment, { primaryKey: 'user' }) },
    on: {
      Paid: (tx, { data: { user, cents } }) =>
        void tx.totals.put({ user, cents: (tx.totals.get(user)?.cents ?? 0) + version * cents }),
    },
  });
  const migrate = { users: { 2: (row: Row) => ({ ...row, stars: 10 * Number(row['stars'] ?? 1) }) } };
  return { tables: { users, cells, days, padding }, events, projections: [totals], ...(release >= 2 && { migrate }) };
}

export type Fault =
  | 'none'
  | 'a flipped bit in the snapshot'
  | 'a bad row'
  | 'a wrong hash'
  | 'a flipped bit in the log';

export class MergedLife {
  readonly random: TestRandom;
  readonly stateHash: boolean;
  readonly host = new SimulatedHost();
  disk = new SimulatedDisk();
  release = 0;
  readonly #log: object;
  #now = 1000;

  constructor(seed: number) {
    this.random = new TestRandom(seed);
    this.stateHash = seed % 2 === 0;
    const fsync = seed % 3 === 0 ? 'never' : 'always';
    this.#log = { codec: seed % 5 === 0 ? json : avro, fsync, segmentBytes: 20_000, snapshotEvery: { batches: 1e6 } };
  }

  /** Only two batches stay in memory, so that opening skips the history of all others. */
  async open(disk: SimulatedDisk, errors: MemoirError[] = []): Promise<Store> {
    const options = {
      ...definitionsOf(this.release),
      log: this.host.plan(disk, this.#log),
      keep: { batches: 2 },
      history: { checkpointEvery: 4 },
      retain: 'all',
      stateHash: this.stateHash,
      streamsAsState: ['state-'],
      timers: 'manual',
      clock: () => this.#now,
      onError: (error: MemoirError) => void errors.push(error),
    };
    return (await this.host.fireTimersUntil(openStore(options as never))) as unknown as Store;
  }

  /** Writes for a while, and then loses power. Returns what has happened besides transactions. */
  async write(savesSnapshot: boolean): Promise<readonly string[]> {
    const { random } = this;
    const store = await this.open(this.disk);
    const happened: string[] = [];
    if (store.head === 0) await store.transact((tx) => PADDING.map((row) => tx['padding']!.put(row)));
    const snapshotAt = savesSnapshot ? random.below(20) : -1;
    const erasureAt = random.below(90);
    const rebuildAt = erasureAt % 4 === 0 ? 25 : -1;
    for (let step = 0; step < 36; step++) {
      this.#now += 10;
      const id = random.bool(0.2) ? { id: `id ${this.#now}` } : {};
      await store.transact((tx) => {
        for (let count = random.below(4); count >= 0; count--) this.#change(tx);
      }, id);
      if (step === snapshotAt) await store.saveSnapshot();
      if (step === rebuildAt) await store.rebuild(definitionsOf(this.release).projections[0]!);
      const erased = step === erasureAt ? store.now()['users']!.last() : undefined;
      if (erased === undefined) continue;
      await eraseKeeping(store, { table: 'users', key: erased['id'] });
      happened.push('an erasure');
    }
    const { names, bytes } = this.disk.unsynced;
    const crashed = this.disk.afterCrash({ names, bytes: bytes - random.below(Math.min(bytes, 600) + 1) });
    if (bytes > 0) happened.push('a power cut that loses bytes');
    await store.close();
    this.disk = crashed;
    this.host.kill();
    return happened;
  }

  get #stars(): Row {
    return this.release >= 1 ? { stars: this.release } : {};
  }

  #change(tx: Parameters<Parameters<Store['transact']>[0]>[0]): void {
    const { random } = this;
    const id = random.pick(['u', 'ü', 'a'.repeat(50)]) + random.below(12);
    const cell = { x: random.below(9) - 4, y: random.below(6) / 2 };
    const day = { day: new Date(random.below(4)), no: random.below(6) };
    const text = `text ${this.#now}`;
    const user = {
      id,
      mail: `${id} ${this.#now}`,
      level: random.below(5),
      tags: [text].slice(random.below(2)),
      ...this.#stars,
    };
    const pay = (stream: string) => tx.emit('Paid', { user: `payer ${cell.x}`, cents: 1 + day.no }, { stream });
    random.pick([
      () => tx['users']!.put(user),
      () => tx['users']!.put({ ...user, note: text, level: tx.nextId('level') }),
      () => tx['users']!.delete(id),
      () => tx['cells']!.put({ ...cell, text }),
      () => tx['cells']!.put({ ...cell, text }),
      () => tx['cells']!.delete([cell.x, cell.y] as never),
      () => tx['days']!.put({ ...day, text }),
      () => tx['days']!.delete([day.day, day.no] as never),
      () => pay(`stream-${day.no}`),
      () => pay(`state-${day.no % 2}`),
      () => day.no < 2 && tx.stream(`state-${day.no}`).delete(),
      () => day.no < 2 && schedule(tx as never, 'Paid' as never, { user: 'timer', cents: 1 }, { at: 1e9 }),
    ])();
  }

  /** A copy of the disk with a fault in its newest snapshot or segment. */
  withFault(fault: Fault): SimulatedDisk {
    const disk = this.disk.copy();
    const prefix = fault === 'a flipped bit in the log' ? 'log/log-' : 'log/snapshot-';
    const path = disk.paths.findLast((one) => one.startsWith(prefix) && one.endsWith('.avro'));
    if (fault === 'none' || path === undefined) return disk;
    const bytes = Buffer.from(disk.bytesOf(path));
    // A snapshot ends with its state hash, its checksum, and a sync marker of 16 bytes.
    const checksumAt = bytes.length - 20;
    if (fault === 'a wrong hash') bytes[checksumAt - 1]! ^= 1;
    else if (fault !== 'a bad row') bytes[bytes.length - 1 - this.random.below(bytes.length >> 1)]! ^= 1;
    else {
      // No UTF-8 has this byte.
      bytes[bytes.indexOf('middle')] = 0xff;
      const footerAt = bytes.lastIndexOf(bytes.subarray(-16), -17) + 16;
      const checksum = new ByteWriter(4);
      writeUint32(checksum, crc32c(bytes, 0, footerAt));
      bytes.set(checksum.since(0), checksumAt);
    }
    disk.replaceFile(path, new Uint8Array(bytes));
    return disk;
  }
}
