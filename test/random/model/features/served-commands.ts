// Commands through `serve`, by id and by sequence. A caller that has lost an answer sends the same command again.
// A queue can also confirm its outcomes, and name a command to undo.
import { createHash } from 'node:crypto';

import * as t from 'io-ts';

import { commandOn, Rejection, type User } from '../../../../src/entries/commands.js';
import { serve, sessionTables, type CommandOutcome, type ServedHandler } from '../../../../src/entries/server.js';
import { platform } from '../../../../src/platform/platform.js';
import type { TestRandom } from '../../../support/random/test-random.js';
import { feature } from '../harness/feature.js';
import { SHARED } from '../harness/kinds.js';
import { anyOf, expectMatch, expectTrue } from '../harness/match.js';
import type { Draft } from '../harness/model.js';
import { Refusal } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Row, Store, Tx } from '../harness/store-types.js';
import type { Script } from '../harness/transactions.js';
import { STREAMS } from './events.js';
import { drawScript, TEXTS } from './rows.js';
import { hasRoom, ID_MS, sessionOf, storedFor, type Identity } from './stored-outcomes.js';

const USERS = ['u1', 'u1', 'u1', 'u2'];
const IDS = ['i1', 'i2', 'i3', 'i4', 'i5', 'i6'];

/** What a command does: it runs a script, and then returns a note, or is rejected with it. */
interface Plan extends Script {
  readonly note?: string;
  readonly isRejected: boolean;
  /** It also reads this stream, if the log has all its events. */
  readonly stream?: string;
}

interface Sent {
  readonly identity: Identity;
  /** The number of its plan. */
  readonly input: number;
}

