import { openStore, type MemoirError } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { fastDisk } from '../../../support/logs/fast-disk.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import type { TestRandom } from '../../../support/random/test-random.js';
import type { Store } from '../harness/store-types.js';
import { Checks, type Past, type Process } from './checks.js';
import { definitionsOf } from './definitions.js';
import {
  firstRelease,
  hasRequiredLabel,
  INPUTS,
  nextRelease,
  SOURCES,
  type Habits,
  type Input,
  type Release,
} from './releases.js';
import { applyTransaction, drawTransaction } from './writes.js';

export type Kind = 'correct versions' | 'forgotten versions' | 'a truncated log';

function habitsOf(kind: Kind, input: Input): Habits {
  const { names, settings, constants } = INPUTS[input];
  if (kind === 'correct versions') return { names, settings, forgets: 0, rebuildsFreely: true };
  // No projection can be built from a truncated log.
  if (kind === 'a truncated log') return { names, settings: constants, forgets: 1, rebuildsFreely: false };
  return { names, settings: [...settings, ...constants, ...constants], forgets: 0.7, rebuildsFreely: true };
}

const READERS_MAX = 2;

/** A log that goes through releases, rollbacks and redeploys. */
export class Life {
  /** What has happened, for the report of a failure. */
  readonly trace: string[] = [];
  readonly checks = new Checks();
  readonly #kind: Kind;
  readonly #input: Input;
  readonly #habits: Habits;
  readonly #random: TestRandom;
  readonly #options: object;
  readonly #isShared: boolean;
  /** In the order of their deploys. */
  readonly #releases: Release[] = [];
  readonly #readers: Process[] = [];
  #writer: Process | undefined;
  #versions = 1;
  #now = 1000;
  #hasSnapshot = false;

