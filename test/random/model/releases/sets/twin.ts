// The oracle for a tenant: a lone log that was created at the start, and is opened by every release that runs.
//
// Nothing is written to it while its tenant sleeps. So it is opened by these releases only when the tenant wakes up,
// which lets it make the two exceptions of src/tenants/README.md#the-order-of-releases (`#heldBack`
// and `withoutDropsOf`). All else is as if it were awake.
import { cpSync } from 'node:fs';
import { basename, dirname } from 'node:path';

import { avro } from '../../../../../src/entries/avro.js';
import { json, openStore } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { folderIn } from '../../../../support/folders/temporary-folders.js';
import { attemptAsync, type Outcome } from '../../harness/outcome.js';
import type { Event, Store } from '../../harness/store-types.js';
import { dropListOf, placesIn, type Definition } from '../definitions.js';
import type { Setup } from '../site.js';
import { finishDeliveries, programOptions, type Archiving, type Program } from './programs.js';

export const logOptions = ({ usesJson }: Setup) => ({ fsync: 'never', codec: usesJson ? json : avro }) as const;

export function storeOptions({ keepsLittle }: Setup) {
  return {
    ...(keepsLittle && { keep: { batches: 3 } }),
    retain: 'all',
    environment: 'production',
    clock: () => 1_000_000,
  };
}

export const isLock = (path: string) => basename(path).startsWith('lock');
export const deliveryOf = ({ stream, position }: Event) => `${stream} ${position}`;

/** The first exception: going back does not apply a newer `drop` to what the older release defines. */
function withoutDropsOf(older: Program, newer: Program): Program | undefined {
  const root = structuredClone(newer.root);
  function spare(parent: Definition, same: Definition | undefined): void {
    const sameAs = ({ tag }: Definition) => same?.fields.find((one) => one.tag === tag);
    // A later release can use the name for something else.
    const isReused = ({ name }: Definition) =>
      older.number > newer.number && same?.fields.some((one) => one.name === name);
    const names = parent.dropped.filter((one) => sameAs(one) ?? isReused(one)).map(({ name }) => name);
    parent.drop = parent.drop.filter((name) => !names.includes(name));
    for (const field of parent.fields) spare(field, sameAs(field));
  }
  spare(root, older.root);
  return dropListOf(root).length < dropListOf(newer.root).length ? { ...newer, root } : undefined;
}

function withoutDrops(program: Program): Program {
  const root = structuredClone(program.root);
  for (const parent of [root, ...placesIn(root).map(({ definition }) => definition)]) parent.drop = [];
  return { ...program, root };
}

export class Twin {
  /** The offsets of the transactions of the test. */
  readonly offsets: number[] = [];
  readonly delivered = new Set<string>();
  /** The releases that have started since its tenant was last open, in their order. */
  missed: Program[] = [];
  /** Whether it could not be opened by a release that its tenant has slept through. */
  hasRefusedRelease = false;
  /** The newest release that has opened it. */
  #newest = 0;
  readonly #upgraded = new Set<Archiving>();

  constructor(
    readonly dir: string,
    readonly setup: Setup,
    readonly note: (what: string) => void,
  ) {}

  /** A log without batches records no releases, so it gets a row that is not compared. */
  async create(first: Program): Promise<void> {
    await using store = (await this.#open(first)).value!;
    await store.transact((tx) => tx['anchor']!.insert({ id: 'twin' }));
  }

  /** For a reader, and for a release that may be refused: neither takes the tenant any further. */
  copy(): Twin {
    const copy = new Twin(folderIn(dirname(this.dir)), this.setup, this.note);
    cpSync(this.dir, copy.dir, { recursive: true, filter: (path) => !isLock(path) });
    copy.offsets.push(...this.offsets);
    copy.missed = [...this.missed];
    copy.#newest = this.#newest;
    for (const one of this.#upgraded) copy.#upgraded.add(one);
    for (const one of this.delivered) copy.delivered.add(one);
    return copy;
  }

  /** The upgrades up to a release that its tenant still needs. */
  upgradesDue({ number }: Program): Archiving[] {
    const all = new Set(this.missed.flatMap(({ upgrades }) => upgrades));
    const isDue = (one: Archiving) => one.since <= number && !this.#upgraded.has(one);
    return this.offsets.length === 0 ? [] : [...all].filter(isDue);
  }

  /** Lets the releases that have started meanwhile open it, and then opens it with `program`. */
  async wake(program: Program, takenBack: ReadonlySet<Program>): Promise<Outcome<Store>> {
    const newest = this.#newest;
    const held = this.#heldBack(program);
    const passed = this.missed.filter((one) => !held.includes(one));
    this.missed = held;
    if (held.length > 0) this.note('stop before a newer upgrade');
    if (passed.some(({ number }) => number > newest && number < program.number)) this.note('sleep through a release');
    for (const [i, release] of passed.entries()) {
      // Opening it twice in a row is the same as once.
      if (release === (passed[i + 1] ?? program)) continue;
      const isTakenBack = release.number > program.number || takenBack.has(release);
      const mayBeSpared = isTakenBack && release.number > newest && this.offsets.length > 0;
      const spared = mayBeSpared ? withoutDropsOf(program, release) : undefined;
      if (spared !== undefined) this.note('spare what a newer release drops');
      const { value: store } = await this.#open(spared ?? release);
      this.hasRefusedRelease ||= store === undefined && release.number > newest;
      if (store !== undefined) await finishDeliveries(store, release);
      await store?.close();
    }
    if (held.some(({ handled }) => handled.length > 0)) await this.#announceHandlers(program, held);
    return this.#open(program);
  }

  /** The second exception: an older release does not take a store past a newer upgrade. */
  #heldBack({ number }: Program): Program[] {
    const upgrades = this.missed.flatMap((one) => one.upgrades);
    const ahead = upgrades.filter((one) => one.since > number && !this.#upgraded.has(one));
    const first = Math.min(...ahead.map(({ since }) => since));
    return this.missed.filter((one) => one.number >= first);
  }

  /** The exception is only about upgrades: the effects of these releases still get the events that are emitted now. */
  async #announceHandlers(program: Program, held: readonly Program[]): Promise<void> {
    const handled = held.flatMap((one) => one.handled);
    for (const one of [program, { ...withoutDrops(program), handled }])
      await (await this.#open(one, { runsEffects: 'manual' })).value?.close();
  }

  async #open(program: Program, ofLog: object = {}): Promise<Outcome<Store>> {
    const options = {
      ...programOptions(program, (event) => void this.delivered.add(deliveryOf(event))),
      ...storeOptions(this.setup),
      log: { ...fileLog({ dir: this.dir, ...logOptions(this.setup), isCopy: false }), ...ofLog },
      onError() {},
    };
    const outcome = await attemptAsync(async () => (await openStore(options as never)) as unknown as Store);
    if (outcome.code !== undefined) return outcome;
    this.#newest = Math.max(this.#newest, program.number);
    for (const one of program.upgrades) this.#upgraded.add(one);
    return outcome;
  }
}