export const servedCommands = feature({
  name: 'served commands',
  settings: (random) => ({ limit: random.pick([1000, 2500, 1e9]) }),
  start(world, tookEffect, { limit }) {
    const { model, transactions } = world;
    const plans: Plan[] = [];
    const inputOfId = new Map<string, number>();
    /** What the statements of a plan have returned, in the present request. */
    const results = new Map<number, unknown>();
    const handlers = new Map<Store, ServedHandler<User, typeof commands>>();
    const errors: unknown[] = [];

    function runPlan(tx: Tx, plan: Plan): unknown[] {
      const returned = transactions.runCalls(tx, plan);
      const hasAllEvents = world.features.has('history on disk') && model.keptFrom === 1;
      if (plan.stream === undefined || !hasAllEvents) return returned;
      return [...returned, Array.from(tx.stream(plan.stream).read(), ({ data }) => data['no'])];
    }

    const commands = {
      planned: commandOn({}).forUser()(
        t.number,
        (tx, input, { user, id, idFor }) => {
          const plan = plans[input]!;
          expectNamedId(idFor('row'), [user.id, id, 'row']);
          results.set(input, undefined);
          results.set(input, runPlan(tx as never, plan));
          if (plan.isRejected) throw new Rejection('Planned', 'as planned', plan.note);
          return plan.note;
        },
        // The batch of a refused undo shows which command the server has chosen. 'undo' checks how rows are restored.
        { allow: true, canUndo: () => false },
      ),
    };

    const isRecording = (): boolean =>
      world.features.has('recorded commands') || (world.is(SHARED) && world.features.has('replays'));

    function handlerOf(store: Store): ServedHandler<User, typeof commands> {
      const { served, ...options } = world.deployment.served(store);
      const limits = { outcomeBytesPerUser: limit, requestsPerSecond: Infinity };
      const authenticate = ({ headers }: Request) => ({ user: { id: headers.get('user') } });
      const onError = (error: unknown): unknown => errors.push(error);
      const all = {
        ...options,
        commands,
        record: isRecording(),
        limits,
        retention: { idMs: ID_MS },
        authenticate,
        onError,
      };
      if (!handlers.has(store)) handlers.set(store, serve(served as never, all as never));
      return handlers.get(store)!;
    }

    async function post({ user, client, confirmed }: Identity, list: readonly object[], toOther: boolean) {
      const body = JSON.stringify({ client, confirmed, commands: list });
      const headers = { 'content-type': 'application/json', user };
      const store = toOther && world.is(['many writers', 'state machine']) ? world.reader : world.writer;
      // A server dates the entries of a state machine by this clock.
      const { clock } = platform;
      Object.assign(platform, { clock: () => world.time });
      results.clear();
      const response = await handlerOf(store)(
        new Request('http://model.test/commands', { method: 'POST', headers, body }),
      ).finally(() => Object.assign(platform, { clock }));
      const answer = (await response.json()) as { outcomes?: (CommandOutcome | null)[] };
      expectTrue('a request of commands fails', answer.outcomes?.length === list.length, { answer, errors });
      const refused = answer.outcomes.indexOf(null);
      expectMatch('the status of commands', response.status, refused < 0 ? 200 : client && refused > 0 ? 413 : 429);
      await world.catchUp();
      return answer.outcomes;
    }

    async function send(sent: readonly Sent[], toOther: boolean): Promise<void> {
      const list = sent.map(({ identity: { id, sequence }, input }) => ({ id, sequence, name: 'planned', input }));
      const outcomes = await post(sent[0]!.identity, list, toOther);
      const refused = outcomes.indexOf(null);
      for (const [i, outcome] of outcomes.entries()) verify(sent[i]!, outcome, refused >= 0 && i > refused);
      tookEffect();
    }

    /** Sends a built-in command as the next of a queue, and confirms all before it. Undefined if it has no room. */
    async function sendBuiltIn(user: string, client: string, name: string, input: unknown) {
      const confirmed = sessionOf(model, user, client).sequence;
      const identity = { user, client, sequence: confirmed + 1, confirmed };
      const room = hasRoom(model, identity, Math.max(world.time, model.last.at), limit);
      const [outcome] = await post(identity, [{ sequence: identity.sequence, name, input }], false);
      expectMatch('whether a built-in command runs', outcome !== null, room ?? anyOf(true, false));
      if (outcome === null) return undefined;
      const { code, note } = shown(outcome!);
      const expectBatch = (more: object = {}): void => {
        const meta = { command: name, ...(code === undefined ? { actor: user } : { code, outcome: 'rejected' }) };
        transactions.adoptUpTo(outcome!.position.offset - 1);
        transactions.expectCommit(
          { value: { offset: outcome!.position.offset } },
          {
            now: world.time,
            meta: world.kind === 'state machine' ? undefined : { ...meta, ...more },
            outcome: { ...identity, code, note },
            body: () => undefined,
          },
        );
      };
      return { code, note, expectBatch };
    }

    /** An undo chooses the command that it names, or none. It chooses none if that was rejected, or has not run. */
    async function undoNamed(user: string, client: string, back: number): Promise<void> {
      const sequence = sessionOf(model, user, client).sequence - back;
      const offset = model.entries.findIndex(
        ({ outcome: one }) => one?.['user'] === user && one['client'] === client && one['sequence'] === sequence,
      );
      const wasAccepted = offset >= 0 && model.entries[offset]!.outcome!['code'] === undefined;
      const answer = await sendBuiltIn(user, client, 'memoir.undo', { id: `${client}:${sequence}` });
      if (answer === undefined) return;
      const { code, note, expectBatch } = answer;
      const isChosen = wasAccepted && code === 'UndoNotAllowed';
      if (world.kind === 'state machine') expectMatch('an undo in a state machine', code, 'UndoUnavailable');
      else if (!isChosen) expectMatch('an undo that chooses no command', { code, note }, { note: null });
      expectBatch(isChosen ? { skips: offset } : {});
    }

    /** `run` shares the ids of requests. */
    async function repeatInProcess({ identity, input }: Sent): Promise<void> {
      const stored = storedFor(model, identity, Math.max(world.time, model.last.at));
      if (stored === undefined || world.kind === 'state machine') return;
      results.clear();
      const running = handlerOf(world.writer).run('planned', input, { user: { id: identity.user }, id: identity.id });
      const got = await running.then(
        (note) => ({ repeated: true, note }),
        ({ code, data }: Rejection) => ({ repeated: true, code, note: data }),
      );
      expectTrue('a repeated command runs', !results.has(input), identity);
      expectMatch('a command repeated in the process', got, expectedRepetition(identity, stored));
    }

    function verify({ identity, input }: Sent, outcome: CommandOutcome | null, followsRefused: boolean): void {
      const now = Math.max(world.time, model.last.at);
      const stored = storedFor(model, identity, now);
      if (stored !== undefined) {
        expectTrue('a repeated command runs', !results.has(input), identity);
        return expectMatch('a repeated command', shown(outcome), expectedRepetition(identity, stored));
      }
      const room = followsRefused ? false : hasRoom(model, identity, now, limit);
      expectMatch('whether a new command runs', outcome !== null, room ?? anyOf(true, false));
      if (outcome === null) return expectTrue('a refused command runs', !results.has(input), identity);
      expectCommand(identity, input, outcome);
    }

    function expectedRepetition({ user, client, sequence, confirmed }: Identity, { code, note }: Partial<Shown>) {
      if (client !== undefined && sequence! <= Math.max(confirmed!, sessionOf(model, user, client).confirmed))
        return { repeated: true, code: 'OutcomeUnknown' };
      // A rejection loses its data if an erasure finds a text in it.
      const mayBeGone = code !== undefined && typeof note === 'object';
      return { repeated: true, code, note: mayBeGone ? anyOf(note, undefined) : note };
    }

    function expectCommand(identity: Identity, input: number, outcome: CommandOutcome): void {
      const plan = plans[input]!;
      const { code } = shown(outcome);
      const note = code === undefined || code === 'Planned' ? plan.note : undefined;
      expectMatch('a new command', shown(outcome), { code, note });
      const meta = code === undefined ? { actor: identity.user } : { code, outcome: 'rejected' };
      const prediction = {
        now: world.time,
        meta: world.kind === 'state machine' ? undefined : { ...meta, command: 'planned' },
        outcome: { ...identity, code, note } as Row,
      };
      const body = (draft: Draft): unknown => {
        const result = runPlan(draft.tx, plan);
        if (plan.isRejected) throw new Refusal('Planned');
        return result;
      };
      const { offset } = outcome.position;
      if (code === undefined)
        return transactions.expectCommit({ value: { offset, result: results.get(input) } }, { ...prediction, body });
      const isStored = isRemembered(identity, code);
      const hasBatch = isStored || world.kind === 'state machine' || isRecording();
      transactions.adoptUpTo(hasBatch ? offset - 1 : offset);
      transactions.expectCommit({ code, message: '' }, { ...prediction, body });
      const refusal = { ...prediction, outcome: isStored ? prediction.outcome : undefined, body: () => undefined };
      if (hasBatch) transactions.expectCommit({ value: { offset } }, refusal);
    }

    /** An id remembers Rejections and refused writes. A `RowInvalid` is one only if it comes from a reference. */
    function isRemembered({ user, id }: Identity, code: string): boolean {
      if (id === undefined || ['Planned', 'Conflict', 'RowNotFound', 'UniqueViolation'].includes(code)) return true;
      return code === 'RowInvalid' && world.writer.read((view) => view['memoir.commandIds']!.has([user, id] as never));
    }

    /** Numbers new commands of a queue, beginning after the sequence `last`. */
    const queueOf = (queue: Identity, last: number, drawn: readonly Plan[]): Sent[] =>
      drawn.map((plan, i) => ({ identity: { ...queue, sequence: last + 1 + i }, input: plans.push(plan) - 1 }));

    const drawRequest = (random: TestRandom) => ({
      user: random.pick(USERS),
      toOther: random.bool(0.5),
      plans: Array.from({ length: random.between(1, 3) }, () => ({
        ...drawScript(random, world),
        ...(random.bool(0.7) && { note: random.pick(TEXTS) }),
        isRejected: random.bool(0.25),
        ...(random.bool(0.7) && { stream: random.pick(STREAMS) }),
      })),
    });

    return {
      commands,
      options: (tables) => ({
        tables: { ...tables, ...sessionTables() },
        ...(world.kind === 'state machine' && { commands }),
      }),
      steps: {
        'send commands with ids': step({
          weight: 3,
          draw: (random) => ({ ...drawRequest(random), first: random.below(IDS.length) }),
          async run({ user, toOther, plans: drawn, first }) {
            const sent = drawn.map((plan, i) => {
              const id = IDS[(first + i) % IDS.length]!;
              // A repetition has the same input.
              if (!inputOfId.has(id)) inputOfId.set(id, plans.push(plan) - 1);
              return { identity: { user, id }, input: inputOfId.get(id)! };
            });
            await send(sent, toOther);
            await repeatInProcess(sent[0]!);
          },
        }),
        'send commands of a queue': step({
          weight: 3,
          draw: (random) => ({
            ...drawRequest(random),
            client: random.pick(['c1', 'c1', 'c2']),
            lost: random.pick([0, 0, 1, 2]),
            confirms: random.bool(0.5),
          }),
          run({ user, toOther, plans: drawn, client, lost, confirms }) {
            const answered = Math.max(0, sessionOf(model, user, client).sequence - lost);
            return send(queueOf({ user, client, confirmed: confirms ? answered : 0 }, answered, drawn), toOther);
          },
        }),
        'confirm the outcomes of a queue': step({
          weight: 1,
          draw: (random) => ({ user: random.pick(USERS), client: random.pick(['c1', 'c1', 'c2']) }),
          async run({ user, client }) {
            const answer = await sendBuiltIn(user, client, 'memoir.confirm', null);
            if (answer === undefined) return;
            expectMatch('a confirmation', [answer.code, answer.note], [undefined, undefined]);
            answer.expectBatch();
            const range = { prefix: [user, client] };
            const outcomes = world.writer.read((view) => view['memoir.outcomes']!.count(range as never));
            expectMatch('the outcomes after a confirmation', outcomes, 0);
          },
        }),
        'undo a command of a queue': step({
          weight: 2,
          draw: (random) => ({ ...drawRequest(random), back: random.below(3) }),
          async run({ user, toOther, plans: drawn, back }) {
            const confirmed = sessionOf(model, user, 'c1').sequence;
            await send(queueOf({ user, client: 'c1', confirmed }, confirmed, drawn), toOther);
            await undoNamed(user, 'c1', back);
          },
        }),
      },
      onClosing() {
        for (const handler of handlers.values()) handler.close();
        handlers.clear();
      },
    };
  },
});

/** Compares the first digits of an id with the hash of its parts. A failure rejects the command. */
function expectNamedId(id: string, parts: readonly unknown[]): void {
  const hash = createHash('sha256').update(JSON.stringify(parts)).digest('hex');
  expectMatch('the id for a name', id.slice(0, 8), hash.slice(0, 8));
}

interface Shown {
  readonly repeated: true | undefined;
  readonly code: string | undefined;
  readonly note: unknown;
}

function shown(outcome: CommandOutcome | null): Partial<Shown> {
  if (outcome === null) return {};
  const { repeated } = outcome;
  if (outcome.status === 'accepted') return { repeated, note: outcome.value };
  return { repeated, code: outcome.code, note: outcome.data };
}
