import { printError } from './print-error.js';
import { detached } from './async/async-context.js';
import { onAbort, type Abort } from './async/abort.js';
import { outsideGuard } from './runtime/guarded-call.js';

/** The longest delay of a timer, in ms. Node fires one with a longer delay at once. */
export const TIMER_MS_MAX = 2 ** 31 - 1;

/** The host functions that a store uses, each replaceable in its options. Other files do not access the host. */
export interface Platform {
  /** Milliseconds since 1970. */
  readonly clock: () => number;
  /** Milliseconds since 1970, unaffected by clock changes: the process's start time plus monotonic time. */
  readonly steadyClock: () => number;
  /** Creates a unique id, for a log or a batch. */
  readonly lineage: () => string;
  /** From 0 to below 1, for jitter. */
  readonly random: () => number;
  readonly onError: (error: unknown) => void;
  readonly reclaimer: Reclaimer;
  /** Monotonic time in milliseconds, from an arbitrary origin. */
  readonly elapsed: () => number;
  /** Lets pending events be handled, then resolves. */
  readonly pause: () => Promise<void>;
  /** Like `pause`, but does not keep the process alive. */
  readonly idle: () => Promise<void>;
  /** Resolves after `ms` milliseconds, or when the signal is aborted. */
  readonly wait: (ms: number, signal?: Abort) => Promise<void>;
  /**
   * Calls `act` with `target` after at most `TIMER_MS_MAX`. Keeps neither the process alive nor `target` in memory.
   * `act` runs outside the caller's async context.
   *
   * @returns a function that cancels it
   */
  readonly after: <A extends object>(ms: number, target: A, act: (target: A) => void) => () => void;
}

/** Releases the resources of garbage-collected objects. Only a safety net: it may run late or never. */
export interface Reclaimer {
  watch(target: object, release: () => void): void;
}

const dateNow = (): number => Date.now();
const performanceNow = (): number => performance.now();

/** The clocks, timers and ids of the runtime. They are the real ones, also while a fold runs under the purity guard. */
export const platform: Platform = {
  clock: () => outsideGuard(dateNow),
  steadyClock: () => outsideGuard(() => timeOrigin() + performance.now()),
  lineage: randomIds(),
  random: () => outsideGuard(() => Math.random()),
  onError: printError,
  reclaimer: createReclaimer(),
  elapsed: () => outsideGuard(performanceNow),
  pause,
  idle,
  wait,
  after,
};

/** The version of Node, such as `24.1.0`. Bun and Deno name the version that they imitate, and browsers none. */
export function nodeVersion(): string | undefined {
  return (globalThis as { readonly process?: { readonly versions?: { readonly node?: string } } }).process?.versions
    ?.node;
}

const fakeOrigins = new WeakMap<object, number>();

/** The time at which `performance.now()` was 0. It does not change with the clock (High Resolution Time, section 4). */
function timeOrigin(): number {
  const origin: unknown = performance.timeOrigin;
  if (typeof origin === 'number') return origin;
  // The fake timers of Jest 29 install a new `performance`, in which `timeOrigin` is a function that does nothing.
  if (!fakeOrigins.has(performance)) fakeOrigins.set(performance, Date.now() - performance.now());
  return fakeOrigins.get(performance)!;
}

/** Creates ids of 32 random hexadecimal digits. Creates 128 at once, because each call of `crypto` is expensive. */
function randomIds(): () => string {
  const random = new Uint8Array(128 * 16);
  const digits = new Uint16Array(random.length);
  const decoder = new TextDecoder();
  let text = '';
  let at = 0;
  return () => {
    if (at === text.length) {
      outsideGuard(() => crypto.getRandomValues(random));
      for (let i = 0; i < random.length; i++) digits[i] = HEX[random[i]!]!;
      text = decoder.decode(digits);
      at = 0;
    }
    at += 32;
    return text.slice(at - 32, at);
  };
}

const PAIRS = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));

/** The two hexadecimal digits of each byte, in the two bytes of an element. */
const HEX = new Uint16Array(Uint8Array.from(new TextEncoder().encode(PAIRS.join(''))).buffer);

/** The original `setImmediate`, to detect the mock timers of node:test, which have no marker of their own. */
const initialImmediate = globalThis.setImmediate;

async function pause(): Promise<void> {
  await new Promise<void>((resolve) => {
    // Browsers have no setImmediate, and throttle the timers of hidden pages to one per second, later one per minute
    // (https://developer.chrome.com/blog/timer-throttling-in-chrome-88), but not messages.
    if (typeof setImmediate !== 'function') return afterMessage(resolve);
    const immediate = setImmediate(resolve);
    // The fake timers of Jest and Vitest (@sinonjs/fake-timers) have a `clock`, and run only when the test advances it.
    // With those, also resolve through a message, so that a test can await a snapshot without advancing the clock.
    if (setImmediate === initialImmediate && !('clock' in setImmediate)) return;
    const clear = clearImmediate;
    afterMessage(() => {
      clear(immediate);
      resolve();
    });
  });
}

/** Calls `act` in a later turn of the event loop, without a timer. */
function afterMessage(act: () => void): void {
  const { port1, port2 } = new MessageChannel();
  const onMessage = (): void => {
    port1.close();
    act();
  };
  Object.assign(port1, { onmessage: onMessage });
  port2.postMessage(undefined);
}

async function wait(ms: number, signal?: Abort): Promise<void> {
  if (signal?.aborted === true) return;
  await new Promise<void>((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      stopListening();
      resolve();
    };
    const timer = setTimeout(end, ms);
    const stopListening = onAbort(signal, end);
  });
}

/** Calls `act` after a delay of any length; never if that is `Infinity`. Returns a function that cancels the call. */
export function startTimer(ms: number, act: () => void): () => void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const start = (left: number): void => {
    const next = Math.min(left, TIMER_MS_MAX);
    timer = setTimeout(() => (left > next ? start(left - next) : act()), next);
  };
  if (ms !== Infinity) start(ms);
  return () => clearTimeout(timer);
}

async function idle(): Promise<void> {
  if (typeof setImmediate !== 'function') return pause();
  // Not setImmediate: an unreferenced immediate does not run while the event loop waits for a timer.
  await new Promise<void>((resolve) => void unreferencedTimer(0, resolve));
}

function after<A extends object>(ms: number, target: A, act: (target: A) => void): () => void {
  const weak = new WeakRef(target);
  const fire = (): void => {
    const found = weak.deref();
    if (found !== undefined) act(found);
  };
  return detached(() => unreferencedTimer(ms, fire));
}

function unreferencedTimer(ms: number, act: () => void): () => void {
  const timer: unknown = setTimeout(act, ms);
  // Browsers return a number.
  if (typeof timer === 'object') (timer as { unref(): void }).unref();
  return () => clearTimeout(timer as ReturnType<typeof setTimeout>);
}

function createReclaimer(): Reclaimer {
  const registry = new FinalizationRegistry<() => void>((release) => release());
  return { watch: (target, release) => registry.register(target, release) };
}