  constructor(kind: Kind, random: TestRandom, dir: string) {
    const isTruncated = kind === 'a truncated log';
    const medium = new BlockMedium();
    const writers = isTruncated ? undefined : random.pick([undefined, undefined, 'one', 'many'] as const);
    const drawn = {
      stateHash: random.pick([true, false, false]),
      keep: random.bool(0.3) ? 'all' : { batches: 3 },
      retain: isTruncated ? { batches: 10 } : 'all',
    };
    const log = writers
      ? sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'shop', writers })
      : fileLog({ dir, host: { disk: fastDisk }, ...(isTruncated && { segmentBytes: 4096 }) });
    this.#kind = kind;
    this.#input = random.pick(['events', 'accounts'] as const);
    this.#habits = habitsOf(kind, this.#input);
    this.#random = random;
    this.#isShared = writers !== undefined;
    this.#options = { ...drawn, ...(isTruncated && { keep: { batches: 3 } }), log, clock: () => this.#now };
    this.trace.push(JSON.stringify({ writers, ...drawn }));
  }

  /** Deploys a release, writes with it, and checks every open store before and after the writes. */
  async step(): Promise<void> {
    const random = this.#random;
    const writer = await this.#deploy(this.#drawRelease()).catch((error: MemoirError) => this.#goBackAfter(error));
    if (this.#kind === 'a truncated log') await this.#deleteFirstBatches(writer);
    await this.#check(writer);
    if (this.#kind === 'correct versions' && random.bool(0.4)) await this.#openReader();
    for (let left = random.below(4); left > 0; left--) {
      await this.#write(writer);
      if (random.bool(0.2)) await this.#saveSnapshot(writer);
    }
    await this.#check(writer);
    if (this.#kind === 'forgotten versions') await this.#checkEarlierRelease();
  }

  async close(): Promise<void> {
    for (const { store } of this.#readers.splice(0)) await store.close();
    await this.#writer?.store.close();
  }

  /** A second rollback deploys the newer release again. */
  #drawRelease(): Release {
    const random = this.#random;
    const releases = this.#releases;
    if (releases.length === 0) return firstRelease(random, this.#habits);
    if (releases.length === 1 || random.bool(0.55)) return this.#nextRelease();
    return random.bool(0.8) ? releases.at(-2)! : random.pick(releases);
  }

  #nextRelease(): Release {
    return nextRelease(this.#random, this.#habits, this.#releases.at(-1)!, ++this.#versions);
  }

  async #deploy(release: Release): Promise<Process> {
    const rebuild = this.#random.pick(['blocking', 'blocking', 'online']);
    await this.#writer?.store.close();
    this.trace.push(`deploy ${rebuild} ${JSON.stringify(release)}`);
    for (const name of release.forgotten) this.checks.forgotten.add(name);
    this.#noteCases(release, rebuild);
    this.#releases.push(release);
    const writer = await this.#open(release, { rebuild });
    this.#writer = writer;
    if (rebuild === 'online' && this.#random.bool(0.5)) await this.#write(writer);
    await writer.store.waitForRebuilds();
    return writer;
  }

  /** Without the first batches, a changed fold that the retained ones reveal is refused. The last release returns. */
  #goBackAfter(error: MemoirError): Promise<Process> {
    const isSuspect = this.#kind === 'a truncated log' && this.checks.forgotten.has(error.projection as never);
    if (!isSuspect || error.reason !== 'FoldChanged') throw error;
    this.trace.push('  refused');
    this.#releases.pop();
    return this.#deploy(this.#releases.pop()!);
  }

  /** Opens a read-only store of a release that has been deployed, or that never will be. */
  async #openReader(): Promise<void> {
    const release = this.#random.bool(0.7) ? this.#random.pick(this.#releases) : this.#nextRelease();
    if (this.#readers.length === READERS_MAX) await this.#readers.shift()!.store.close();
    this.trace.push(`read-only ${JSON.stringify(release)}`);
    this.#readers.push(await this.#open(release, { readOnly: true }));
  }

  /** Reads the log with the previous release, whose folds may differ under the same version. */
  async #checkEarlierRelease(): Promise<void> {
    const release = this.#releases.at(-2);
    if (release === undefined) return;
    const reader = await this.#open(release, { readOnly: true }, 'recomputed');
    await using _ = reader.store;
    this.checks.checkOwnRows(reader, this.#releases.at(-1)!);
  }

  async #open(
    release: Release,
    more: object,
    past = this.#random.pick<Past>(['recomputed', 'recorded']),
  ): Promise<Process> {
    const errors: MemoirError[] = [];
    const own = { projectionPast: past, onError: (error: MemoirError) => errors.push(error), ...more };
    this.trace.push(`  ${past}`);
    const store = (await openStore({
      ...definitionsOf(release),
      ...this.#options,
      ...own,
    } as never)) as unknown as Store;
    const repaired = errors.filter(({ reason }) => reason === 'ProjectionRepaired').map(({ projection }) => projection);
    return { store, release, past, errors, repaired };
  }

  async #write(writer: Process): Promise<void> {
    const { store, release } = writer;
    const random = this.#random;
    this.#now += 20 + random.below(60);
    const burst = Array.from({ length: 1 + random.below(7) }, () =>
      drawTransaction(random, this.#input, release, this.#now),
    );
    const outcomes = await Promise.allSettled(
      burst.map(async (one) => store.transact((tx) => applyTransaction(tx, one))),
    );
    for (const [i, outcome] of outcomes.entries()) {
      if (outcome.status === 'fulfilled') this.checks.transactions.push(burst[i]!);
      else this.checks.checkRefusal(writer, outcome.reason);
    }
    this.trace.push(`${store.head}: ${burst.length} transactions`);
  }

  async #saveSnapshot({ store }: Process): Promise<void> {
    this.trace.push(`${await store.saveSnapshot()}: snapshot`);
    this.#hasSnapshot = true;
  }

  /** Writes until the folder has deleted its first file. */
  async #deleteFirstBatches(writer: Process): Promise<void> {
    if (this.#releases.length > 1) return;
    for (let rounds = 0; rounds < 5; rounds++) {
      await this.#write(writer);
      await this.#write(writer);
      await this.#saveSnapshot(writer);
      writer.store.compact(writer.store.head);
    }
  }

  async #check(writer: Process): Promise<void> {
    this.checks.checkWriter(writer);
    for (const reader of this.#readers) {
      await reader.store.waitFor(writer.store.head);
      this.checks.checkReader(reader, writer);
    }
  }

  #noteCases(next: Release, rebuild: string): void {
    const { checks } = this;
    const last = this.#releases.at(-1);
    if (last === undefined || this.#kind !== 'correct versions' || checks.transactions.length === 0) return;
    const isBack = next === this.#releases.at(-2);
    const inBoth = next.deployed.filter((name) => last.deployed.includes(name));
    checks.reach('a rollback', isBack);
    checks.reach(this.#hasSnapshot ? 'a release after a snapshot' : 'a release without any snapshot');
    checks.reach('a shared log', this.#isShared);
    checks.reach('changed options of a ready-made fold', inBoth.includes('revenue') && next.hasMax !== last.hasMax);
    for (const { past } of this.#readers) checks.reach(`${past}: a store that has run through a release`);
    checks.reach(
      'a reader that returns after it has missed batches',
      isBack &&
        next.deployed.some((name) => !inBoth.includes(name) && SOURCES[name].some((one) => inBoth.includes(one))),
    );
    if (inBoth.includes('largest') && next.hasNote) {
      checks.reach('a renamed field of a table that topN nests', last.hasNote && next.noteName !== last.noteName);
      checks.reach('a field that returns after a release without it has written', isBack && !last.hasNote);
    }
    if (!inBoth.includes('levels') || !inBoth.includes('lowest')) return;
    const isRedeploy = isBack && last === this.#releases.at(-3);
    const isRebuilt = next.versions.stock !== last.versions.stock;
    checks.reach('an online rebuild', isRebuilt && rebuild === 'online');
    checks.reach(
      'a required field that is deployed again after its rollback',
      isRedeploy && last.label === 'absent' && hasRequiredLabel(next),
    );
    checks.reach(
      'a field of a projection that changes its type',
      hasRequiredLabel(last) && hasRequiredLabel(next) && last.label !== next.label,
    );
    checks.reach(
      'an optional field of a projection that is removed',
      last.label === 'optional' && next.label === 'absent',
    );
    checks.reach(
      'a renamed field of a projection that topN nests',
      !isRebuilt && next.label !== 'absent' && next.labelName !== last.labelName,
    );
  }
}
