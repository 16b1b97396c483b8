import type { Order } from './launch.js';

/** The option `mode` of a store. */
export type Mode = 'production' | 'development';

export const MODES: readonly Mode[] = ['production', 'development'];

/** The headings of their columns. */
export const MODE_TITLES: Readonly<Record<Mode, string>> = { production: 'production', development: 'default mode' };

/** A job runs in production mode unless it names another. */
export function modeOf(order: Order): Mode {
  return (order['mode'] as Mode | undefined) ?? 'production';
}
