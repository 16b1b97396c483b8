import { isPlainObject } from '../../codecs/values/plain-data.js';
import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import type { StoreParts } from '../../core/store-parts.js';
import type { ProjectionGuard } from '../../projections/projection-guard.js';
import type { EventParts, EventSettings } from '../events/events-feature.js';
import type { ExpirySettings } from '../../constraints/expiry/expiry-feature.js';
import { LeftTimers } from './left-timers.js';
import type { TimerCommands } from './run-command.js';
import { TimerQueue } from './timer-queue.js';
import type { NextTime, TimerOptions } from './timer-types.js';
import { SchedulingTransaction, storeDefinitions } from './timer-writer.js';

export interface TimerSettings {
  readonly timers: 'automatic' | 'manual';
  readonly repeats: ReadonlyMap<string, NextTime>;
}

export type TimerParts = EventParts & {
  readonly settings: TimerSettings & TimerCommands & EventSettings & ExpirySettings;
  readonly projectionGuard: ProjectionGuard;
  readonly timerQueue: TimerQueue;
  readonly leftTimers: LeftTimers;
};

/** @throws `DefinitionInvalid` */
export function timerSettings({ timers = 'automatic', repeats = {} }: TimerOptions): TimerSettings {
  if (!['automatic', 'manual'].includes(timers))
    throw invalid('timers', `must be 'automatic' or 'manual', got ${show(timers)}`);
  if (!isPlainObject(repeats)) throw invalid('repeats', `must be an object of functions, got ${show(repeats)}`);
  for (const [name, nextTime] of Object.entries(repeats)) {
    if (typeof nextTime !== 'function')
      throw invalid(`repeats.${name}`, `must be a function that returns the next time, got ${show(nextTime)}`);
  }
  return { timers, repeats: new Map(Object.entries(repeats)) };
}

/** Lets transactions set and cancel timers. A `TimerRunner` fires them. */
export function addTimers(
  parts: StoreParts & Pick<TimerParts, 'settings'>,
): Pick<TimerParts, 'timerQueue' | 'leftTimers'> {
  storeDefinitions.set(parts.engine, parts.settings);
  parts.classes.extendTransaction(SchedulingTransaction);
  return { timerQueue: new TimerQueue(parts), leftTimers: new LeftTimers(parts) };
}
