/** Steps that let things settle, and then check them. */
import { convergenceFaults, eventually, leftoverFaults, waitingFaults } from './checks.js';
import type { User } from './user.js';
import type { World } from './world.js';

/** Covers a request that is lost in silence, the longest backoff, and the poll of a hidden tab. */
const SETTLING_MS = 90_000;

/** The two seconds that a client waits for its storage, and time for the requests after them. */
const FALLBACK_MS = 3500;

export async function settleOffline(world: World): Promise<void> {
  world.setOnline(false);
  world.note('settle offline');
  await eventually(world, 3000, () => waitingFaults(world));
}

/** If the mode is sound, suspended tabs stay so: they must hold nothing up. */
export async function settleOnline(world: World, user: User): Promise<void> {
  const { network, database } = world.browser;
  if (world.mode !== 'sound') await wakeAll(world, user);
  if (world.runningTabs.length === 0) await user.open();
  world.setOnline(true);
  world.note('settle online');
  network.lossRate = 0;
  world.server.lagMs = 0;
  database.recover();
  await eventually(world, SETTLING_MS, () => convergenceFaults(world));
}

/** While the storage does not answer, an open tab and a new one go online, send their commands, and tell `onError`. */
export async function workWithoutStorage(world: World, user: User): Promise<void> {
  await settleOnline(world, user);
  // A replica may still lag, and a tab may still wait after a failed request.
  await world.loop.advance(20_000);
  world.note(`the storage stalls for ${3 * FALLBACK_MS} ms`);
  world.browser.database.stall(3 * FALLBACK_MS);
  for (const tab of [world.random.pick(world.runningTabs), await user.open()]) {
    const { label } = await user.makeCommand(tab);
    await eventually(world, FALLBACK_MS, () => [
      ...(tab.status.connection === 'online' ? [] : [`${tab.name} is ${tab.status.connection}`]),
      ...(world.server.indexOf(label) < 0 ? [`${label} has not reached the server`] : []),
      ...(world.warned.has(tab) ? [] : [`${tab.name} has not told onError`]),
    ]);
  }
}

export async function finish(world: World, user: User): Promise<void> {
  await settleOnline(world, user);
  await wakeAll(world, user);
  if (world.keepsRefused) await world.open([]);
  await eventually(world, SETTLING_MS, () => [...convergenceFaults(world), ...leftoverFaults(world)]);
}

async function wakeAll(world: World, user: User): Promise<void> {
  for (const tab of world.tabs) if (!tab.page.isRunning) await user.wake(tab);
}
