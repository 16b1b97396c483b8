import { openStore, type StandbyState } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { deploymentOf, folderLog } from '../harness/kinds.js';
import { until } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { World } from '../harness/world.js';

/** A process that follows the writer. It takes the lock only when a step lets it. */
class Standby {
  state: StandbyState | undefined;
  hasEnded = false;
  readonly #world: World;
  readonly #tables: World['tables'];
  readonly #abort = new AbortController();
  readonly #store: Promise<unknown>;
  #isHeld = true;
  /** What `onError` has got. It counts only after a takeover, since the definitions may be outdated before. */
  readonly #errors: unknown[] = [];
  readonly #report: (error: unknown) => void;

  constructor(world: World) {
    const { tables } = world;
    const options = world.options();
    this.#world = world;
    this.#tables = world.tables;
    world.tables = tables;
    this.#report = options['onError'] as (error: unknown) => void;
    const plan = folderLog(world);
    this.#store = openStore({
      ...options,
      log: { ...plan, isLocked: async () => this.#isHeld || plan.isLocked!() },
      sync: world.kind === 'sync',
      onError: (error: unknown) => (this.#isHeld ? this.#errors.push(error) : this.#report(error)),
      standby: { onChange: (state: StandbyState) => (this.state = state), signal: this.#abort.signal },
    } as never);
    void this.#store.catch(() => (this.hasEnded = true));
  }

  async takeOver() {
    this.#isHeld = false;
    this.#world.tables = this.#tables;
    for (const error of this.#errors) this.#report(error);
    return deploymentOf(await this.#store);
  }

  async abort(): Promise<void> {
    this.#abort.abort();
    await this.#store.catch(() => undefined);
  }
}

/** A standby follows each store from its opening on. After a takeover, all checks are those after any other opening. */
export const standby = feature({
  name: 'standby',
  kinds: ['file', 'sync'],
  start(world, tookEffect) {
    let waiting: Standby | undefined;
    let aborted: Promise<void> | undefined;
    return {
      onOpened: () => void (waiting = new Standby(world)),
      onClosing() {
        aborted = waiting?.abort();
        waiting = undefined;
      },
      onClosed: () => aborted,
      steps: {
        'hand over to a standby': step({
          weight: 12,
          overlaps: true,
          draw: (random) => ({ waits: random.bool(0.8) }),
          async run({ waits }) {
            if (world.isAltered) await waiting!.abort();
            const next = world.isAltered ? new Standby(world) : waiting!;
            waiting = undefined;
            try {
              if (waits) await until('the standby gets warm', () => next.state?.isWarm === true || next.hasEnded);
              await world.handOver(() => next.takeOver());
            } finally {
              await next.abort();
            }
            if (next.state?.isWarm === true) tookEffect();
          },
        }),
      },
    };
  },
});
