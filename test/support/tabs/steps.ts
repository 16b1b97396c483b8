/** The steps of a run, and how often each is taken. */
import { settleOffline, settleOnline, workWithoutStorage } from './checkpoints.js';
import type { Tab } from './tab.js';
import { OPENING_MS, type User } from './user.js';
import type { World } from './world.js';

const MINUTE_MS = 60_000;

const TABS_MAX = 9;

type Step = () => unknown;

/** Each step that is possible now, as often as its weight says. */
export function possibleSteps(world: World, user: User): Step[] {
  return [...tabSteps(world, user), ...surroundingSteps(world, user)].flatMap(([weight, step]) =>
    Array.from({ length: weight }, () => step),
  );
}

function tabSteps(world: World, user: User): (readonly [number, Step])[] {
  const { random, tabs, runningTabs } = world;
  const suspended = tabs.filter(({ page }) => !page.isRunning);
  const listing = runningTabs.filter(({ refused }) => refused.length > 0);
  const onOneOf = (some: readonly Tab[], weight: number, act: (tab: Tab) => Promise<unknown>) =>
    [some.length === 0 ? 0 : weight, () => act(random.pick(some))] as const;
  return [
    [tabs.length < TABS_MAX ? 8 : 0, () => user.open()],
    onOneOf(runningTabs, 24, (tab) => user.makeCommand(tab)),
    onOneOf(runningTabs, 8, (tab) => commandAndLeave(world, user, tab)),
    onOneOf(listing, 14, (tab) => dismiss(world, user, tab)),
    onOneOf(runningTabs, 10, (tab) => user.toggleQuery(tab)),
    onOneOf(runningTabs, 5, (tab) => user.setVisibility(tab, tab.page.state === 'hidden' ? 'visible' : 'hidden')),
    onOneOf(runningTabs, 4, (tab) => user.reload(tab)),
    onOneOf(runningTabs, 4, (tab) => user.leave(tab, random.pick(['freeze', 'cache'] as const))),
    onOneOf(tabs, 3, (tab) => user.leave(tab, random.pick(['close', 'kill'] as const))),
    onOneOf(suspended, 7, (tab) => user.wake(tab)),
    onOneOf(runningTabs, 2, (tab) => closeConnection(world, tab)),
  ];
}

function surroundingSteps(world: World, user: User): (readonly [number, Step])[] {
  const { mode, browser } = world;
  return [
    [10, () => user.writeAsAnotherUser()],
    [5, () => world.setOnline(!browser.network.isOnline)],
    [3, () => changeNetwork(world)],
    [2, () => stepClock(world)],
    [1, () => settleOnline(world, user).then(() => changeNetwork(world))],
    [mode === 'sound' ? 3 : 0, () => settleOffline(world)],
    [mode === 'stalling' ? 4 : 0, () => stallStorage(world)],
    [mode === 'stalling' ? 1 : 0, () => workWithoutStorage(world, user)],
  ];
}

async function commandAndLeave(world: World, user: User, tab: Tab): Promise<void> {
  await user.makeCommand(tab);
  await leaveSoon(world, user, tab);
}

async function dismiss(world: World, user: User, tab: Tab): Promise<void> {
  await world.dismiss(tab, world.random.pick(tab.refused));
  if (world.random.bool(0.5)) await leaveSoon(world, user, tab);
}

async function leaveSoon({ loop, random }: World, user: User, tab: Tab): Promise<void> {
  await loop.advance(random.below(random.pick([4, 15, 100])));
  if (random.bool(0.3)) await user.reload(tab);
  else await user.leave(tab, random.pick(['close', 'kill', 'freeze', 'cache'] as const));
}

async function closeConnection(world: World, tab: Tab): Promise<void> {
  const { database } = world.browser;
  const hasUnstored = world.commands.some((command) => command.tab === tab && !command.wasStored);
  world.note(`the browser closes the database of ${tab.name}`);
  world.disconnected.add(tab);
  database.forceClose(tab.page.realm);
  if (hasUnstored) await world.loop.advance(OPENING_MS);
}

export function changeNetwork(world: World): void {
  const { random, server, browser } = world;
  browser.network.lossRate = random.pick([0, 0.03, 0.15]);
  server.lagMs = random.pick([0, 300, 6000, 15_000]);
  world.note(`the network loses ${browser.network.lossRate}, and a replica lags by up to ${server.lagMs} ms`);
}

function stepClock(world: World): void {
  const minutes = world.random.pick([-300, -60, -2, 2, 60, 300]);
  world.note(`the clock steps by ${minutes} minutes`);
  world.browser.clock.offset += minutes * MINUTE_MS;
}

function stallStorage(world: World): void {
  const ms = world.random.pick([1000, 3000, 10_000]);
  world.note(`the storage stalls for ${ms} ms`);
  world.browser.database.stall(ms);
}
