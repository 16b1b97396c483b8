/** What the user does with tabs and cards. The user acts in one visible tab at a time. */
import { LISTS, type Command } from './board.js';
import type { MadeCommand } from './made-command.js';
import type { Tab } from './tab.js';
import { VIEWS, type View } from './views.js';
import type { World } from './world.js';

/** The time that a page gets to open the database, in ms. No client can keep a command if its page ends sooner. */
export const OPENING_MS = 500;

/** The least time between two commands in different tabs, in ms. */
const SWITCH_MS = 100;

const NAMES: readonly Command['name'][] = ['add', 'add', 'edit', 'edit', 'edit', 'draw', 'move', 'move', 'remove'];

export class User {
  readonly #world: World;
  #count = 0;

  constructor(world: World) {
    this.#world = world;
  }

  open(views: readonly View[] = this.#someViews()): Promise<Tab> {
    const world = this.#world;
    return world.open(views, world.keepsRefused && world.random.bool(0.8));
  }

  async reload(tab: Tab): Promise<void> {
    await this.leave(tab, 'close');
    await this.#world.loop.advance(this.#world.random.below(100));
    await this.open([...tab.results.keys()]);
  }

  async leave(tab: Tab, how: 'close' | 'kill' | 'freeze' | 'cache'): Promise<void> {
    this.#world.note(`${how} ${tab.name}`);
    await tab.page[how]();
  }

  async wake(tab: Tab): Promise<void> {
    this.#world.note(`wake ${tab.name}`);
    await tab.page.wake();
  }

  async setVisibility(tab: Tab, state: 'visible' | 'hidden'): Promise<void> {
    if (tab.page.state === state) return;
    this.#world.note(`${state === 'visible' ? 'show' : 'hide'} ${tab.name}`);
    await tab.page.setVisibility(state);
  }

  async toggleQuery(tab: Tab): Promise<void> {
    const view = this.#world.random.pick(VIEWS);
    const isShown = tab.results.has(view);
    this.#world.note(`${tab.name} ${isShown ? 'drops' : 'adds'} "${view.name}"`);
    await this.#world.loop.run(() => (isShown ? tab.unsubscribe(view) : tab.subscribe(view)));
  }

  /** Makes a command, mostly on a card that the tab shows. */
  async makeCommand(tab: Tab): Promise<MadeCommand> {
    const world = this.#world;
    const { loop, random, server } = world;
    if (world.commands.at(-1)?.tab !== tab) await loop.advance(SWITCH_MS);
    await this.setVisibility(tab, 'visible');
    const shown = [...tab.results.values()].flatMap(({ view, value }) => view.cardsIn(value as never));
    const command = this.#commandOn(shown.length > 0 && random.bool(0.85) ? shown : server.cards, 'c');
    const isForbidden = random.bool(world.keepsRefused ? 0.4 : 0.12);
    if (isForbidden) server.forbidden.add(command.input.label);
    world.note(`${tab.name} runs ${describe(command)}${isForbidden ? ', which the server will reject' : ''}`);
    const isOpening = !world.browser.database.isOpenIn(tab.page.realm);
    const made = await world.run(tab, command);
    if (isOpening) await loop.advance(OPENING_MS);
    return made;
  }

  async writeAsAnotherUser(name?: Command['name']): Promise<void> {
    const { loop, server } = this.#world;
    const command = this.#commandOn(server.cards, 'w', name);
    this.#world.note(`another user runs ${describe(command)}`);
    await loop.run(() => server.write(command));
  }

  #commandOn(cards: readonly { readonly id: string }[], prefix: string, given?: Command['name']): Command {
    const { random } = this.#world;
    const count = ++this.#count;
    const name = cards.length === 0 ? 'add' : (given ?? random.pick(NAMES));
    const id = name === 'add' ? `card${count}` : random.pick(cards).id;
    // No two cards have the same rank.
    const rank = random.below(100) * 1000 + count;
    return { name, input: { label: `${prefix}${count}`, id, listId: random.pick(LISTS), rank } };
  }

  #someViews(): View[] {
    const { random } = this.#world;
    return [...new Set(Array.from({ length: random.between(1, 4) }, () => random.pick(VIEWS)))];
  }
}

function describe({ name, input: { label, id, listId, rank } }: Command): string {
  return `${label}: ${name} ${id}${name === 'add' || name === 'move' ? ` to ${listId} at ${rank}` : ''}`;
}
