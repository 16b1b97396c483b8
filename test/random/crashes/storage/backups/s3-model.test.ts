// Random lives of a program whose backup is in an object store. Each round is also tried on copies of the bucket, with
// a failure at each of its requests. The model is a list of the rows at each offset, for each generation.
// The second test deploys programs that claim their backup.
import { openStore, table } from 'memoir';
import { expect, it } from 'vitest';
import { z } from 'zod';

import { chainsOf } from '../../../../../src/storage/s3/backup-state.js';
import { readBackup } from '../../../../../src/storage/s3/head.js';
import { ClaimingProgram, TAKEOVER_MS } from '../../../../support/logs/claiming-program.js';
import { Machine, MemoryBucket, REQUEST_FAULTS } from '../../../../support/logs/memory-bucket.js';
import { testSeeds } from '../../../../support/random/random-seed.js';
import { TestRandom } from '../../../../support/random/test-random.js';

const ROUNDS = 16;
const HOUR = 3_600_000;

interface Model {
  readonly release: number;
  /** The names in the table, by offset. */
  readonly states: readonly (readonly string[])[];
}

/** Each release renames a field, and knows only the name before. So a restore that misses one loses the values. */
function open(machine: Machine, release: number, dir = 'data') {
  const field = `name${release}`;
  const Row = z.object({ id: z.number(), [field]: z.string() });
  const people = table(Row, { primaryKey: 'id', fields: { [field]: { aliases: [`name${release - 1}`] } } });
  return openStore({ tables: { people }, log: machine.log({ dir, fsync: 'never' }), onError: () => undefined });
}

async function namesOn(machine: Machine, release: number, dir?: string) {
  await using store = await open(machine, release, dir);
  return [...store.now().people.scan()].map((row) => row[`name${release}`]);
}

class Life {
  readonly bucket = new MemoryBucket();
  machine = new Machine();
  store!: Awaited<ReturnType<typeof open>>;
  writer!: ReturnType<Machine['writer']>;
  model: Model = { release: 1, states: [[]] };
  readonly generations = new Map<number, Model>();
  generation = 0;
  /** Why the next round begins a generation. */
  readonly causes = new Set<'start' | 'restore' | 'rollback' | 'erasure'>(['start']);
  erased: string[] = [];
  time = 0;
  ids = 0;
  /** The rounds of the current chain. */
  rounds: { time: number; head: number }[] = [];

  constructor(
    readonly random: TestRandom,
    readonly retainMs: number,
  ) {}

  newWriter(bucket: MemoryBucket, newGeneration = false) {
    return this.machine.writer(bucket, { now: () => this.time, retainMs: this.retainMs, mergeAt: 3, newGeneration });
  }

  async start() {
    this.store = await open(this.machine, this.model.release);
    this.writer = this.newWriter(this.bucket);
    await this.write();
  }

  async write() {
    const { release, states } = this.model;
    const id = ++this.ids;
    await this.store.transact((tx) => tx.people.insert({ id, [`name${release}`]: `${id} is secret ${id}.` }));
    this.model = { release, states: [...states, [...states.at(-1)!, `${id} is secret ${id}.`]] };
  }

  async snapshot() {
    await this.write();
    await this.store.saveSnapshot();
  }

  async release() {
    await this.store.close();
    this.model = { ...this.model, release: this.model.release + 1 };
    this.store = await open(this.machine, this.model.release);
  }

  async erase() {
    await this.write();
    const { release, states } = this.model;
    const name = this.random.pick(states.at(-1)!);
    await this.store.erase({ table: 'people', key: parseInt(name) });
    this.model = { release, states: [...states, states.at(-1)!].map((names) => names.filter((one) => one !== name)) };
    this.erased.push(name);
    this.causes.add('erasure');
  }

  async loseMachine() {
    await this.write();
    await this.store.close();
    const chosen = this.random.bool(0.5) ? this.generation : this.random.pick([...this.generations.keys()]);
    this.machine = await Machine.restored(this.bucket.otherClient(), chosen);
    this.model = this.generations.get(chosen)!;
    this.causes.add(chosen === this.generation ? 'restore' : 'rollback');
    await this.start();
  }

