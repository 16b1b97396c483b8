// A query is a function of a view. The same one serves for the present, the past, a transaction, and as a live query.

import { param, queryOn } from 'memoir/query';

import { tables } from './tables.ts';

const query = queryOn(tables);

export const openTickets = query('tickets', { where: { status: 'open' }, select: ['id', 'subject', 'agent'] });

export const openCount = query('tickets', { where: { status: 'open' }, measures: { open: 'count' } });

export const agentFor = query('agents', { where: { topics: { some: param('topic') } }, limit: 1 });

/** How much has been written in the tickets of each agent that are not closed. */
export const workload = query('messages', {
  where: { $has: { ticket: { status: { ne: 'closed' } } } },
  groupBy: { agent: 'ticket.agent' },
  measures: { messages: 'count', tickets: { countDistinct: 'ticket' } },
  orderBy: { messages: 'desc' },
});

/** What the page shows: the newest tickets, each with its customer and its last message. */
export const board = query('tickets', {
  with: { customer: { select: ['email'] }, messages: { orderBy: { no: 'desc' }, limit: 1 } },
  orderBy: { id: 'desc' },
  limit: 100,
});

export const allMessages = query('messages');
