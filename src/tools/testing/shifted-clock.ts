/** More than a year plus some of every smaller unit, so that every part of a date and time changes. */
const LATER_MS = (((400 * 24 + 5) * 60 + 7) * 60 + 11) * 1000 + 13;

/** Runs a function with the clocks set ahead by more than a year, and in another time zone. */
export function withShiftedClock<A>(run: () => A): A {
  const restore = shiftClock();
  try {
    return run();
  } finally {
    restore();
  }
}

/**
 * Sets all clocks of this process ahead, and changes its time zone if the host allows it. References to global
 * functions that were taken before keep the real time, so call it before you load other modules.
 * @returns a function that restores the clocks and the time zone
 */
export function shiftClock(): () => void {
  let ms = LATER_MS;
  const ahead = (): number => ms;
  const real = Date.now;
  const now = (): number => real() + ms;
  const undoes = [...dates(now), ...formats(), ...stopwatches(ahead), timeZone()];
  return () => {
    // Code may have kept a reference to a shifted clock, which must return the real time from now on.
    ms = 0;
    for (const undo of undoes.toReversed()) undo();
  };
}

type Undo = () => void;
type InMs = () => number;

function dates(now: InMs): Undo[] {
  const value = new Proxy(Date, {
    construct: (real, args, target) => Reflect.construct(real, args.length === 0 ? [now()] : args, target) as Date,
    apply: (real) => new real(now()).toString(),
    get: (real, key) => (key === 'now' ? now : (Reflect.get(real, key) as unknown)),
  });
  return [replaced(globalThis, 'Date', { value })];
}

type Format = (this: Intl.DateTimeFormat, date: Date | number) => unknown;

/** They read the global `Date`, so that they give the entry's time in a handler, as the originals do. */
function formats(): Undo[] {
  const { prototype } = Intl.DateTimeFormat;
  const real = Object.getOwnPropertyDescriptors(prototype) as Record<string, PropertyDescriptor>;
  return [
    replaced(prototype, 'format', {
      get(this: Intl.DateTimeFormat) {
        const format = real['format']!.get!.call(this) as Intl.DateTimeFormat['format'];
        return (date?: Date | number) => format(date ?? Date.now());
      },
    }),
    replaced(prototype, 'formatToParts', {
      value(this: Intl.DateTimeFormat, date?: Date | number) {
        return (real['formatToParts']!.value as Format).call(this, date ?? Date.now());
      },
    }),
  ];
}

function stopwatches(ahead: InMs): Undo[] {
  const { performance, process } = globalThis as Partial<Pick<typeof globalThis, 'performance' | 'process'>>;
  const undoes: Undo[] = [];
  if (performance !== undefined) {
    const now = performance.now.bind(performance);
    const { timeOrigin } = performance;
    // In a handler, the purity guard replaces `now` on the prototype, and changes the prototype's `timeOrigin`.
    const prototype = Object.getPrototypeOf(performance) as object;
    const shiftedOrigin = (): number => {
      const origin = (Reflect.get(prototype, 'timeOrigin', performance) as number | undefined) ?? timeOrigin;
      return origin === timeOrigin ? origin + ahead() : origin;
    };
    undoes.push(
      replaced(Object.hasOwn(performance, 'now') ? performance : prototype, 'now', { value: () => now() + ahead() }),
      replaced(performance, 'timeOrigin', { get: shiftedOrigin }),
    );
  }
  if (process !== undefined) {
    const nanoseconds = process.hrtime.bigint.bind(process.hrtime);
    const uptime = process.uptime.bind(process);
    const bigint = (): bigint => nanoseconds() + BigInt(ahead()) * 1_000_000n;
    const pair = ([seconds, rest] = [0, 0]): [number, number] => {
      const since = bigint() - BigInt(seconds) * SECOND_NS - BigInt(rest);
      return [Number(since / SECOND_NS), Number(since % SECOND_NS)];
    };
    undoes.push(
      replaced(process, 'hrtime', { value: Object.assign(pair, { bigint }) }),
      replaced(process, 'uptime', { value: () => uptime() + ahead() / 1000 }),
    );
  }
  return undoes;
}

const SECOND_NS = 1_000_000_000n;

/** Changes the time zone. Node applies a change of `TZ` at run time, except in a worker; browsers have no `TZ`. */
function timeZone(): Undo {
  const { env } = (globalThis as { process?: { env: Record<string, string | undefined> } }).process ?? { env: {} };
  const zone = env['TZ'];
  const { timeZone: inEffect } = new Intl.DateTimeFormat().resolvedOptions();
  // A zone on the other side of Greenwich, whose offset is not a whole number of hours.
  env['TZ'] = new Date(0).getTimezoneOffset() < 0 ? 'Pacific/Marquesas' : 'Asia/Kathmandu';
  return () => {
    // On Windows, Node keeps the last zone when `TZ` is deleted: see its node_env_var.cc.
    env['TZ'] = inEffect;
    if (zone === undefined) delete env['TZ'];
    else env['TZ'] = zone;
  };
}

/** Replaces a property. Undoing it has no effect if the property was replaced again in the meantime. */
function replaced(holder: object, key: string, by: PropertyDescriptor): Undo {
  const real = Object.getOwnPropertyDescriptor(holder, key);
  const asBefore = { configurable: true, enumerable: real?.enumerable === true };
  Object.defineProperty(holder, key, { ...asBefore, ...('value' in by && { writable: true }), ...by });
  return () => {
    const found = Object.getOwnPropertyDescriptor(holder, key);
    if (found === undefined || found.value !== by.value || found.get !== by.get) return;
    if (real === undefined) Reflect.deleteProperty(holder, key);
    else Object.defineProperty(holder, key, real);
  };
}
