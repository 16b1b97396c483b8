import { createHash } from 'node:crypto';

import type { Authenticate } from 'memoir/server';

export interface User {
  readonly id: string;
}

/** Accepts the header `Authorization: Bearer TOKEN`, given each user's token. */
export function tokenLogin(tokens: Readonly<Record<string, string>>): Authenticate<User> {
  // The map holds digests, so that the duration of a lookup reveals nothing about a token.
  const users = new Map(Object.entries(tokens).map(([id, token]) => [digestOf(`Bearer ${token}`), { id }]));
  return ({ headers }) => {
    const user = users.get(digestOf(headers.get('authorization') ?? ''));
    return user && { user };
  };
}

function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
