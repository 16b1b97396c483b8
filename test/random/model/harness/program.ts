import { idle } from '../../../support/async/background-work.js';
import { TestRandom } from '../../../support/random/test-random.js';
import type { Crossings } from './crossings.js';
import type { Feature } from './feature.js';
import { ALL_KINDS, type KindName } from './kinds.js';
import { inTime } from './outcome.js';
import { drawCall, type Call, type Step } from './part.js';
import { World } from './world.js';

/** All that is needed to repeat a run, as JSON. */
export interface Program {
  readonly kind: KindName;
  /** The settings of the features that are on. */
  readonly features: Readonly<Record<string, unknown>>;
  readonly steps: readonly Call[];
}

export interface Failure {
  /** Ends with the step that has failed. */
  readonly program: Program;
  readonly error: unknown;
}

const STEPS = 40;

/** The share of the steps of a focused program that go to missing pairs. The others make a state for them. */
const FOCUSED_SHARE = 0.6;

/**
 * Draws a program and runs it. Each step is drawn when the one before has run, so that it fits the state.
 *
 * @param focus features or a kind that the program must have. These features get more of its steps, and so do
 *   those that they have yet to cross.
 */
export function runSeed(
  all: readonly Feature[],
  seed: number,
  crossings?: Crossings,
  focus: readonly string[] = [],
): Promise<Failure | undefined> {
  const random = new TestRandom(Math.imul(seed, 0x9e3779b1));
  const wanted = all.filter(({ name }) => focus.includes(name));
  const has = ({ kinds = ALL_KINDS }: Feature, kind: KindName): boolean => kinds.includes(kind);
  const possible = ALL_KINDS.filter((one) => wanted.every((feature) => has(feature, one)));
  const kind = possible.find((one) => focus.includes(one)) ?? possible[seed % possible.length]!;
  // With fewer features, each of them gets more steps, and none hides what another does.
  const share = random.pick([0.5, 0.75, 1]);
  const needed = new Set([...focus, ...missingWith(focus, crossings).flat()]);
  const on = all.filter((one, i) => has(one, kind) && (i === 0 || needed.has(one.name) || random.bool(share)));
  const features = Object.fromEntries(on.map((one) => [one.name, one.settings?.(random) ?? {}]));
  return run(all, { kind, features }, crossings, (world, steps, done) => {
    if (done === STEPS) return undefined;
    if (world.transactions.arePending && random.bool(0.8))
      return drawCall(
        random,
        steps.filter(([, one]) => one.overlaps),
      );
    const missing = focus.length > 0 && random.bool(FOCUSED_SHARE) ? missingWith(focus, crossings) : [];
    const possiblePairs = missing.filter((pair) => pair.every((one) => one in features || one === kind));
    // A feature occurs once for each pair that it lacks.
    const choices = possiblePairs.flat().map((feature) => {
      const part = world.parts[on.findIndex(({ name }) => name === feature)];
      return steps.filter(([name]) => name in (part?.steps ?? {}));
    });
    const focused = choices.length > 0 ? random.pick(choices) : [];
    return drawCall(random, focused.length > 0 ? focused : steps);
  });
}

/** The pairs with one of these that have not crossed. */
function missingWith(names: readonly string[], crossings: Crossings | undefined): readonly string[][] {
  return crossings?.missing.filter((pair) => pair.some((one) => names.includes(one))) ?? [];
}

export function runProgram(all: readonly Feature[], program: Program): Promise<Failure | undefined> {
  return run(all, program, undefined, (_, __, done) => program.steps[done]);
}

async function run(
  all: readonly Feature[],
  setup: Omit<Program, 'steps'>,
  crossings: Crossings | undefined,
  next: (world: World, steps: readonly [string, Step][], done: number) => Call | undefined,
): Promise<Failure | undefined> {
  const world = new World(setup.kind, new Set(Object.keys(setup.features)));
  const calls: Call[] = [];
  const tookEffect = crossings?.begin(setup.kind);
  for (const one of all.filter(({ name }) => name in setup.features))
    world.parts.push(one.start(world, () => tookEffect?.(one.name, calls.length), setup.features[one.name]));
  const steps = world.parts
    .flatMap((part) => Object.entries(part.steps ?? {}))
    .filter(([, one]) => world.is(one.kinds));
  try {
    await world.open();
    for (let done = 0, call; (call = next(world, steps, done)) !== undefined; done++) {
      const [name, args] = call;
      const step = new Map(steps).get(name);
      // Shrinking has removed its feature.
      if (step === undefined) continue;
      calls.push(call);
      await inTime(`the step "${name}"`, runStep(world, step, args));
    }
    await world.check();
    for (const part of world.parts) await part.finish?.();
    await world.dispose();
    await inTime('work in the background', idle());
    return undefined;
  } catch (error) {
    await inTime('closing', world.dispose()).catch(() => undefined);
    return { program: { ...setup, steps: calls }, error };
  }
}

async function runStep(world: World, step: Step, args: unknown): Promise<void> {
  if (step.overlaps !== true && world.transactions.arePending) await world.check();
  await step.run(args);
  if (step.leavesPending !== true) await world.check();
}

/** JSON with one line for each feature and step. */
export function printProgram({ kind, features, steps }: Program): string {
  const lines = (items: readonly string[]): string => items.map((item) => `\n    ${item}`).join(',');
  const settings = Object.entries(features).map(([name, one]) => `"${name}": ${JSON.stringify(one)}`);
  return `{
  "kind": "${kind}",
  "features": {${lines(settings)}
  },
  "steps": [${lines(steps.map((one) => JSON.stringify(one)))}
  ]
}`;
}
