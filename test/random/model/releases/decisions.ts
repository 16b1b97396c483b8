// The move that decides on a stream, which can have events of types that the release lacks.
import { decideOn, decider } from '../../../../src/entries/index.js';
import { expectMatch, expectTrue } from '../harness/match.js';
import { attemptAsync } from '../harness/outcome.js';
import type { Dice } from './dice.js';
import type { Identity } from './history.js';
import type { Data } from './migration.js';
import { typeOf } from './model.js';
import type { Process, World } from './world.js';
import { acknowledge, drawEvent, pickWriter } from './writes.js';
import type { Event } from '../harness/store-types.js';

/** The types in a stream that a process does not define, and that are not dropped. */
function typesLacking(world: World, { bound }: Process, stream: string): Identity[] {
  const unknown = world.model.stream(stream).filter(({ event }) => typeOf(bound, event) === undefined);
  const all = new Set(bound.identity.named.values());
  return [...all].filter(({ ids }) => unknown.some(({ event }) => ids.includes(event.type)));
}

export async function decide(world: World, dice: Dice): Promise<void> {
  const process = pickWriter(world, dice);
  const event = process && drawEvent(world, process, dice);
  if (process === undefined || event === undefined) return;
  const { type, data, stream, emitted } = event;
  let seen: Data[] = [];
  const rules = decider({
    initialState: (): Data[] => [],
    evolve: (events: Data[], next: Event) => [...events, { type: next.type, data: next.data }],
    decide(_: null, events: Data[]) {
      seen = events;
      return { type, data };
    },
  });
  world.trace.push(`release ${process.release.number} decides on ${stream}, and emits ${type}`);
  const expect = world.model.stream(stream).length;
  const body = (tx: unknown) =>
    Promise.resolve(void decideOn(tx as never, stream, rules as never, null as never, { expect }));
  const outcome = await attemptAsync(() => process.store.transactAsync(body, { meta: { actor: 'decider' } }));

  const lacking = typesLacking(world, process, stream);
  if (outcome.code === 'SchemaIncompatible' && lacking.length > 0) return world.noteRefusal('a decision is refused');
  if (world.isRefused('`decideOn`', process, outcome)) return world.noteRefusal('a read is refused: a decision');
  expectTrue('`decideOn` decides without some events', lacking.length === 0, stream);
  const expected = world.model.events(process.bound, stream).map((one) => ({ type: one.type, data: one.data }));
  expectMatch('the events that `decideOn` folds', seen, expected);
  acknowledge(world, process, outcome.value, [], [emitted]);
  world.effects.push('decide');
}
