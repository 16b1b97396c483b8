import type { InputOf } from 'memoir/commands';

import type { User } from './access.ts';
import type { commands } from './commands.ts';

/**
 * Runs a command as a user, whom its `allow` must accept. A repeated `id` runs only once within `retention.idMs`. An
 * effect can be retried later than that, so its command must be safe to repeat.
 */
export type Run = <N extends keyof typeof commands>(
  name: N,
  input: InputOf<(typeof commands)[N]>,
  options: { readonly user: User; readonly id?: string },
) => Promise<unknown>;

// List your effects here. Their handlers write with `run`:
//   effects({ name: 'finish', events, on: {
//     Added: ({ data }) => run('complete', { id: data.id }, { user: { id: data.owner } }),
//   } })
export const createEffects = (_run: Run) => [];