  /** Loses what was not synced. Other batches then get those offsets. */
  async cutPower() {
    await this.write();
    const disk = this.machine.disk.afterCrash({ names: Infinity, bytes: 0 });
    await this.store.close();
    // Its lock may be unreadable, and nobody has to wait for its heartbeat.
    this.machine = new Machine(disk);
    Object.assign(this.machine.host, { after: (_: number, then: () => void) => (setImmediate(then), () => undefined) });
    const log = await this.machine.log({ isCopy: false, fsync: 'never' }).open();
    this.model = { ...this.model, states: this.model.states.slice(0, log.head + 1) };
    await log.close();
    await this.start();
  }

  async round() {
    const { bucket, random, causes } = this;
    const isForced = causes.has('rollback');
    this.time += HOUR;
    if (isForced) await expect(this.writer.update()).rejects.toMatchObject({ code: 'LineageChanged' });
    await this.failEachRequest(isForced);
    if (isForced || random.bool(0.2)) this.writer = this.newWriter(bucket, isForced);
    const failing = bucket.requests.length + random.below(12);
    bucket.before = (number) => (number === failing ? random.pick(REQUEST_FAULTS) : undefined);
    await this.writer.update().catch(expectInjected);
    bucket.before = () => undefined;
    if (random.bool(0.5)) bucket.deliverLate();
    const round = await this.writer.update();
    if (causes.size > 0) this.generation++;
    if (causes.has('erasure')) this.generations.clear();
    if (causes.has('erasure') || isForced) this.rounds = [];
    causes.clear();
    this.generations.set(this.generation, this.model);
    expect(round).toMatchObject({ generation: this.generation, head: this.model.states.length - 1 });
    this.rounds.push({ time: this.time, head: round!.head });
    for (const name of this.erased) expect(bucket.text).not.toContain(name);
    bucket.deliverLate();
    await this.checkRestores();
  }

  async failEachRequest(isForced: boolean) {
    const undisturbed = this.bucket.copy();
    await this.newWriter(undisturbed, isForced).update();
    const checked = new Set([stateOf(this.bucket)]);
    for (const failing of undisturbed.requests.keys()) {
      const bucket = this.bucket.copy();
      const fault = this.random.pick(REQUEST_FAULTS);
      bucket.before = (number) => (number === failing ? fault : undefined);
      await this.newWriter(bucket, isForced).update().catch(expectInjected);
      bucket.deliverLate();
      if (checked.has(stateOf(bucket))) continue;
      checked.add(stateOf(bucket));
      const isCommitted = bucket.objects.get('head.json.gz') !== this.bucket.objects.get('head.json.gz');
      if (isCommitted) await expectRestores(bucket, this.model);
      else expect([...bucket.objects.keys()]).toEqual(expect.arrayContaining([...this.bucket.objects.keys()]));
      const round = await this.newWriter(bucket, isForced && !isCommitted).update();
      expect([round!.head, await bucket.garbage()]).toEqual([this.model.states.length - 1, []]);
      for (const name of this.erased) expect(bucket.text).not.toContain(name);
    }
  }

  async checkRestores() {
    const { state } = (await readBackup(this.bucket))!;
    const numbers = chainsOf(state).flatMap(({ generations }) => generations.map(({ number }) => number));
    if (this.retainMs === Infinity) expect([numbers, state.chain.floor]).toEqual([[...this.generations.keys()], 1]);
    for (const number of this.generations.keys()) if (!numbers.includes(number)) this.generations.delete(number);
    for (const number of numbers) await expectRestores(this.bucket, this.generations.get(number)!, number);
    const oldest = this.rounds.findLast(({ time }) => time <= this.time - this.retainMs) ?? this.rounds[0]!;
    expect(state.chain.floor).toBeLessThanOrEqual(oldest.head);
    const at = this.random.between(state.chain.floor, state.current.head + 1);
    const machine = await Machine.restored(this.bucket);
    await machine.log({ dir: 'past' }).restore('data', { at, laterReleases: 'keep' });
    expect(await namesOn(machine, this.model.release, 'past')).toEqual(this.model.states[at]);
  }
}

