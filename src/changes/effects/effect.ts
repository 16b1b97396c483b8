import { invalidDefinition as invalid, refuseUnknownOptions, show } from '../../platform/errors.js';
import { OwnDefinitions } from '../../platform/runtime/own-definitions.js';
import { TIMER_MS_MAX } from '../../platform/platform.js';
import { STUCK_MS } from '../../platform/scheduling/hang-watch.js';
import { isObject } from '../../codecs/values/codec.js';
import type { Events } from '../../codecs/definitions/event-types.js';
import type { AnyEvent } from '../../log/batch.js';
import type { EffectContext, EffectOptions, EffectRetry, Effects } from './effect-types.js';

/** An untyped handler of events. */
export type AnyHandler = (event: AnyEvent, context: EffectContext) => unknown;

/** The checked definition of an effect. */
export interface EffectDefinition {
  readonly name: string;
  /** By event type. */
  readonly handlers: ReadonlyMap<string, AnyHandler>;
  readonly retry: Required<EffectRetry>;
  readonly concurrency: number;
  readonly warnAfter: { readonly attempts: number; readonly ms: number };
}

const definitions = new OwnDefinitions<EffectDefinition>('effects');

const OPTIONS = ['name', 'events', 'on', 'retry', 'concurrency', 'warnAfter'];
const RETRY_OPTIONS = ['times', 'firstMs', 'maxMs', 'when'];

/**
 * Defines side effects of events, such as sending mail, with a transactional outbox. Each event is delivered to its
 * handler at least once, even after a crash, and only after its transaction is in the log. The pending delivery is
 * stored in the same batch as the event, so transactions continue while a receiver is down, and the handler is retried.
 *
 * Events of the same stream are handled one at a time, in order; other events are handled concurrently. A crash can
 * repeat a delivery, so pass the `key` to the receiver as an idempotency key.
 *
 * A new effect gets only events emitted since its release was deployed. An older release leaves those deliveries
 * pending. If you remove an effect from your program, and add it again in a later deploy, the effect never gets the
 * events that were emitted in between.
 *
 * `openStore` refuses a new release that renames or removes an effect, or removes a handler that has waiting
 * deliveries, unless the store's option `drop` lists `deliveries:<effect>`. Where the store opens anyway, as after a
 * rollback, the deliveries of a missing effect stay due until you `skip` them or define that name again, and those of a
 * missing handler are parked.
 *
 * memoir only awaits a handler's result. If that is a function, an Observable, a generator or a `Left`, the attempt
 * fails with `ResultRefused`. Wrap such a handler in `effectTask` from `memoir/fp`, which runs its result.
 *
 * `store.close()` gives running handlers five seconds, and then aborts their `signal`. Unfinished deliveries are due
 * when the store is opened again. A store in memory aborts them immediately.
 *
 * A delivery that crashes the process is parked. After an unclean stop, a takeover from a dead process, or a change of
 * a cluster's leader, a delivery that may have been running raises a count in the log before its next attempt. The
 * count is cleared when the delivery succeeds, a minute after it first fails, or when the store closes. Attempts that
 * raise it to three begin one at a time in the process, each after the one before has ended or run for five seconds. A
 * start that finds a count of three parks the delivery, even if the crashes had another cause, such as exiting without
 * `close`. `store.effects.retry` reverts that. memoir counts an exit as a crash only if the store was not closed. So do
 * not call `store.close()` after an uncaught exception, or the same event can crash your program after every restart.
 *
 * On a shared log, one process at a time runs an effect. If it closes, or is unresponsive for `takeoverMs`, another
 * takes over. Replicas and read-only stores run no effects, but a replica still needs the option `effects`. In a
 * cluster, the leader runs them.
 *
 * Due deliveries take memory, and count towards the limits of the store. They are rows of the system table
 * `memoir.deliveries`, so you also see them in unfiltered change streams and in exports.
 *
 * @param options the name, the events and their handlers, and other settings; see {@link EffectOptions}
 * @returns the definition, for `createStore({ effects: […] })` and `openStore`
 * @throws `DefinitionInvalid` with the path of the invalid option
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, effects, table } from 'memoir';
 *
 * const events = { TicketOpened: t.strict({ id: t.string, from: t.string }) };
 * const mails = effects({
 *   name: 'mails',
 *   events,
 *   on: { TicketOpened: async ({ data }, { attempt }) => console.log('mail to', data.from, attempt) }, // mail to ada 1
 * });
 * const tables = { tickets: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const store = createStore({ tables, events, effects: [mails] });
 * store.transact((tx) => {
 *   tx.tickets.insert({ id: 't1' });
 *   tx.emit('TicketOpened', { id: 't1', from: 'ada' }, { stream: 't1' });
 * });
 * await store.effects.idle();
 * ```
 */
