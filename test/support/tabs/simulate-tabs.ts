/**
 * A user with several tabs on one storage. Each tab runs the real client against the real server; the browser and the
 * network are simulated, in virtual time. All choices come from the seed, so a run repeats exactly.
 */
import { finish } from './checkpoints.js';
import { orderFaults } from './checks.js';
import { changeNetwork, possibleSteps } from './steps.js';
import { User } from './user.js';
import { World, type Mode } from './world.js';

const STEPS = 60;
const FIRST_CARDS = 6;

/** The longest pauses between two steps, in ms. The short ones let a step meet the work of the step before it. */
const PAUSES_MS = [5, 50, 50, 300, 300, 1500, 6000];

/** @throws if a guarantee does not hold, with the seed and the steps */
export async function simulateTabs(mode: Mode, seed: number, keepsRefused = false): Promise<World> {
  const world = new World(mode, seed, keepsRefused);
  try {
    await takeSteps(world, new User(world));
    return world;
  } catch (error) {
    const journal = world.server.journal.map(({ label, isAccepted }, i) => `${i}:${label}${isAccepted ? '' : '!'}`);
    const variant = keepsRefused ? `${mode} with keepRefused` : mode;
    const lines = [
      `${variant}, seed ${seed}, at ${world.loop.now} ms: ${(error as Error).message}`,
      `To repeat: MEMOIR_SEED=${seed} MEMOIR_SEEDS=1 npm run test:long -- tabs`,
      ...world.log,
      `The server's states, each after a command (! if rejected): ${journal.join(' ')}`,
    ];
    throw new Error(lines.join('\n'), { cause: error });
  }
}

async function takeSteps(world: World, user: User): Promise<void> {
  const { random, loop } = world;
  for (let i = 0; i < FIRST_CARDS; i++) await user.writeAsAnotherUser('add');
  changeNetwork(world);
  const tabs = random.bool(0.2) ? 8 : 2;
  for (let i = 0; i < tabs; i++) await user.open();
  for (let i = 0; i < STEPS; i++) {
    await loop.advance(random.below(random.pick(PAUSES_MS)));
    await random.pick(possibleSteps(world, user))();
    checkOrder(world);
  }
  await finish(world, user);
  checkOrder(world);
}

function checkOrder(world: World): void {
  const faults = orderFaults(world);
  if (faults.length > 0) throw new Error(faults.join('; '));
}
