/** The application of the network tests. Servers, pages and clients in Node share it. */
import * as t from 'io-ts';

import { table, type Transaction } from '../../../src/entries/core.js';
import { commandOn, Rejection } from '../../../src/entries/commands.js';
import { queryOn } from '../../../src/entries/query.js';

const teams = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const members = table(t.strict({ teamId: t.string, user: t.string }), {
  primaryKey: ['teamId', 'user'],
  references: { team: { fields: ['teamId'], to: () => teams } },
});
const Ticket = t.strict({ id: t.number, teamId: t.string, votes: t.number, isOpen: t.boolean, cost: t.number });
const tickets = table(Ticket, { primaryKey: 'id', references: { team: { fields: ['teamId'], to: () => teams } } });
const comments = table(t.strict({ id: t.string, ticketId: t.number, text: t.string }), {
  primaryKey: 'id',
  references: { ticket: { fields: ['ticketId'], to: () => tickets } },
});
/** The label of each command that was accepted from a user, in order. One that ran twice is there twice. */
const journals = table(t.strict({ user: t.string, labels: t.array(t.string) }), { primaryKey: 'user' });
export const tables = { teams, members, tickets, comments, journals };

export const TEAMS = ['red', 'blue', 'green'];
export const USERS = ['ada', 'bob', 'cy'];
export const TICKETS = 8;

const command = commandOn(tables).forUser<{ id: string }>();
type Tx = Transaction<typeof tables>;

/** A command that also writes its label to the journal, and returns its place there. */
function journaled<P extends t.Props>(
  fields: P,
  run: (tx: Tx, input: t.TypeOfProps<P>, newId: () => string) => unknown,
) {
  return command(
    t.strict({ label: t.string, ...fields }),
    (tx, given, { user, newId }) => {
      const input = given as t.TypeOfProps<P> & { label: string };
      run(tx, input, newId);
      const { labels } = tx.journals.getOrThrow(user.id);
      tx.journals.update(user.id, { labels: [...labels, input.label] });
      return labels.length;
    },
    { allow: true },
  );
}

/** Only `vote` can be refused. */
export const commands = {
  setUp: command(
    t.null,
    (tx) => {
      for (const id of TEAMS) tx.teams.insert({ id });
      for (const [i, user] of USERS.entries()) {
        tx.journals.insert({ user, labels: [] });
        for (const teamId of TEAMS.toSpliced(i, 1)) tx.members.insert({ teamId, user });
      }
      for (let id = 0; id < TICKETS; id++)
        tx.tickets.insert({ id, teamId: TEAMS[id % TEAMS.length]!, votes: 0, isOpen: id > 0, cost: 7 });
    },
    { allow: true },
  ),
  vote: journaled({ id: t.number }, (tx, { id }) => {
    const { isOpen, votes } = tx.tickets.getOrThrow(id);
    if (!isOpen) throw new Rejection('Closed', 'the ticket is closed');
    tx.tickets.update(id, { votes: votes + 1 });
  }),
  toggle: journaled({ id: t.number }, (tx, { id }) => {
    tx.tickets.update(id, { isOpen: !tx.tickets.getOrThrow(id).isOpen });
  }),
  move: journaled({ id: t.number, teamId: t.string }, (tx, { id, teamId }) => tx.tickets.update(id, { teamId })),
  comment: journaled({ id: t.number, text: t.string }, (tx, { id, text }, newId) =>
    tx.comments.insert({ id: newId(), ticketId: id, text }),
  ),
  joinOrLeave: journaled({ teamId: t.string, user: t.string }, (tx, { teamId, user }) => {
    if (!tx.members.delete([teamId, user])) tx.members.insert({ teamId, user });
  }),
  note: journaled({}, () => undefined),
};

export const query = queryOn(tables);
export const queries = {
  journal: query('journals'),
  closed: query('tickets', { where: { isOpen: false } }),
  top: query('tickets', { orderBy: { votes: 'desc' }, limit: 3, with: { comments: true } }),
  perTeam: query('tickets', { groupBy: ['teamId'], measures: { n: 'count' } }),
};
