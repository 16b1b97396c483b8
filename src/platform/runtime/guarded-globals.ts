// The stand-ins for the host's clocks, randomness and timers. A program may keep a stand-in, so outside a guarded call
// each one behaves like its original.

import { MemoirError } from '../errors.js';
import { outsideGuard, running, type BatchValues, type GuardedCall } from './guarded-call.js';
import { standInFor, swapOf, SwappedProperty, type HostFunction, type Swap, type Wrap } from './property-swap.js';

// What to use instead of a global that is refused.
const ARGUMENTS = 'let it depend only on its arguments';
export const RANDOMNESS = 'use `tx.random()`, and pass new ids in with the input';
export const ASYNCHRONOUS = 'it must be synchronous; put asynchronous work into a subscriber';

/** Refuses a global that no batch can replace, or reports it if the function is only watched. @throws `ImpureFold` */
export function refuse(global: string, instead: string): void {
  const { call } = running;
  if (call === undefined) return;
  if (call.name !== undefined) throw violate(call, global, instead);
  report(call, global);
}

/**
 * Reports the use of a clock or of `Math.random`, and returns the batch that replaces it. Without a batch, the guarded
 * call fails only when it ends, because a library may remember an error: Luxon 3.7 marks a time zone as invalid for the
 * whole process if `format()` throws (`isValidZone` and `create` in its src/zones/IANAZone.js).
 */
function batchFor(global: string): BatchValues | undefined {
  const { call } = running;
  if (call === undefined) return undefined;
  report(call, global);
  if (call.batch === undefined && call.name !== undefined) violate(call, global, ARGUMENTS);
  return call.batch;
}

/** The time for a clock in whole milliseconds, or undefined if the real clock applies. */
function timeFor(global: string): number | undefined {
  const at = batchFor(global)?.at;
  if (at === undefined) return undefined;
  // The time of an empty log is -Infinity.
  return Number.isFinite(at) ? Math.floor(at) : 0;
}

function report({ onUse }: GuardedCall, global: string): void {
  if (onUse !== undefined) outsideGuard(() => onUse(global));
}

function violate(call: GuardedCall, global: string, instead: string): MemoirError {
  return (call.violation ??= new MemoirError('ImpureFold', `${call.name!} used ${global}: ${instead}`));
}