const stateOf = ({ objects }: MemoryBucket) => [...objects.keys(), objects.get('head.json.gz')].join();

function expectInjected(error: Error): void {
  if (error.message !== 'injected') throw error;
}

/** Opens it with the next release, which needs the backup to know the present one. */
async function expectRestores(bucket: MemoryBucket, { release, states }: Model, generation?: number) {
  expect(await namesOn(await Machine.restored(bucket, generation), release + 1)).toEqual(states.at(-1));
}

const CASES = testSeeds.flatMap((seed) => [[seed, Infinity] as const, [seed + 1000, 2 * HOUR] as const]);

it.each(CASES)('restores what the model has, with seed %i and a retention of %d ms', async (seed, retainMs) => {
  const random = new TestRandom(seed);
  const life = new Life(random, retainMs);
  await life.start();
  await life.round();
  for (let round = 0; round < ROUNDS; round++) {
    if (random.bool(0.35)) await life[random.pick(['loseMachine', 'loseMachine', 'cutPower'] as const)]();
    for (let left = random.below(3); left > 0; left--)
      await life[random.pick(['write', 'write', 'snapshot', 'snapshot', 'release'] as const)]();
    if (random.bool(0.15)) await life.erase();
    await life.round();
  }
  await life.store.close();
});

/** Programs that follow each other. The model has the ids that were acknowledged, and those that were uploaded. */
const EXPIRED = { code: 'LogRefused', reason: 'ClaimExpired' };

class Deployment {
  readonly bucket = new MemoryBucket();
  program!: ClaimingProgram;
  ids: number[] = [];
  uploaded = { ids: this.ids, head: 0 };
  isPaused = false;
  lastId = 0;
  /** The last offset that readers have seen under each lineage. No later program may use it again. */
  readonly shown = new Map<string, number>();
  readonly sent: number[][] = [];

  constructor(readonly random: TestRandom) {}

  async start(next: ClaimingProgram, expected: { hasWaited: boolean; keepsLineage: boolean }) {
    const old = this.program as ClaimingProgram | undefined;
    const { store, ids, isPaused, hasWaited } = await next.open();
    const found = { ids, isPaused, hasWaited, keepsLineage: store.lineage === old?.store.lineage };
    expect(found).toEqual({ ids: this.ids, isPaused: this.isPaused, ...expected });
    expect(store.head).toBeGreaterThanOrEqual(this.shown.get(store.lineage) ?? 0);
    old?.bucket.deliverLate();
    this.program = next;
    this.sent.push(next.sent);
    if (next.log.status().state === 'running') this.uploaded = { ids, head: store.head };
  }

  async write() {
    const { store } = this.program;
    await this.program.add(++this.lastId);
    this.ids = [...this.ids, this.lastId];
    this.shown.set(store.lineage, store.head);
  }

  async writeAfterPause() {
    this.program.time.elapsed += TAKEOVER_MS;
    await this.write();
  }

  async upload() {
    const { bucket, log, store } = this.program;
    const failing = bucket.requests.length + this.random.below(4);
    bucket.before = (number) => (number === failing ? this.random.pick(REQUEST_FAULTS) : undefined);
    await log.flush().catch(expectInjected);
    if (this.random.bool(0.5)) bucket.deliverLate();
    await this.program.setOutage(false).log.flush();
    this.uploaded = { ids: this.ids, head: store.head };
  }

  async erase() {
    await this.write();
    await this.upload();
    const key = this.random.pick(this.ids);
    await this.program.store.erase({ table: 'notes', key });
    this.ids = this.ids.filter((id) => id !== key);
    await this.upload();
    expect(this.bucket.text).not.toContain(`${key} is secret ${key}.`);
  }

  async resume() {
    if (!this.isPaused) return;
    await this.program.store.effects.resume('emails', { from: 'earliest' });
    await this.program.store.effects.idle();
    this.isPaused = false;
    await this.upload();
  }

  async deploy() {
    await this.program.store.close();
    const machine = this.random.bool(0.3) ? this.program.machine : undefined;
    await this.start(new ClaimingProgram(this.bucket, machine), { hasWaited: false, keepsLineage: true });
  }

