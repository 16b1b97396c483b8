// Two subscribers that outlive the releases, and move between their processes: one keeps a copy, one sends events.
import type { MemoirError } from '../../../../src/entries/index.js';
import { expectMatch, expectTrue } from '../harness/match.js';
import { attempt } from '../harness/outcome.js';
import type { Row } from '../harness/store-types.js';
import { Subscriber } from '../harness/subscriber.js';
import { Dice } from './dice.js';
import { STREAMS, tablesOf, typeOf, type Emitted } from './model.js';
import { mirroredIn } from './options.js';
import type { Process, World } from './world.js';

/** With `where`, a subscription selects all tables, and no events. */
const where = ({ after }: { after: Row }): boolean => after['id'] !== 'k3';

function subscriberOf(name: string, dice: Dice): Subscriber {
  const keeper = dice.oneOf('keeper', ['log', 'log', 'subscriber', 'both']);
  return new Subscriber({
    seed: dice.below('seed', 1000),
    name: keeper === 'subscriber' ? undefined : name,
    keepsPosition: keeper !== 'log',
    maxUnacked: dice.oneOf('maxUnacked', [1, 3, 1000]),
  });
}

/** The warning with which a subscriber has begun to wait in a process. It comes only once. */
const waitOf = ({ warnings }: Process, label: string): MemoirError | undefined =>
  warnings.find(
    ({ reason, holder, message }) => reason === 'SubscriptionStuck' && holder === label && message.includes('waits'),
  );

export class Subscribers {
  readonly #world: World;
  readonly #copy: Subscriber;
  readonly #broker: Subscriber;
  readonly #namesTables: boolean;
  /** Where the copy has last subscribed. */
  #process: Process | undefined;
  /** Where it has last caught up, and `#upheavalsIn` at that time. */
  #level: { readonly process: Process; readonly upheavals: string } | undefined;
  /** The releases that it has subscribed in since. */
  readonly #releases = new Set<number>();
  /** The events up to this offset are checked. */
  #sent = 0;