/** True if Node itself has called a stand-in. For example, the console schedules a tick, and times with `hrtime`. */
function isCalledByNode(standIn: HostFunction): boolean {
  const limit: unknown = Reflect.get(Error, 'stackTraceLimit');
  const trace: { stack?: unknown } = {};
  // The program may have turned stack traces off.
  Reflect.set(Error, 'stackTraceLimit', 1);
  Error.captureStackTrace(trace, standIn);
  Reflect.set(Error, 'stackTraceLimit', limit);
  return /[ (]node:/.test(String(trace.stack));
}

/** Gives a stand-in the name and the other properties of its original, such as the `clock` of a fake timer. */
function inheriting(standIn: HostFunction, original: HostFunction): HostFunction {
  Reflect.deleteProperty(standIn, 'name');
  Reflect.deleteProperty(standIn, 'length');
  return Object.setPrototypeOf(standIn, original) as HostFunction;
}

/**
 * @param answer returns the result of a call in a guarded function, or undefined to call the original
 * @param isUsedByNode true if Node's own code calls the function, and must get the original
 */
function answering(
  answer: (args: readonly unknown[], callOriginal: (...args: unknown[]) => unknown) => unknown,
  isUsedByNode = false,
): Wrap {
  return (original) => {
    function standIn(this: unknown, ...args: unknown[]): unknown {
      if (running.call === undefined || (isUsedByNode && isCalledByNode(standIn))) return original.apply(this, args);
      return answer(args, original.bind(this)) ?? original.apply(this, args);
    }
    return inheriting(standIn, original);
  };
}

function refusing(global: string, instead: string): Wrap {
  return answering(() => refuse(global, instead));
}

/**
 * Lets the call through, and fails the guarded call when it ends. A stream sets a flag before it schedules its next
 * step, so an error here would stop a logger for the whole process, as it does with winston 3. lru-cache 11 keeps
 * its last reading of the clock until a timer clears it, so none of its entries would expire any more.
 */
function refusingAtEnd(global: string, isUsedByNode = false): Wrap {
  return answering(() => {
    const call = running.call!;
    if (call.name === undefined) report(call, global);
    else violate(call, global, ASYNCHRONOUS);
  }, isUsedByNode);
}

/** @param read converts the batch's time to the result of the clock */
function clock(global: string, read: (at: number, args: readonly unknown[]) => unknown, isUsedByNode = false): Wrap {
  return answering((args) => {
    const at = timeFor(global);
    return at === undefined ? undefined : read(at, args);
  }, isUsedByNode);
}

/** The stand-in is a function, since a proxy would make each `new Date(time)` and `instanceof Date` in a fold slow. */
function wrapDate(original: HostFunction): HostFunction {
  const Original = original as unknown as new (...args: unknown[]) => Date;
  function standIn(...args: unknown[]): unknown {
    const target = new.target as HostFunction | undefined;
    if (target === undefined) {
      const at = timeFor('Date()');
      return at === undefined ? original() : new Original(at).toString();
    }
    const at = args.length === 0 ? timeFor('new Date()') : undefined;
    if (at !== undefined) args.push(at);
    if (target !== standIn) return Reflect.construct(Original, args, target);
    return args.length === 1 ? new Original(args[0]) : new Original(...args);
  }
  standIn.prototype = original.prototype as unknown;
  // A test may replace `now` on the original at any time.
  standIn.now = (): number => timeFor('Date.now') ?? (original as unknown as DateConstructor).now();
  return inheriting(standIn, original);
}

/**
 * For the clocks that measure durations, the process has begun this many milliseconds before the batch's time. With a
 * large value, an entry that a fold puts into a cache would never expire. lru-cache 11 takes 0 for no time at all.
 */
const UPTIME_MS = 1;

/** Like `process.hrtime`, which subtracts an earlier result if it gets one. */
function hrtimeOf(_: number, [earlier = [0, 0]]: readonly unknown[]): [number, number] {
  const [earlierSeconds, earlierNanoseconds] = earlier as [number, number];
  const nanoseconds = UPTIME_MS * 1e6 - earlierNanoseconds;
  return nanoseconds < 0 ? [-1 - earlierSeconds, nanoseconds + 1e9] : [0 - earlierSeconds, nanoseconds];
}

function wrapHrtime(original: HostFunction): HostFunction {
  const nanosecondsOf = (): bigint => BigInt(UPTIME_MS * 1e6);
  const standIn = clock('process.hrtime', hrtimeOf, true)(original);
  const { bigint } = original as { readonly bigint?: HostFunction };
  return Object.assign(standIn, bigint && { bigint: clock('process.hrtime.bigint', nanosecondsOf, true)(bigint) });
}

/** A method of `Intl.DateTimeFormat` reads the clock only if it gets no date. */
function formatting(method: string): Wrap {
  const global = `${method}() of Intl.DateTimeFormat`;
  return answering(([date], format) => format(date === undefined ? timeFor(global) : date));
}

interface Instant {
  toZonedDateTimeISO(zone: unknown): Readonly<Record<'toPlainDateTime' | 'toPlainDate' | 'toPlainTime', () => unknown>>;
}

interface TemporalHost {
  readonly Now: { timeZoneId(): string };
  readonly Instant: { fromEpochMilliseconds(at: number): Instant };
}

/** The methods that read the clock are those of ECMAScript's Temporal, "The Temporal.Now Object". */
function temporalClocks({ Now, Instant }: TemporalHost): SwappedProperty[] {
  const zoned = (at: number, [zone = Now.timeZoneId()]: readonly unknown[]) =>
    Instant.fromEpochMilliseconds(at).toZonedDateTimeISO(zone);
  const reads: Readonly<Record<string, (at: number, args: readonly unknown[]) => unknown>> = {
    instant: (at) => Instant.fromEpochMilliseconds(at),
    zonedDateTimeISO: zoned,
    plainDateTimeISO: (at, args) => zoned(at, args).toPlainDateTime(),
    plainDateISO: (at, args) => zoned(at, args).toPlainDate(),
    plainTimeISO: (at, args) => zoned(at, args).toPlainTime(),
  };
  return Object.entries(reads).map(([key, read]) => new SwappedProperty(Now, key, clock('Temporal.Now', read)));
}

const DATE_AT_LOAD = Date;
let usualSwap: Swap | undefined;
let wholeSwap: Swap | undefined;

/**
 * Returns the swap for a guarded call. Each property in a swap costs each fold time, so the stand-ins of the rarely
 * used functions stay in place. A replaced `Date` indicates fake timers, which may have replaced those functions too,
 * and which must find their own ones again after the call.
 */
export function swapOfGlobals(): Swap {
  if (Date !== DATE_AT_LOAD) return (wholeSwap ??= prepareSwap([...SWAPPED, ...RARELY_USED], []));
  return (usualSwap ??= prepareSwap(SWAPPED, RARELY_USED));
}

function prepareSwap(swapped: readonly SwappedProperty[], lasting: readonly SwappedProperty[]): Swap {
  if (usualSwap === undefined && wholeSwap === undefined) wrapGettersAndTemporal();
  for (const property of lasting) property.replace();
  return swapOf(swapped);
}

/** These stand-ins always stay in place: replacing a getter takes as long as a whole swap. */
function wrapGettersAndTemporal(): void {
  const temporal = Reflect.get(globalThis, 'Temporal') as TemporalHost | undefined;
  for (const property of temporal === undefined ? [] : temporalClocks(temporal)) property.replace();
  wrapGetter(
    TIME_ORIGIN_OWNER,
    'timeOrigin',
    clock('performance.timeOrigin', (at) => at - UPTIME_MS),
  );
  const wrapFormat = formatting('format');
  const getFormat = answering((_, get) => standInFor(get() as HostFunction, wrapFormat));
  wrapGetter(Intl.DateTimeFormat.prototype, 'format', getFormat);
}

function wrapGetter(holder: object | undefined, key: string, wrap: Wrap): void {
  const found = holder && Reflect.getOwnPropertyDescriptor(holder, key);
  if (found?.get === undefined || found.configurable !== true) return;
  Object.defineProperty(holder, key, { ...found, get: wrap(found.get) });
}

const TIME_ORIGIN_OWNER = ownerOf(Reflect.get(globalThis, 'performance'), 'timeOrigin');

/** A program may call these in its hot loops, or compare them, so it gets the originals outside the guard. */
const SWAPPED: readonly SwappedProperty[] = [
  new SwappedProperty(globalThis, 'Date', wrapDate),
  // So that `new date.constructor()` is covered too.
  new SwappedProperty(Date.prototype, 'constructor', wrapDate),
  ...propertyOf(
    'performance.now',
    clock('performance.now', () => UPTIME_MS),
  ),
  ...propertyOf(
    'Math.random',
    answering(() => batchFor('Math.random')?.random()),
  ),
  ...refusedProperties(ASYNCHRONOUS, 'setInterval', 'fetch'),
  ...['setTimeout', 'setImmediate', 'queueMicrotask'].flatMap((name) => propertyOf(name, refusingAtEnd(name))),
  ...propertyOf('process.nextTick', refusingAtEnd('process.nextTick', true)),
];

const RARELY_USED: readonly SwappedProperty[] = [
  new SwappedProperty(Intl.DateTimeFormat.prototype, 'formatToParts', formatting('formatToParts')),
  ...propertyOf('process.hrtime', wrapHrtime),
  ...propertyOf(
    'process.uptime',
    clock('process.uptime', () => UPTIME_MS / 1000, true),
  ),
  ...refusedProperties(RANDOMNESS, 'crypto.randomUUID', 'crypto.getRandomValues'),
  ...refusedProperties(ASYNCHRONOUS, 'AbortSignal.timeout'),
];

function refusedProperties(instead: string, ...names: readonly string[]): SwappedProperty[] {
  return names.flatMap((name) => propertyOf(name, refusing(name, instead)));
}

/** The replaceable property of a global, or of a member of one; empty if the host does not have it. */
function propertyOf(name: string, wrap: Wrap): SwappedProperty[] {
  const [key = '', global] = name.split('.').toReversed();
  const holder = ownerOf(global === undefined ? globalThis : Reflect.get(globalThis, global), key);
  return holder === undefined ? [] : [new SwappedProperty(holder, key, wrap)];
}

/** The object that has the own property: `holder` or one of its prototypes. */
function ownerOf(holder: unknown, key: string): object | undefined {
  let owner = holder as object | null | undefined;
  while (owner && !Object.hasOwn(owner, key)) owner = Reflect.getPrototypeOf(owner);
  return owner ?? undefined;
}