  async deployOverlapping() {
    const next = new ClaimingProgram(this.bucket);
    let pauses = this.random.below(6);
    next.onPause = async () => {
      await this.write();
      await (pauses-- > 0 ? this.program.renew() : this.program.store.close());
    };
    await this.start(next, { hasWaited: true, keepsLineage: true });
  }

  async crashAndRestart() {
    const next = new ClaimingProgram(this.bucket, await this.program.kill(), { isCopy: false });
    await this.start(next.setOutage(this.random.bool(0.5)), { hasWaited: false, keepsLineage: true });
    await this.upload();
  }

  async loseMachine() {
    await this.program.kill();
    await this.takeOver();
  }

  async takeOver() {
    this.ids = this.uploaded.ids;
    this.isPaused = true;
    await this.start(new ClaimingProgram(this.bucket), { hasWaited: true, keepsLineage: false });
  }

  async takeOverDuringOutage() {
    const old = this.program.setOutage(true);
    const { head } = this.uploaded;
    await this.write();
    await old.wait(TAKEOVER_MS);
    await expect(old.add(0)).rejects.toMatchObject(EXPIRED);
    await this.takeOver();
    await this.expectReplaced(old, head);
  }

  async takeOverDuringPause() {
    const old = this.program;
    const { head } = this.uploaded;
    old.time.elapsed += TAKEOVER_MS;
    await this.takeOver();
    await expect(old.add(0)).rejects.toMatchObject({ code: 'LogRefused' });
    await this.expectReplaced(old, head);
  }

  /** The bucket still has the mark of a clean end, so a successor may use it. */
  async restartDuringOutage() {
    const { program: first, ids } = this;
    const { head } = first.store;
    await first.store.close();
    const restarted = new ClaimingProgram(this.bucket, first.machine).setOutage(true);
    await this.start(restarted, { hasWaited: false, keepsLineage: false });
    if (this.random.bool(0.5)) return this.upload();
    await expect(restarted.add(0)).rejects.toMatchObject(EXPIRED);
    Object.assign(this, { program: first, ids });
    await this.start(new ClaimingProgram(this.bucket), { hasWaited: false, keepsLineage: true });
    await this.expectReplaced(restarted, head);
  }

  async expectReplaced(old: ClaimingProgram, uploadedHead: number) {
    const head = this.bucket.objects.get('head.json.gz');
    const loss = {
      reason: 'ClaimLost',
      ...(old.store.head > uploadedHead && { offset: uploadedHead + 1, head: old.store.head }),
    };
    await expect(old.setOutage(false).log.flush()).rejects.toThrow('has taken over');
    await expect(old.add(0)).rejects.toMatchObject({ name: 'MemoirError' });
    await expect(old.store.close()).rejects.toMatchObject(loss);
    expect(this.bucket.objects.get('head.json.gz')).toBe(head);
  }
}

const DEPLOYS = ['deploy', 'deployOverlapping', 'crashAndRestart', 'restartDuringOutage'] as const;
const TAKEOVERS = ['loseMachine', 'takeOverDuringOutage', 'takeOverDuringPause'] as const;

it.each(testSeeds)('loses only batches that were not uploaded before a takeover, with seed %i', async (seed) => {
  const random = new TestRandom(seed);
  const deployment = new Deployment(random);
  await deployment.start(new ClaimingProgram(deployment.bucket), { hasWaited: false, keepsLineage: false });
  await deployment.write();
  await deployment.upload();
  for (let round = 0; round < 2 * ROUNDS; round++) {
    for (let left = random.below(4); left > 0; left--)
      await deployment[random.pick(['write', 'writeAfterPause', 'upload', 'resume', 'resume', 'erase'] as const)]();
    await deployment[random.pick([...DEPLOYS, ...DEPLOYS, ...TAKEOVERS] as const)]();
  }
  await deployment.resume();
  await deployment.program.store.close();
  const sent = deployment.sent.flat().filter((id) => deployment.ids.includes(id));
  expect(sent.toSorted((a, b) => a - b)).toEqual(deployment.ids);
});
