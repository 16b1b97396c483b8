import type { AccessRules } from 'memoir/server';

import type { tables } from './schema.ts';

export interface User {
  readonly id: string;
}

// A table without a rule is hidden. Its history and `changes` are too, unless the rule has `past`.
// These rules apply only to reads. A command's `allow` says who may run it.
export const access: AccessRules<typeof tables, User> = {
  tasks: { read: (user) => ({ owner: user.id }) },
};
