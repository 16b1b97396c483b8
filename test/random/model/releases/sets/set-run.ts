// Runs the life of a set of stores, and compares each tenant with its twin.
import { join } from 'node:path';

import { MemoirError } from '../../../../../src/entries/index.js';
import { OwnedFolder } from '../../../../support/folders/temporary-folders.js';
import { expectMatch, expectTrue } from '../../harness/match.js';
import { attemptAsync, inTime, type Outcome } from '../../harness/outcome.js';
import type { Store } from '../../harness/store-types.js';
import type { Planned } from '../deployments.js';
import { Dice } from '../dice.js';
import type { Life } from '../life.js';
import type { RunLife } from '../run.js';
import { contentsOf, drawBody, expectSameContents, expectSameVerdict } from './contents.js';
import {
  finishDeliveries,
  firstProgram,
  linesOf,
  nextProgram,
  partOf,
  withRequiredField,
  type Program,
} from './programs.js';
import type { SetMove } from './set-life.js';
import { TenantSet, type Process } from './tenant-set.js';
import { Twin } from './twin.js';

const TENANTS_MAX = 5;

interface Tenant {
  readonly name: string;
  twin: Twin;
  /** The offsets of the transactions of the test. */
  readonly offsets: number[];
  /** How its twin has opened, if the running release has used the tenant. */
  opened?: Outcome<Store> | undefined;
  /** The release that has opened it last, if that was not the newest one. */
  leftBy?: number | undefined;
}

class SetRun {
  readonly trace: string[] = [];
  readonly #folder = new OwnedFolder();
  readonly #set: TenantSet;
  #tenants: Tenant[] = [];
  /** The releases, oldest first. */
  readonly #programs = [firstProgram()];
  /** Each start of a release. The last one is running. */
  readonly #starts: Program[] = [];
  /** The releases that the team has gone back from, and then on to a new one. */
  readonly #abandoned = new Set<Program>();
  readonly #refused = new Set<Program>();
  readonly #accepted = new Set<Program>();
  readonly #planned: Planned[] = [];
  #process: Process | undefined;

  readonly #moves: Record<SetMove, (dice: Dice, tenant?: Tenant) => Promise<void> | undefined> = {
    deploy: (dice) => this.#deploy(dice),
    'deploy a bad release': (dice) => this.#deployBadRelease(dice),
    'go back': (dice) => this.#goBack(dice),
    'go forward': (dice) => this.#goForward(dice),
    'add a tenant': (dice) => this.#add(dice),
    'use a tenant': (dice, tenant) => tenant && this.#use(tenant, dice, dice.chance('writes', 75)),
    'use all tenants': async (dice) => {
      for (const tenant of this.#tenants) await this.#use(tenant, dice.for(tenant.name));
    },
    'save a snapshot': (dice, tenant) => tenant && this.#saveSnapshot(tenant, dice),
    'run a reader': (dice, tenant) => tenant && this.#read(tenant, dice),
    'run a script': (dice, tenant) => tenant && this.#runScript(tenant, dice),
  };

  constructor(
    readonly life: Life,
    readonly effects: string[],
  ) {
    this.#set = new TenantSet(join(this.#folder.path, 'set'), life.setup);
  }

