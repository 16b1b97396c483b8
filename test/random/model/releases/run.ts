// Runs a life with and without snapshots.
import { expectMatch, matches } from '../harness/match.js';
import { inTime } from '../harness/outcome.js';
import { changes } from './changes.js';
import { checkPast, checkPresent } from './checks.js';
import { decide } from './decisions.js';
import { describe } from './definitions.js';
import {
  deploy,
  goBack,
  goForward,
  patchAfterRollback,
  redefineEmptyTable,
  saveSnapshot,
  stopOne,
  type Planned,
} from './deployments.js';
import { Dice } from './dice.js';
import { erase } from './erasures.js';
import { lacksDefault } from './history.js';
import type { Life, Move } from './life.js';
import { Subscribers } from './subscribers.js';
import { canOpenTab, Tab } from './tab.js';
import { Timelines } from './timelines.js';
import { World } from './world.js';
import { emit, writeRow } from './writes.js';

export interface Failure {
  readonly life: Life;
  readonly error: unknown;
  readonly trace: readonly string[];
}

/** @param effects gets the kinds of change and move that have made a difference */
export type RunLife = (life: Life, effects?: string[]) => Promise<Failure | undefined>;

class Run {
  readonly world: World;
  /** What the store has refused and answered at each step. */
  readonly results: { refusals: string[]; head: number; answers: unknown[] }[] = [];
  readonly #planned: Planned[] = [];
  readonly #subscribers: Subscribers;
  readonly #timelines: Timelines;
  #tab: Tab | undefined;

  readonly #moves: Record<Move | 'deploy', (world: World, dice: Dice) => Promise<void>> = {
    deploy: (world, dice) => deploy(world, dice, this.#planned.splice(0)),
    'write a row': writeRow,
    'emit an event': emit,
    decide,
    'save a snapshot': saveSnapshot,
    'go back': goBack,
    'go forward': goForward,
    'stop one of two': stopOne,
    'redefine an empty table': redefineEmptyTable,
    'patch after a rollback': patchAfterRollback,
    erase,
    'open a tab': (_, dice) => this.#openTab(dice),
  };

  constructor(
    readonly life: Life,
    savesSnapshots: boolean,
  ) {
    this.world = new World(life.setup, savesSnapshots);
    this.#subscribers = new Subscribers(this.world, life.seed);
    this.#timelines = new Timelines(this.world);
  }

  async toEnd(): Promise<void> {
    const { world, life } = this;
    try {
      world.trace.push('release 1', ...world.newest.root.fields.map((one) => `  ${describe(one)}`));
      await world.open(world.newest);
      for (const [number, name] of life.steps) {
        const dice = new Dice(number, `${life.seed}/${number}`);
        if (name in changes) this.#planned.push({ name, dice });
        else await inTime(name, this.#moves[name as Move](world, dice)).then(() => this.#check(name, dice));
      }
    } finally {
      const { length } = world.trace;
      await this.#closeTab();
      await inTime('closing', world.closeAll()).finally(() => world.site.remove());
      world.trace.length = length;
    }
  }

  async #check(move: string, dice: Dice): Promise<void> {
    const { world } = this;
    world.now += 1000;
    await inTime('following the log', world.settle());
    for (const { release } of world.running.filter(({ bound }) => lacksDefault(bound))) await world.restart(release);
    const isSmall = ['write a row', 'emit an event', 'decide', 'open a tab'].includes(move);
    const answers = [];
    for (const process of world.running) {
      answers.push(await checkPresent(world, process));
      if (isSmall && dice.chance('skips the past', 75)) continue;
      answers.push(await inTime('reading the past', checkPast(world, process, dice)));
      if (!isSmall && dice.chance('reloads', 30)) await inTime('reloading', world.checkReloads(process));
    }
    if ((await this.#tab?.check()) === false) await this.#closeTab();
    await this.#subscribers.check(dice.for('subscribers'));
    await this.#timelines.check(dice.for('timelines'));
    this.results.push({ refusals: world.refusals.splice(0), head: world.model.head, answers });
  }

  async #openTab(dice: Dice): Promise<void> {
    const { world } = this;
    await this.#closeTab();
    const release = dice.pick(world.releases.slice(-3), ({ number }) => number)!;
    if (!canOpenTab(world, release)) return;
    world.trace.push(`open a tab of release ${release.number}`);
    this.#tab = new Tab(world, release);
  }

  async #closeTab(): Promise<void> {
    await this.#tab?.close();
    this.#tab = undefined;
  }
}

/**
 * A snapshot can change what the rules allow the store to refuse, and when it writes a batch for a projection. From
 * there on, the two runs are different lives.
 */
function compareAnswers(plain: Run, other: Run): void {
  for (const [i, { refusals, head, answers }] of plain.results.entries()) {
    const result = other.results[i]!;
    if (!matches(result.refusals, refusals) || result.head !== head) return;
    expectMatch('the answers with snapshots, beside those without', result.answers, answers);
  }
}

export async function runLife(life: Life, effects: string[] = []): Promise<Failure | undefined> {
  const runs: Run[] = [];
  try {
    for (const savesSnapshots of [false, true]) {
      runs.push(new Run(life, savesSnapshots));
      await runs.at(-1)!.toEnd();
    }
    compareAnswers(runs[0]!, runs[1]!);
    effects.push(...runs[1]!.world.effects);
    return undefined;
  } catch (error) {
    return { life, error, trace: runs.at(-1)!.world.trace };
  }
}
