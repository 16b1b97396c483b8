import * as t from 'io-ts';

import { table } from '../../../../src/entries/index.js';
import { OwnedFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { kinds, ON_A_LOG, SHARED, type Deployment, type KindName, type Site } from './kinds.js';
import { expectMatch, expectTrue, isObject } from './match.js';
import { Model } from './model.js';
import { attempt, until } from './outcome.js';
import type { Part, Shared, TablePlan } from './part.js';
import type { Store, Tables } from './store-types.js';
import { Tenants } from './tenants.js';
import { Timers } from './timers.js';
import { Transactions } from './transactions.js';

/** The time at which programs begin. Their other times are minutes from then. */
export const START = Date.UTC(2001, 0, 1);
export const MINUTE = 60_000;

/** All that one program works on: its stores, the model, the clock and its features. */
export class World implements Site {
  readonly parts: Part[] = [];
  readonly model = new Model(this.parts);
  readonly transactions: Transactions = new Transactions(this);
  readonly medium = new BlockMedium();
  readonly timers = new Timers();
  readonly tenants: Tenants = new Tenants(this);
  time = START;
  deployment!: Deployment;
  /** The tables that the store was last opened with, or was given since. */
  tables: Tables = {};
  /** Counts the changes of definitions after which the store may refuse older snapshots. */
  redefinitions = 0;
  /** Whether the definitions of the store have changed since it was opened. */
  isAltered = false;
  /** Conversions of rows that the store applies to data of older releases, in order. */
  readonly migrations: Parameters<Model['rewriteRows']>[0][] = [];
  /** Before this offset, the tables of projections may be refused with `ProjectionStale`. */
  derivedFrom = 0;
  /** Up to this offset, transactions ran with other tables, migrations or unique indexes than they would now. */
  redefinedAt = 0;
  /** Up to this offset, rows may violate a unique index that was added since. */
  constrainedAt = 0;
  /** The texts that erasures have removed for certain. */
  readonly erasedTexts = new Set<string>();
  #dir: string | undefined;
  readonly #folders: OwnedFolder[] = [];
  #isOpen = false;
  /** Options of the stores that are being opened. */
  readonly #passed: unknown[] = [];
  readonly #errors: unknown[] = [];

  constructor(
    readonly kind: KindName,
    /** The names of those that are on. */
    readonly features: ReadonlySet<string>,
  ) {}

  get stores(): readonly Store[] {
    return this.deployment.stores;
  }

  get writer(): Store {
    return this.stores[0]!;
  }

  get reader(): Store {
    return this.stores.at(-1)!;
  }

  get needsEnvironment(): boolean {
    return this.is(ON_A_LOG) && this.parts.some((part) => part.needsEnvironment);
  }

  is(some: readonly KindName[] | undefined): boolean {
    return some?.includes(this.kind) ?? true;
  }

  /** The oldest batch that a store must still have. */
  oldestCertain(store = this.writer): number {
    return Math.max(this.model.keptFrom, store.retainedFrom);
  }

  /** The oldest batch that reads must find. A shared log deletes in the background, unnoticed at first. */
  oldestRetained(store: Store): number {
    const { retainedFrom } = store;
    if (!this.is(SHARED) || retainedFrom >= this.model.keptFrom) return retainedFrom;
    return Math.min(this.model.keptFrom, this.oldestInMemory(store));
  }

  oldestInMemory(store = this.writer): number {
    return store.head - store.stats().log.batches + 1;
  }

  /** Makes a read of the past, which must be asynchronous exactly on a store with a log, or with a signal. */
  readPast<A>(read: () => A, hasSignal = false): A {
    const isAsync = hasSignal || this.is(ON_A_LOG);
    const outcome = isAsync ? attempt(read) : { value: read() };
    expectTrue('an asynchronous read throws', !('message' in outcome), outcome);
    const { value } = outcome;
    const isDeferred = value instanceof Promise || (isObject(value) && Symbol.asyncIterator in value);
    expectMatch('whether a read is asynchronous', isDeferred, isAsync);
    return value;
  }

  now(): number {
    return this.time;
  }

  dir(): string {
    if (this.kind === 'one of many') return this.tenants.dir;
    return (this.#dir ??= this.newDir());
  }

  /** An empty folder, which is removed at the end of the program. */
  newDir(): string {
    const folder = new OwnedFolder();
    this.#folders.push(folder);
    return folder.path;
  }

  defineTables(): Tables {
    const plans: Record<string, TablePlan> = {};
    const tables: Tables = {};
    for (const part of this.parts) part.tables?.(plans, tables);
    for (const [name, { fields, optional, options }] of Object.entries(plans)) {
      const required = t.strict(fields as t.Props);
      const codec = optional === undefined ? required : t.intersection([required, t.partial(optional as t.Props)]);
      const schema = this.parts.map((part) => part.schemaOf?.(plans[name]!)).find((one) => one !== undefined);
      tables[name] = table((schema ?? codec) as typeof codec, { primaryKey: 'id', ...options }) as never;
    }
    return tables;
  }

  options(): Record<string, unknown> {
    const tables = (this.tables = this.defineTables());
    const onError = (error: unknown): unknown => this.#errors.push(error);
    const options: Record<string, unknown> = { tables, onError, clock: () => this.time, stateHash: true };
    if (this.needsEnvironment) options['environment'] = 'production';
    for (const [name, value] of this.parts.flatMap((part) => Object.entries(part.options?.(tables) ?? {})))
      options[name] = Array.isArray(value) ? [options[name] ?? [], value].flat() : value;
    const commands = this.parts.flatMap((part) => Object.entries(part.timerCommands ?? {}));
    if (commands.length > 0)
      options['commands'] = { ...(options['commands'] as object), ...Object.fromEntries(commands) };
    this.#passed.push(options['keep'], options['history'], options['streamsAsState'], options['personalMeta']);
    return options;
  }

  logOptions(): object {
    return Object.assign({}, ...this.parts.map((part) => part.logOptions?.())) as object;
  }

  /** Copies a value that the caller shares with the store, and leaves the original to the features. */
  share<A>(value: A, what: Shared = 'result'): A {
    const copy = structuredClone(value);
    for (const part of this.parts) part.onShared?.(value, what);
    return copy;
  }

  async open(snapshot?: Uint8Array): Promise<void> {
    await this.#use(await kinds[this.kind](this, snapshot));
  }

  async #use(deployment: Deployment): Promise<void> {
    this.deployment = deployment;
    this.#isOpen = true;
    this.isAltered = false;
    this.share(this.#passed.splice(0), 'argument');
    await this.catchUp();
    await this.transactions.watch();
    for (const part of this.parts) await part.onOpened?.();
  }

  /**
   * Closes the stores and opens new ones. Kinds without a log start from a snapshot.
   *
   * @param redefine changes the definitions in between
   * @param meanwhile runs while they are closed
   */
  async reopen(redefine?: () => void, meanwhile?: () => Promise<void>): Promise<void> {
    const hasLog = this.is(ON_A_LOG);
    if (!hasLog) await this.settle();
    const snapshot = hasLog ? undefined : await this.deployment.snapshot();
    await this.#closeAndVerify();
    redefine?.();
    await meanwhile?.();
    await this.open(snapshot);
    if (redefine === undefined) return;
    this.redefinitions++;
    this.derivedFrom = this.writer.head;
  }

  /** Closes the stores, and continues with those of a process that was started earlier. */
  async handOver(takeOver: () => Promise<Deployment>): Promise<void> {
    await this.#closeAndVerify(true);
    await this.#use(await takeOver());
  }

  async #closeAndVerify(isHandover = false): Promise<void> {
    await this.#close(isHandover);
    await this.transactions.verify();
    this.transactions.adoptUpTo(Math.max(...this.stores.map((store) => store.head)));
    if (!this.is(ON_A_LOG)) this.model.keptFrom = this.model.head + 1;
    for (const part of this.parts) await part.onClosed?.();
  }

  /** Waits until all stores have the same batches. */
  async catchUp(): Promise<void> {
    const isLevel = ({ head, lineage }: Store): boolean => head === this.writer.head && lineage === this.writer.lineage;
    await until('all stores catch up', () => this.stores.every(isLevel));
  }

  /** Waits for what is under way, and brings the model up to date. */
  async settle(): Promise<void> {
    await this.transactions.ended();
    await this.catchUp();
    await this.transactions.verify();
    for (const part of this.parts) await part.settle?.();
    await this.catchUp();
    this.transactions.adoptUpTo(this.writer.head);
  }

  /** Compares the present state of all stores with the model. */
  async check(): Promise<void> {
    await this.settle();
    const isVerified = (store: Store): boolean => store.stats().rebuilds === undefined;
    await until('all stores verify their projections', () => this.stores.every(isVerified));
    for (const store of this.stores) {
      store.read((db) => this.checkView(db, store.head));
      expectMatch('the state hash of another store', store.stateHash(), this.writer.stateHash());
    }
    for (const part of this.parts) await part.check?.();
    const isExpected = (one: unknown): boolean =>
      ((one as { reason?: string }).reason === 'ProjectionNotRetained' && this.oldestCertain() > 1) ||
      this.parts.some((part) => part.expectsError?.(one));
    const error = this.#errors.splice(0).find((one) => !isExpected(one));
    if (error !== undefined) throw new Error('onError was called', { cause: error });
  }

  checkView(db: unknown, offset: number): void {
    for (const part of this.parts) part.checkView?.(db as never, offset);
  }

  /** Compares a table of a projection, which a past state may lack after an erasure or a change of definitions. */
  unlessStale(offset: number, compare: () => void): void {
    const outcome = attempt(compare);
    const mayBeStale = outcome.code === 'ProjectionStale' && offset < this.derivedFrom;
    expectTrue('a projection cannot be read', outcome.code === undefined || mayBeStale, outcome);
  }

  async dispose(): Promise<void> {
    try {
      await this.#close();
      await this.tenants.stop();
    } finally {
      this.timers.dispose();
      for (const folder of this.#folders) folder.remove();
    }
  }

  async #close(isHandover = false): Promise<void> {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    for (const part of this.parts) part.onClosing?.(isHandover);
    await this.deployment.close(isHandover);
  }
}
