/** The guarantees about commands, and about what tabs show once things have settled. Each check lists its faults. */
import { isDeepStrictEqual } from 'node:util';

import type { MadeCommand } from './made-command.js';
import type { World } from './world.js';

/** Lets time pass until a check finds no fault. @throws if it still finds one after `ms` */
export async function eventually({ loop }: World, ms: number, faults: () => readonly string[]): Promise<void> {
  const deadline = loop.now + ms;
  while (faults().length > 0) {
    if (loop.now >= deadline) throw new Error(`after ${ms} ms, ${faults().join('; ')}`);
    await loop.advance(250);
  }
}

/** No command runs twice, or after one that the user has made later: in any tab if the mode is sound. */
export function orderFaults({ server, commands, mode }: World): string[] {
  const ran = server.journal.flatMap(({ label }) => commands.find((command) => command.label === label) ?? []);
  return ran.flatMap((command, i) => {
    const before = ran.slice(0, i);
    if (before.includes(command)) return `${command.label} has run twice`;
    const later = commands.slice(commands.indexOf(command) + 1);
    const early = later.find((other) => before.includes(other) && (mode === 'sound' || other.tab === command.tab));
    return early === undefined ? [] : `${early.label} has run before ${command.label}`;
  });
}

/** Offline, each running tab lists all commands that the server lacks. The `ResultChecker` sees that they show. */
export function waitingFaults(world: World): string[] {
  const unsent = world.commands.filter(({ label }) => world.server.indexOf(label) < 0).map(({ label }) => label);
  return world.runningTabs.flatMap((tab) => {
    const listed = [...tab.waiting.keys()].filter((label) => unsent.includes(label));
    return isDeepStrictEqual(listed, unsent) ? [] : `${tab.name} lists [${listed.join()}], not [${unsent.join()}]`;
  });
}

/** Online, all commands have run, and each running tab has their outcomes and shows the server's results. */
export function convergenceFaults(world: World): string[] {
  const { server, commands, runningTabs } = world;
  const unsent = commands.filter((command) => server.indexOf(command.label) < 0 && !mayBeLost(world, command));
  const unsettled = commands.filter(({ tab, outcome }) => tab.page.isRunning && outcome === undefined);
  return [
    ...unsent.map(({ label }) => `${label} has not reached the server`),
    ...world.refusals.settledFaults(),
    ...unsettled.map(({ label }) => `the promise of ${label} is pending`),
    ...runningTabs.flatMap(({ name, status, waiting, results }) => [
      ...(status.connection === 'online' ? [] : [`${name} is ${status.connection}`]),
      ...Array.from(waiting.keys(), (label) => `${name} waits for ${label}`),
      ...[...results.values()]
        .filter(({ view, value, isLoading }) => isLoading || !isDeepStrictEqual(value, server.resultOf(view)))
        .map(({ view, value, isLoading }) => `${name} has for "${view.name}" ${JSON.stringify({ isLoading, value })}`),
    ]),
  ];
}

/** When all tabs run and have converged, each rejection has been reported, and the stored queue is empty. */
export function leftoverFaults(world: World): string[] {
  const { server, commands } = world;
  const rejected = commands.filter(({ label }) => server.journal[server.indexOf(label)]?.isAccepted === false);
  const isKnown = (command: MadeCommand): boolean => command.isReported || world.refusals.wasKept(command);
  const unreported = rejected.filter((command) => !isKnown(command) && !mayBeLost(world, command));
  return [
    ...unreported.map(({ label }) => `nobody was told that ${label} was rejected`),
    ...world.storedCommands().map(({ label }) => `${label} is still stored`),
  ];
}

/** A page that ends takes with it what it could not store. */
function mayBeLost({ mode }: World, { tab, wasStored }: MadeCommand): boolean {
  return tab.page.state === 'ended' && !wasStored && mode === 'stalling';
}
