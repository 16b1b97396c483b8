import { Engine } from '../../../src/engine/tables/engine.js';

/** More than an ordinary test creates, so that only property tests exceed it. */
const ENGINES_MAX = 100;

/** The engines that began a transaction since this set was last cleared. */
export const used = new Set<Engine>();

/** The engines of failed tests, which are no longer checked. */
export const abandoned = new WeakSet<Engine>();

const begin = Object.getOwnPropertyDescriptor(Engine.prototype, 'begin')!.value as (this: Engine) => void;

Engine.prototype.begin = function (this: Engine): void {
  if (!abandoned.has(this)) used.add(this);
  if (used.size > ENGINES_MAX) used.delete(used.values().next().value!);
  begin.call(this);
};
