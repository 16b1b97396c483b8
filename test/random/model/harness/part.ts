import type { Codec, ErasureReceipt, Schema } from '../../../../src/entries/index.js';
import type { TestRandom } from '../../../support/random/test-random.js';
import type { KindName } from './kinds.js';
import type { Rules } from './model.js';
import type { Batch, Db, Row, Tables, Tx } from './store-types.js';

/** A table before it is defined. Its primary key is `id`. */
export interface TablePlan {
  fields: Record<string, Codec>;
  optional?: Record<string, Codec>;
  options: Record<string, unknown>;
}

/** A feature in one program. */
export interface Part extends Rules {
  /** Adds tables, or options of tables. `defined` has the tables later, for references. */
  tables?(plans: Record<string, TablePlan>, defined: Tables): void;
  /** Defines the rows of a table otherwise than with io-ts. */
  schemaOf?(plan: TablePlan): Schema | undefined;
  /** Options of the store. Lists of several features are joined. */
  options?(tables: Tables): object;
  /** It reaches other systems, so a store on a log needs the option `environment`. */
  readonly needsEnvironment?: boolean;
  /** Options of its log. */
  logOptions?(): object;
  /** The commands that its servers run. */
  readonly commands?: object;
  /** The commands that its timers run. They are added to the option `commands`. */
  readonly timerCommands?: object;

  /** What a program can do. Names are unique among all features. */
  readonly steps?: Readonly<Record<string, Step>>;
  /** What the body of any transaction can do. */
  readonly statements?: Readonly<Record<string, Statement>>;

  /** Waits for work in the background, after each step. */
  settle?(): Promise<void>;
  /** Compares the store with the model, after each step. */
  check?(): Promise<void> | void;
  /** Compares a view of the present or the past with the model. */
  checkView?(db: Db, offset: number): void;
  /** Makes comparisons that take longer, at the end of the program. */
  finish?(): Promise<void> | void;

  /** The caller has got a value from the store, or has passed it, and needs it no more. */
  onShared?(value: unknown, what: Shared): void;
  onOpened?(): Promise<void> | void;
  onClosing?(isHandover: boolean): void;
  onClosed?(): Promise<void> | void;
  /** The store has woken up without a caller, and has closed again. */
  onSlept?(): void;
  /** Returns true after adding a batch to the model that the store has appended by itself. */
  adopt?(batch: Batch): boolean;
  onRestored?(): Promise<void> | void;
  /** Replaces in the model what the feature declares as personal. */
  eraseDeclared?(erasure: Erasure): void;
  /** Data that the feature has put into the log, and that the entries of the model lack. */
  stored?(): unknown;
  onErased?(receipt: ErasureReceipt): void;
  /** Returns true for an error that `onError` is expected to get. */
  expectsError?(error: unknown): boolean;
}

/** A `result` can contain stored rows and events; a `copy` does not. */
export type Shared = 'argument' | 'result' | 'copy';

export interface Erasure {
  readonly table: string;
  readonly key: string;
  readonly fields?: Row | undefined;
}

interface Action<A> {
  /** How often it is drawn, in relation to the others. Default: 1. */
  readonly weight?: number;
  readonly kinds?: readonly KindName[];
  /** Draws the arguments, as JSON. It may look at the model, but must not change anything. */
  draw?(random: TestRandom): A;
}

/** Must work in any state, since shrinking removes the steps before it. */
export interface Step<A = unknown> extends Action<A> {
  /** It can begin while transactions are pending. */
  readonly overlaps?: boolean;
  /** The next step begins without waiting for its transactions. */
  readonly leavesPending?: boolean;
  run(args: A): Promise<void> | void;
}

/** Runs in the store and in the model, and must give the same result in both. */
export interface Statement<A = unknown> extends Action<A> {
  /** It gives other results in `transactAsync`. */
  readonly isSyncOnly?: boolean;
  /** It can need events that a shared log must load, which a dry run or a fork cannot wait for. */
  readonly mayLoad?: boolean;
  run(tx: Tx, args: A): unknown;
}

/** These two infer the type of the arguments. */
export const step = <A>(definition: Step<A>): Step => definition;
export const statement = <A>(definition: Statement<A>): Statement => definition;

/** A step or statement of a program. */
export type Call = readonly [name: string, args?: unknown];

/** Draws one of the actions by weight, with its arguments. */
export function drawCall(random: TestRandom, actions: readonly (readonly [string, Action<unknown>])[]): Call {
  let rest = random.next() * actions.reduce((sum, [, { weight = 1 }]) => sum + weight, 0);
  const [name, action] = actions.find(([, { weight = 1 }]) => (rest -= weight) < 0) ?? actions[0]!;
  return action.draw === undefined ? [name] : [name, action.draw(random)];
}
