// What agents can do from the page. Each command runs in the browser at once, and then on the server, which decides.

import * as t from 'io-ts';
import { commandOn, Rejection } from 'memoir/commands';

import { events, tables, type Tx } from './tables.ts';

const command = commandOn(tables, events).forUser<{ id: string }>();
const OnTicket = t.strict({ ticket: t.number });
/** The server admits only the agents of a company to its helpdesk, and each of them may run every command. */
const forAgents = { allow: true } as const;

export const commands = {
  take: command(OnTicket, (tx, { ticket }, { user }) => take(tx, ticket, user.id), forAgents),
  answer: command(
    t.strict({ ticket: t.number, text: t.string }),
    (tx, { ticket, text }, { user }) => {
      if (text.trim() === '') throw new Rejection('Empty', 'an answer needs a text');
      take(tx, ticket, user.id);
      addAnswer(tx, ticket, user.id, text);
    },
    forAgents,
  ),
  close: command(
    OnTicket,
    (tx, { ticket }, { user }) => {
      take(tx, ticket, user.id);
      tx.tickets.update(ticket, { status: 'closed' });
    },
    forAgents,
  ),
  reopen: command(
    OnTicket,
    (tx, { ticket }) => void tx.tickets.update(ticket, { status: 'open', agent: null }),
    forAgents,
  ),
};

/** A ticket belongs to the first agent who works on it. */
function take(tx: Tx, ticket: number, by: string): void {
  const { agent } = tx.tickets.getOrThrow(ticket);
  if (agent !== null && agent !== by) throw new Rejection('Taken', 'another agent has the ticket', { ticket, agent });
  tx.tickets.update(ticket, { agent: by });
}

export function addAnswer(tx: Tx, ticket: number, agent: string, text: string): void {
  const { customer, subject } = tx.tickets.update(ticket, { status: 'answered', agent });
  addMessage(tx, ticket, agent, text);
  const to = tx.customers.getOrThrow(customer).email;
  tx.emit('TicketAnswered', { ticket, to, subject, text }, { stream: `ticket-${ticket}` });
}

export function addMessage(tx: Tx, ticket: number, by: string, text: string): void {
  const last = tx.messages.last({ prefix: [ticket] })?.no ?? 0;
  tx.messages.insert({ ticket, no: last + 1, by, text });
}
