/**
 * Checks all that one tab shows. A loaded result is true if it is the query's result on a state of the server, with
 * the user's commands that this state lacks on top, in the order in which the user made them.
 *
 * - The state is never older than one that the tab has needed for an earlier result.
 * - A command must show once the tab has made it, listed it in `waiting`, or shown it. Before that, it may show.
 * - A command must show if it was confirmed before the tab opened.
 * - A command that `waiting` marks with `needsServer` must not show, nor one whose promise has rejected in this tab.
 *
 * Each command changes one card, so the search goes card by card, and not through all subsets of the commands.
 */
import { cardAfter, type Card } from './board.js';
import type { MadeCommand } from './made-command.js';
import type { Server } from './server.js';
import type { Emission, Tab } from './tab.js';
import { ALL_CARDS, type Possible, type View } from './views.js';

/** Whether a command shows on a state that lacks it. `if held`: unless the tab lacks its card. */
type Rule = 'must' | 'if held' | 'may' | 'must not';
type Rules = ReadonlyMap<MadeCommand, Rule>;

export class ResultChecker {
  readonly #tab: Tab;
  readonly #server: Server;
  readonly #commands: readonly MadeCommand[];
  /** The index in the journal of the oldest state that the tab can be showing. */
  #oldest = 0;
  /** The commands that the tab is known to have, each with whether it has needed the server when last listed. */
  readonly #known = new Map<string, boolean>();
  #rules: Rules = new Map();

  constructor(tab: Tab, server: Server, commands: readonly MadeCommand[]) {
    this.#tab = tab;
    this.#server = server;
    this.#commands = commands;
  }

  /** Checks the emissions of one task, and the results that the tab shows after it. */
  check(emissions: readonly Emission[]): void {
    const { waiting, results } = this.#tab;
    for (const [label, needsServer] of waiting) this.#known.set(label, needsServer);
    const before = this.#rules;
    this.#rules = new Map(this.#commands.map((command) => [command, this.#ruleFor(command, waiting)]));
    // Results and the status are emitted one after the other, so a rule that has changed holds only after the task.
    const during: Rules = new Map([...this.#rules].map(([one, rule]) => [one, weaker(before.get(one) ?? 'may', rule)]));
    for (const emission of emissions) if (results.get(emission.view) !== emission) this.#explain(emission, during);
    const holdsAll = results.get(ALL_CARDS)?.isLoading === false;
    for (const result of results.values()) this.#explain(result, this.#rules, holdsAll);
  }

  #ruleFor({ label, tab, outcome, confirmedAt = Infinity }: MadeCommand, waiting: ReadonlyMap<string, boolean>): Rule {
    const isOwn = tab === this.#tab;
    if (confirmedAt < this.#tab.openedAt) return 'must';
    if (waiting.get(label) === true || (isOwn && outcome === 'rejected')) return 'must not';
    if (waiting.has(label)) return 'must';
    // A command leaves `waiting` with the server's answer. From then on, nothing says whether it needs the server.
    const isRejected = this.#server.journal[this.#server.indexOf(label)]?.isAccepted === false;
    if (isRejected || this.#known.get(label) === true) return 'may';
    return isOwn || this.#known.has(label) ? 'if held' : 'may';
  }

  #explain({ view, value, isLoading }: Emission, rules: Rules, holdsAll = false): void {
    if (isLoading) return;
    const { journal } = this.#server;
    const explains = (index: number): boolean =>
      view.allows(value as never, { ...this.#possible(view, index, rules), holdsAll });
    let index = this.#oldest;
    while (index < journal.length && !explains(index)) index++;
    if (index === journal.length) {
      const older = journal.findLastIndex((_, i) => explains(i));
      const fault = older < 0 ? 'which nothing explains' : `of state ${older}, after a result of state ${this.#oldest}`;
      const open = [...rules].filter(([{ label }]) => this.#lacks(this.#oldest, label));
      const listed = open.map(([{ label }, rule]) => `${label} ${rule}`).join(', ');
      throw new Error(`${this.#tab.name} shows for "${view.name}" ${JSON.stringify(value)}, ${fault} (${listed})`);
    }
    this.#oldest = index;
    for (const label of view.cardsIn(value as never).flatMap(({ trail }) => trail))
      if (!this.#known.has(label)) this.#known.set(label, false);
  }

  #possible(view: View, index: number, rules: Rules): Omit<Possible, 'holdsAll'> {
    const { cards } = this.#server.journal[index]!;
    const held = view.held(cards);
    const unsure = new Set(cards.filter((card) => !held.includes(card)).map(({ id }) => id));
    const versions = new Map<string, (Card | undefined)[]>(cards.map((card) => [card.id, [card]]));
    const lacking = [...rules].filter(([{ label }]) => this.#lacks(index, label));
    for (const [command, rule] of lacking) {
      if (rule === 'must not') continue;
      const { id } = command.input;
      const without = versions.get(id) ?? [undefined];
      const withIt = without.map((card) => cardAfter(card, command));
      const isOptional = rule === 'may' || (rule === 'if held' && unsure.has(id));
      versions.set(id, [...new Set(isOptional ? [...without, ...withIt] : withIt)]);
    }
    return { cards, versions, lacksCommands: lacking.length > 0 };
  }

  #lacks(index: number, label: string): boolean {
    const at = this.#server.indexOf(label);
    return at < 0 || at > index;
  }
}

function weaker(a: Rule, b: Rule): Rule {
  if (a === b) return a;
  return [a, b].every((rule) => rule === 'must' || rule === 'if held') ? 'if held' : 'may';
}