  constructor(world: World, seed: number) {
    const dice = new Dice(0, `${seed}`);
    this.#world = world;
    this.#copy = subscriberOf('copy', dice.for('copy'));
    this.#broker = subscriberOf('broker', dice.for('broker'));
    this.#namesTables = dice.chance('names its tables', 40);
    world.closingHooks.push((process) => {
      if (process !== this.#process) return;
      const error = this.#copy.takeError();
      if (error !== undefined) world.isRefused('a subscription', process, error);
      this.#copy.unsubscribe();
    });
  }

  async check(dice: Dice): Promise<void> {
    const pick = (label: string): Process | undefined => {
      const able = this.#world.running.filter((one) => !this.#world.mayStop(one) && waitOf(one, label) === undefined);
      return dice.for(label).pick(able, ({ release }) => release.number);
    };
    const [forCopy, forBroker] = [pick('copy'), pick('broker')];
    if (this.#copy.store === undefined ? dice.chance('starts', 70) : dice.chance('moves', 25)) this.#moveCopy(forCopy);
    this.#copy.allow(dice.oneOf('messages', [0, 1, 3, Infinity, Infinity, Infinity]));
    if (this.#copy.store !== undefined) await this.#checkCopy(this.#process!);
    const percent = forBroker?.release === this.#world.newest ? 10 : 60;
    if (forBroker !== undefined && dice.chance('sends events', percent)) await this.#sendEvents(forBroker);
  }

  #moveCopy(process: Process | undefined): void {
    this.#copy.unsubscribe();
    this.#process = process;
    if (process === undefined) return;
    this.#world.trace.push(`the copy subscribes in release ${process.release.number}`);
    this.#releases.add(process.release.number);
    const selection = this.#namesTables ? { tables: this.#tablesOf(process) } : { where };
    this.#copy.subscribe(process.store, { initial: true, label: 'copy', ...selection });
  }

  #tablesOf({ bound, release }: Process): string[] {
    const hasProjection =
      !this.#namesTables && this.#world.setup.mirror !== 'none' && mirroredIn(release) !== undefined;
    return [...tablesOf(bound).map(({ definition }) => definition.name), ...(hasProjection ? ['mirror'] : [])];
  }

  async #checkCopy(process: Process): Promise<void> {
    const [world, copy] = [this.#world, this.#copy];
    await copy.settle(() => waitOf(process, 'copy') !== undefined);
    copy.expectErased(process.store, () => world.erasedTexts);
    const [error, wait] = [copy.takeError(), waitOf(process, 'copy')];
    if (error !== undefined) world.isRefused('a subscription', process, error);
    if (wait !== undefined) expectTrue('a copy waits', process.hasOverlapped && wait.message.includes('load'), wait);
    if (error !== undefined || wait !== undefined) copy.unsubscribe();
    else if (copy.isCaughtUp) this.#compareCopy(process);
  }

  #compareCopy(process: Process): void {
    const [world, copy, level] = [this.#world, this.#copy, this.#level];
    const tables = this.#tablesOf(process);
    for (const table of tables) {
      const { value: rows, code } = attempt(() => Array.from<Row>(process.store.now()[table]!.scan()));
      if (rows === undefined) expectMatch('reading a table for a copy', code, 'ProjectionStale');
      else copy.expectRows(table, this.#namesTables ? rows : rows.filter((after) => where({ after })));
    }
    const others = copy.tables.filter((table) => !tables.includes(table));
    if (!this.#namesTables) expectMatch('the tables that only the copy has', others, []);
    const resets = copy.resets.splice(0);
    const upheavals = this.#upheavalsIn(process);
    // A release that has opened beside it causes a load only when it subscribes again.
    if (level?.upheavals === upheavals && this.#releases.size === 1 && !level.process.hasOverlapped) {
      // The rows of an older release can get the default of a newer one at each start.
      const mayGetDefaults = level.process !== process && process.release !== world.newest;
      if (!copy.hasAckedLate && !mayGetDefaults) expectMatch('the tables that are loaded without a cause', resets, []);
      if (level.process !== process) world.effects.push('a copy continues in another process');
    } else if (level !== undefined && resets.length > 0) world.effects.push('a copy is loaded again');
    this.#level = { process, upheavals };
    this.#releases.clear();
    this.#releases.add(process.release.number);
  }

  /** Changes with each new release, erasure and rebuild. */
  #upheavalsIn({ store }: Process): string {
    const { releases, model } = this.#world;
    const last = model.batches.findLastIndex(
      ({ meta, writes, events }) => 'erases' in meta || writes.length + events.length === 0,
    );
    // The model has yet to adopt the batch of a rebuild that has just ended.
    return `${releases.length} ${store.head > model.head ? store.head - 1 : last}`;
  }

  /** Subscribes until it has got all events, or waits for a newer release. */
  async #sendEvents(process: Process): Promise<void> {
    const [world, broker] = [this.#world, this.#broker];
    world.trace.push(`release ${process.release.number} sends the events after ${this.#sent}`);
    broker.subscribe(process.store, { from: 1, label: 'broker', erasures: 'handled', events: this.#typesOf(process) });
    await broker.settle(() => waitOf(process, 'broker') !== undefined).finally(() => broker.unsubscribe());
    broker.expectErased(process.store, () => world.erasedTexts);
    expectMatch('the error of a subscriber to events', broker.takeError(), undefined);

    const { batches, head } = world.model;
    const isNewer = (event: Emitted): boolean => this.#isNewer(event, process);
    const obstacle = batches.findIndex(({ events }, i) => i >= this.#sent && events.some(isNewer));
    const wait = waitOf(process, 'broker');
    if (wait === undefined) expectMatch('the offset before an event that a subscriber has skipped', obstacle, -1);
    else {
      const isUnknown = batches[wait.offset! - 1]!.events.some((event) => typeOf(process.bound, event) === undefined);
      expectTrue('a subscriber waits', isUnknown && process.release !== world.newest, wait);
      expectTrue('a subscriber waits too late', obstacle === -1 || wait.offset! <= obstacle + 1, wait);
      world.effects.push('a subscriber waits for a release');
    }
    const end = wait === undefined ? head : wait.offset! - 1;
    const expected = batches
      .slice(this.#sent, end)
      .flatMap((_, i) => STREAMS.flatMap((stream) => world.model.events(process.bound, stream, this.#sent + i + 1)));
    const found = broker.events.filter(({ offset }) => offset > this.#sent);
    expectMatch(
      'the events of a subscriber',
      found.map(({ type, data, position }) => ({ type, data, position })),
      expected,
    );
    this.#sent = Math.max(this.#sent, end);
  }

  #typesOf({ release }: Process): string[] {
    return release.root.fields.filter(({ kind }) => kind === 'event').map(({ name }) => name);
  }

  /** True if a later release has introduced the type of an event, and none has dropped it. */
  #isNewer(event: Emitted, { bound, release }: Process): boolean {
    const identity = [...this.#world.history.root.named.values()].find(({ ids }) => ids.includes(event.type));
    return typeOf(bound, event) === undefined && (identity?.since ?? 0) > release.number;
  }
}