export function effects<const E extends Events>(options: EffectOptions<E>): Effects {
  if (!isObject(options)) throw invalid('options', `effects() needs { name, events, on }, got ${show(options)}`);
  refuseUnknownOptions('', options, OPTIONS);
  const { name, events, on, retry, concurrency, warnAfter } = options as EffectOptions<Events>;
  if (typeof name !== 'string' || name === '' || !name.isWellFormed())
    throw invalid('name', `must be a well-formed, non-empty string, got ${show(name)}`);
  if (!isObject(events)) throw invalid('events', `must be an object with codecs by type, got ${show(events)}`);
  const definition = Object.freeze({ name });
  definitions.set(definition, {
    name,
    handlers: handlersOf(on, events),
    retry: retryOf(retry),
    concurrency: wholeNumber('concurrency', concurrency, 10, 1),
    warnAfter: warnAfterOf(warnAfter),
  });
  return definition;
}

/** Checks the effects of a store. @param events the event types of the store @throws `DefinitionInvalid` */
export function effectsOf(given: unknown, events: ReadonlyMap<string, unknown>): readonly EffectDefinition[] {
  if (given === undefined) return [];
  if (!Array.isArray(given)) throw invalid('effects', `must be an array, got ${show(given)}`);
  const all = given.map((one: unknown, i) => {
    const definition = isObject(one) ? definitions.get(one) : undefined;
    if (definition === undefined) throw invalid(`effects.${i}`, `must be made by effects({ … }), got ${show(one)}`);
    const unknown = [...definition.handlers.keys()].find((type) => !events.has(type));
    if (unknown === undefined) return definition;
    const known = [...events.keys()].join(', ') || 'none';
    throw invalid(`effects.${i}.on.${unknown}`, `the store has no such event type; it has ${known}`);
  });
  const i = all.findIndex(({ name }, at) => all.slice(0, at).some((other) => other.name === name));
  if (i >= 0) throw invalid(`effects.${i}`, `another effect is also named ${show(all[i]!.name)}. Rename one of them`);
  return all;
}

function handlersOf(on: unknown, events: Events): ReadonlyMap<string, AnyHandler> {
  if (!isObject(on)) throw invalid('on', `must be an object with functions by event type, got ${show(on)}`);
  const handlers = Object.entries(on).filter(([, handler]) => handler !== undefined);
  for (const [type, handler] of handlers) {
    if (typeof handler !== 'function') throw invalid(`on.${type}`, `must be a function, got ${show(handler)}`);
    if (!Object.hasOwn(events, type)) throw invalid(`on.${type}`, 'is not in events. Add it there');
  }
  if (handlers.length === 0) throw invalid('on', 'must have at least one function');
  return new Map(handlers as [string, AnyHandler][]);
}

function retryOf(retry: unknown = {}): Required<EffectRetry> {
  if (!isObject(retry)) throw invalid('retry', `must be { times, firstMs, maxMs, when }, got ${show(retry)}`);
  refuseUnknownOptions('retry.', retry, RETRY_OPTIONS);
  const { times, firstMs, maxMs, when = () => true } = retry as { readonly [N in keyof EffectRetry]: unknown };
  if (typeof when !== 'function') throw invalid('retry.when', `must be a function, got ${show(when)}`);
  return {
    times: times === Infinity ? times : wholeNumber('retry.times', times, 100, 0),
    firstMs: wholeNumber('retry.firstMs', firstMs, 1000, 0, TIMER_MS_MAX),
    maxMs: wholeNumber('retry.maxMs', maxMs, 3_600_000, 0, TIMER_MS_MAX),
    when: when as Required<EffectRetry>['when'],
  };
}

function warnAfterOf(given: unknown = {}): EffectDefinition['warnAfter'] {
  if (!isObject(given)) throw invalid('warnAfter', `must be { attempts, ms }, got ${show(given)}`);
  refuseUnknownOptions('warnAfter.', given, ['attempts', 'ms']);
  const { attempts, ms } = given as Readonly<Record<string, unknown>>;
  return {
    attempts: attempts === Infinity ? attempts : wholeNumber('warnAfter.attempts', attempts, 6, 1),
    ms: ms === Infinity ? ms : wholeNumber('warnAfter.ms', ms, STUCK_MS, 1),
  };
}

function wholeNumber(path: string, given: unknown, byDefault: number, min: number, max = Infinity): number {
  const value = given ?? byDefault;
  if (Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max) return value as number;
  const limit = max === Infinity ? '' : ` to ${max}`;
  throw invalid(path, `must be a whole number from ${min}${limit}, got ${show(value)}`);
}
