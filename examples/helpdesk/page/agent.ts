import { connect } from 'memoir/client';

import { commands } from '../commands.ts';
import { tables } from '../tables.ts';

/** Each agent has a client of their own, as on two computers. Rows and commands survive a reload. */
export function connectAs(id: string, company: string) {
  const headers = { 'x-agent': id };
  return connect({
    url: '/api',
    store: company,
    tables,
    commands,
    user: { id },
    headers,
    storage: 'helpdesk',
    keepRefused: true,
  });
}
export type DeskClient = ReturnType<typeof connectAs>;

export const nameOf = (id: string): string => id.charAt(0).toUpperCase() + id.slice(1);