  get #newest(): Program {
    return this.#programs.at(-1)!;
  }

  get #running(): Program {
    return this.#starts.at(-1)!;
  }

  /** The releases whose `drop` spares what a later one defines. */
  get #takenBack(): ReadonlySet<Program> {
    return new Set([...this.#abandoned, ...this.#refused]);
  }

  async toEnd(): Promise<void> {
    try {
      await this.#start(this.#newest, new Dice(0, ''));
      for (const [number, name] of this.life.steps) {
        if (this.#process === undefined) return this.#note('a release does not start');
        // A release that no tenant has accepted reaches none, while a twin can only try it.
        if (this.#refused.has(this.#running) && !this.#accepted.has(this.#running))
          return this.#note('a release fails');
        const dice = new Dice(number, `${this.life.seed}/${number}`);
        const tenant = dice.pick(this.#tenants, (one) => one.name);
        if (name in this.#moves) await inTime(name, Promise.resolve(this.#moves[name as SetMove](dice, tenant)));
        else this.#planned.push({ name, dice });
      }
    } finally {
      await inTime('closing', this.#stop()).finally(() => this.#folder.remove());
    }
  }

  readonly #note = (what: string): void => {
    this.trace.push(`  ${what}`);
    this.effects.push(what);
  };

  #noteRefusal(reason = ''): void {
    if (this.#running === this.#newest && !['ReleaseTooOld', 'UpgradeMissed'].includes(reason))
      this.#refused.add(this.#running);
  }

  #watchFiles(): () => string[] {
    return this.#set.watchFiles(this.#tenants.filter(({ opened }) => opened?.value).map(({ name }) => name));
  }

  async #stop(): Promise<void> {
    await this.#process?.close();
    for (const tenant of this.#tenants) {
      await tenant.opened?.value?.close();
      tenant.opened = undefined;
    }
  }

  async #start(program: Program, dice: Dice): Promise<void> {
    await this.#stop();
    this.trace.push(`start release ${program.number}`);
    this.#starts.push(program);
    this.#abandoned.delete(program);
    const changedFiles = this.#starts.length > 1 ? this.#watchFiles() : () => [];
    const started = await attemptAsync(() => this.#set.start(program));
    this.#process = started.value;
    if (started.code !== undefined) return this.#checkRefusedStart(started, changedFiles());
    for (const tenant of this.#tenants) {
      tenant.twin.missed.push(program);
      // The catalog wakes the stores that an older release has used.
      if (program.number > (tenant.leftBy ?? Infinity)) await this.#use(tenant, dice.for(tenant.name), false);
    }
  }

  /** Only a new release is refused, and only for a tenant whose twin refuses it, too. */
  async #checkRefusedStart(refusal: Outcome & { message: string }, changedFiles: readonly string[]): Promise<void> {
    const program = this.#running;
    expectMatch('the starts of a refused release', this.#starts.filter((one) => one === program).length, 1);
    expectMatch('the files after a refused start', changedFiles, []);
    expectMatch('a refused start', refusal.code, 'SchemaIncompatible');
    // The tenant may be retired.
    const twin = this.#tenants.find(({ name }) => refusal.message.includes(`"${name}"`))?.twin.copy();
    if (twin === undefined) return;
    const opened = await twin.wake(program, this.#takenBack);
    await opened.value?.close();
    if (!twin.hasRefusedRelease) expectSameVerdict('a start', refusal, opened);
  }

  async #deploy(dice: Dice): Promise<void> {
    const before = linesOf(this.#newest);
    const { program, made } = nextProgram(this.#newest, this.#planned.splice(0));
    // An upgrade is never the only change: removing it would look like going back, which has rules of its own.
    const textOf = (one: Program) => linesOf(made.includes('add an upgrade') ? { ...one, upgrades: [] } : one).join();
    const known = this.#programs.find((one) => textOf(one) === textOf(program));
    if (known !== undefined) return this.#start(known, dice);
    for (const one of this.#programs) if (one.number > this.#running.number) this.#abandoned.add(one);
    this.#programs.push(program);
    this.effects.push(...made);
    const lines = linesOf(program).filter((line) => !before.includes(line));
    this.trace.push(`release ${program.number}: ${made.join(', ')}`, ...lines.map((line) => `  ${line}`));
    return this.#start(program, dice);
  }

  async #deployBadRelease(dice: Dice): Promise<void> {
    if (!this.#tenants.some(({ opened, offsets }) => opened?.value && offsets.length > 0)) return;
    await this.#stop();
    const changedFiles = this.#watchFiles();
    const started = await attemptAsync(() => this.#set.start(withRequiredField(this.#running)));
    await started.value?.close();
    expectMatch('the start of a bad release', [started.code, changedFiles()], ['SchemaIncompatible', []]);
    this.#note('a bad release is refused');
    await this.#start(this.#running, dice);
  }

  #pickOlder(dice: Dice): Program | undefined {
    const older = this.#programs.slice(0, -1);
    return dice.chance('by one', 50) ? older.at(-1) : dice.pick(older, ({ number }) => number);
  }

  async #goBack(dice: Dice): Promise<void> {
    const older = this.#pickOlder(dice);
    if (older === undefined) return;
    this.effects.push('go back');
    await this.#start(older, dice);
  }

  async #goForward(dice: Dice): Promise<void> {
    if (this.#running !== this.#newest) this.effects.push('go forward');
    await this.#start(this.#newest, dice);
  }

  async #add(dice: Dice): Promise<void> {
    if (this.#tenants.length === TENANTS_MAX) return;
    const name = `tenant${dice.step}`;
    const twin = new Twin(join(this.#folder.path, name), this.life.setup, this.#note);
    await twin.create(this.#programs[0]!);
    twin.missed = this.#starts.slice(1);
    this.#tenants.push({ name, twin, offsets: [] });
    if (this.#running.number > 1) this.effects.push('add a tenant between releases');
    if (this.#running !== this.#newest) this.effects.push('add a tenant after going back');
    await this.#use(this.#tenants.at(-1)!, dice);
  }

  /** Returns false if the tenant needs an upgrade that a program lacks, and checks that it is refused then. */
  async #hasUpgradesFor({ name, twin }: Tenant, process: Process, program: Program): Promise<boolean> {
    const gone = twin.upgradesDue(program).filter((one) => !program.upgrades.includes(one));
    if (gone.length === 0) return true;
    const changedFiles = this.#watchFiles();
    const error: unknown = await process.use(name, () => 'accepted').catch((thrown: unknown) => thrown);
    const isRefused = error instanceof MemoirError && error.code === 'SchemaIncompatible';
    expectTrue('a tenant opens without an upgrade that it needs', isRefused, error);
    const own = changedFiles().filter((path) => path.includes(join('stores', name)));
    expectMatch('the files of a refused tenant', own, []);
    if (error.reason === 'UpgradeMissed') this.#note('an upgrade is gone');
    this.#noteRefusal(error.reason);
    return false;
  }

  /** Opens a tenant and its twin in the running release. Returns the twin, unless both are refused. */
  async #open(tenant: Tenant, process = this.#process!): Promise<Store | undefined> {
    const { name, twin } = tenant;
    if (tenant.opened !== undefined) return tenant.opened.value;
    this.trace.push(`open ${name}`);
    if (!(await this.#hasUpgradesFor(tenant, process, this.#running))) return undefined;
    const due = new Set(twin.upgradesDue(this.#running).map(({ since }) => since));
    const woken = twin.copy();
    tenant.opened = await woken.wake(this.#running, this.#takenBack);
    if (woken.hasRefusedRelease) return this.#retire(tenant);
    const outcome = await attemptAsync(() => process.use(name, () => {}, { create: true }));
    expectSameVerdict('opening', outcome, tenant.opened);
    if (outcome.code !== undefined) {
      this.#noteRefusal(outcome.reason);
      this.#note('a tenant is refused');
      return undefined;
    }
    tenant.twin = woken;
    if (tenant.offsets.length > 0) this.#accepted.add(this.#running);
    if (due.size > 0) this.#note(due.size > 1 ? 'run the upgrades of several releases' : 'run an upgrade');
    tenant.leftBy = this.#running === this.#newest ? undefined : this.#running.number;
    return tenant.opened.value;
  }

  /** Catching up judges a release by the newest schema of a log, and cannot know that older rows would refuse it. */
  async #retire(tenant: Tenant): Promise<undefined> {
    await tenant.opened?.value?.close();
    this.#tenants = this.#tenants.filter((one) => one !== tenant);
    tenant.opened = { code: 'Retired', message: '' };
    this.#note('a twin refuses a release that its tenant has missed');
  }

  async #use(tenant: Tenant, dice: Dice, writes = true): Promise<void> {
    // A late upgrade is a write of the running release, and limits going back like any other. The twin needs one too.
    const upgrades = tenant.twin.upgradesDue(this.#running).length > 0;
    const { size } = tenant.twin.delivered;
    const ofTwin = await this.#open(tenant);
    if (ofTwin === undefined) return;
    const { name, twin } = tenant;
    await this.#process!.use(name, async (store) => {
      await this.#compareDeliveries(tenant, store, ofTwin);
      if (twin.delivered.size > size) this.effects.push('deliver an event of an older release');
      if (writes || upgrades) await this.#write(tenant, store, ofTwin, dice);
      const expected = await contentsOf(ofTwin, this.#running, twin.offsets);
      expectSameContents('a tenant', await contentsOf(store, this.#running, tenant.offsets), expected);
    });
  }

  async #write(tenant: Tenant, store: Store, ofTwin: Store, dice: Dice): Promise<void> {
    const { name, twin, offsets } = tenant;
    const program = this.#running;
    const { size } = twin.delivered;
    this.trace.push(`write to ${name}`);
    const meta = { actor: `actor${dice.step}` };
    const actual = await attemptAsync(() => store.transact(drawBody(program, dice, this.trace), { meta }));
    const expected = await attemptAsync(() => ofTwin.transact(drawBody(program, dice), { meta }));
    expectSameVerdict('a write', actual, expected);
    if (actual.code !== undefined) return;
    offsets.push(actual.value.offset);
    twin.offsets.push(expected.value!.offset);
    this.effects.push(program === this.#newest ? 'write' : 'write in an older release');
    await this.#compareDeliveries(tenant, store, ofTwin);
    if (twin.delivered.size > size) this.effects.push('deliver an event');
  }

  async #compareDeliveries({ name, twin }: Tenant, ...stores: Store[]): Promise<void> {
    for (const store of stores) await finishDeliveries(store, this.#running);
    expectMatch('the deliveries', this.#set.deliveredIn(name).toSorted(), [...twin.delivered].toSorted());
  }

  async #saveSnapshot(tenant: Tenant, dice: Dice): Promise<void> {
    await this.#use(tenant, dice);
    const ofTwin = tenant.opened?.value;
    if (ofTwin === undefined) return;
    const actual = await attemptAsync(() => this.#process!.use(tenant.name, (store) => store.saveSnapshot()));
    expectSameVerdict('a snapshot', actual, await attemptAsync(() => ofTwin.saveSnapshot()));
    if (actual.code === undefined) this.#note('save a snapshot');
  }

  /** A reader shows what a writer of its release would show, which a copy of the twin tells. */
  async #read(tenant: Tenant, dice: Dice): Promise<void> {
    const kind = dice.oneOf('kind', ['the running release', 'an older release', 'some tables']);
    // Definitions that the list does not have count as the newest ones.
    const releases = { 'the running release': this.#running, 'some tables': this.#newest };
    const whole = kind === 'an older release' ? this.#pickOlder(dice) : releases[kind];
    if (whole === undefined) return;
    // Such definitions do not get the drops of releases that the team has gone back from.
    if (kind === 'some tables' && whole !== this.#running) return;
    const program = kind === 'some tables' ? partOf(whole, dice) : whole;
    this.trace.push(`read ${tenant.name} with ${kind}: ${whole.number}`);
    const changedFiles = this.#watchFiles();
    const actual = await attemptAsync(async () => {
      await using reader = await this.#set.start(program, { readOnly: true });
      return await reader.use(tenant.name, (store) => contentsOf(store, program, tenant.offsets));
    });
    expectMatch('the files after a reader', changedFiles(), []);
    if (tenant.twin.upgradesDue(whole).length > 0)
      return expectMatch('a reader of a tenant that needs an upgrade', actual.code, 'SchemaIncompatible');
    const copy = tenant.twin.copy();
    const opened = await copy.wake(whole, this.#takenBack);
    await using writer = opened.value;
    // What does not fit may be in the other tables.
    if (copy.hasRefusedRelease || (writer === undefined && program !== whole)) return;
    expectSameVerdict('a reader', actual, opened);
    if (writer === undefined) return;
    expectSameContents('a reader', actual.value!, await contentsOf(writer, program, copy.offsets));
    this.effects.push(`read with ${kind}`);
  }

  /** A script opens a tenant while the program is stopped. The twin never sees one that has only some tables. */
  async #runScript(tenant: Tenant, dice: Dice): Promise<void> {
    const running = this.#running;
    // Such a script counts as the newest release, and cannot run upgrades.
    const mayBePartial = running === this.#newest && tenant.twin.upgradesDue(running).length === 0;
    const isPartial = mayBePartial && dice.chance('is partial', 60);
    await this.#stop();
    this.trace.push(`run a script${isPartial ? ' with some tables' : ''} on ${tenant.name}`);
    const script = await this.#set.start(isPartial ? partOf(running, dice) : running, { wake: false });
    try {
      const hasOpened = isPartial
        ? await attemptAsync(() => script.use(tenant.name, () => true)).then(({ value }) => value)
        : await this.#open(tenant, script);
      if (hasOpened) this.effects.push(isPartial ? 'run a script with some tables' : 'run a script');
    } finally {
      await script.close();
    }
    await this.#start(running, dice);
    await this.#use(tenant, dice);
  }
}

export const runSetLife: RunLife = async (life, effects = []) => {
  const run = new SetRun(life, effects);
  try {
    await run.toEnd();
    return undefined;
  } catch (error) {
    return { life, error, trace: run.trace };
  }
};
