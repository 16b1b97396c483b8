import type { AccessRules } from 'memoir/server';

import type { tables } from './schema.js';

export interface User {
  readonly id: string;
}

// A table without a rule is hidden. These rules apply only to reads, so give every command an `allow`.
export const access: AccessRules<typeof tables, User> = {
  tasks: { read: (user) => ({ owner: user.id }) },
};
