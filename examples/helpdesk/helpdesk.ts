import { effects, openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { sessionTables } from 'memoir/server';

import { addAnswer, addMessage } from './commands.ts';
import { agentFor, openCount } from './queries.ts';
import { events, tables, type Tx } from './tables.ts';
import { upgrades } from './upgrades.ts';

export interface Mail {
  readonly to: string;
  readonly subject: string;
  readonly text: string;
}

/** Sends a mail. The `key` is the same in each attempt: a provider that knows it does not send the mail again. */
export type SendMail = (mail: Mail, key: string) => Promise<void>;

/** The name of this deployment. A copy of the data that is opened under another name sends no email. */
export function environmentName(): string {
  const environment = process.env['APP_ENV'];
  if (!environment) throw new Error('set APP_ENV, such as development or production');
  return environment;
}

/** What the store of each helpdesk is opened with. */
export function helpdeskOptions(send: SendMail) {
  const mails = effects({
    name: 'mails',
    events,
    on: {
      TicketOpened: ({ data: { ticket, to, subject } }, { key }) =>
        send({ to, subject: `#${ticket} ${subject}`, text: 'We have got your mail, and answer soon.' }, key),
      TicketAnswered: ({ data: { ticket, to, subject, text } }, { key }) =>
        send({ to, subject: `Re: #${ticket} ${subject}`, text }, key),
    },
  });
  // In the session tables, the server records which commands have run.
  return {
    environment: environmentName(),
    tables: { ...tables, ...sessionTables() },
    events,
    upgrades,
    effects: [mails],
  } as const;
}

/** Opens a single helpdesk whose data are in a folder; an empty one is a new helpdesk. For many, see companies.ts. */
export function openHelpdesk(dir: string, send: SendMail) {
  return openStore({ ...helpdeskOptions(send), log: fileLog({ dir }) });
}
export type Helpdesk = Awaited<ReturnType<typeof openHelpdesk>>;

/**
 * Opens a ticket for a mail from a customer. Mail servers deliver a mail again if they get no answer, so its id makes
 * the transaction happen only once.
 *
 * @returns the number of the ticket; undefined if the mail was received before
 */
export async function receive(desk: Helpdesk, id: string, from: string, subject: string, text: string) {
  const open = (tx: Tx): number => {
    const customer =
      tx.customers.find('byEmail', from) ?? tx.customers.insert({ id: tx.nextId('customer'), email: from });
    const ticket = tx.nextId('ticket');
    tx.tickets.insert({ id: ticket, customer: customer.id, agent: null, subject, status: 'open' });
    addMessage(tx, ticket, 'customer', text);
    tx.emit('TicketOpened', { ticket, to: from, subject }, { stream: `ticket-${ticket}` });
    return ticket;
  };
  return (await desk.transact(open, { id, meta: { actor: 'customer' } })).result;
}

/** Claims a ticket for a while, so that two agents do not answer it at the same time. Returns the agent who has it. */
export async function claim(desk: Helpdesk, agent: string, ticket: number, ms = 10 * 60_000): Promise<string> {
  const { result } = await desk.transact((tx) => {
    const holder = tx.claims.get(ticket)?.agent ?? agent;
    if (holder === agent) tx.claims.put({ ticket, agent, until: tx.at + ms });
    return holder;
  });
  return result;
}

/** Answers a ticket. The mail is sent when the answer is on the disk, and later if the mail server is down. */
export async function answer(desk: Helpdesk, agent: string, ticket: number, text: string): Promise<void> {
  await desk.transact(
    (tx) => {
      addAnswer(tx, ticket, agent, text);
      tx.claims.delete(ticket);
    },
    { meta: { actor: agent } },
  );
}

export async function close(desk: Helpdesk, agent: string, ticket: number): Promise<void> {
  await desk.transact((tx) => tx.tickets.update(ticket, { status: 'closed' }), { meta: { actor: agent } });
}

/**
 * Assigns a ticket to the agent for its topic, which another service finds out. Nobody waits for that service: if the
 * ticket or the agents have changed when it answers, it is asked again.
 */
export async function assign(desk: Helpdesk, ticket: number, topicOf: (subject: string) => Promise<string>) {
  const { result } = await desk.transactAsync(
    async (tx) => {
      const topic = await topicOf(tx.tickets.getOrThrow(ticket).subject);
      const [agent] = agentFor({ topic })(tx);
      return tx.tickets.update(ticket, { agent: agent?.id ?? null }).agent;
    },
    { meta: { actor: 'router' } },
  );
  return result;
}

/** Decided once, so that `forget` needs no operator. */
const PLACES = {
  // The id of an email can contain its sender's address.
  eraseIn: ['all:ids'],
  // Other people can use the same words, or quote the customer.
  keep: [
    'customers.email',
    'agents',
    'tickets',
    'messages',
    'claims',
    'event:TicketOpened',
    'event:TicketAnswered',
    'all:ids',
    'all:meta',
    'all:streams',
  ],
};

/**
 * Forgets a customer who asks for it: the tickets and messages go, too, and every trace in the history, the events and
 * the files. What others have written about the customer in their own tickets stays.
 */
export async function forget(desk: Helpdesk, email: string): Promise<void> {
  const customer = desk.now().customers.find('byEmail', email);
  if (customer !== undefined) await desk.erase({ table: 'customers', key: customer.id }, PLACES);
}

/** The largest number of tickets that were open at the same time, and the batch that opened the last of them. */
export async function busiestMoment(desk: Helpdesk): Promise<{ readonly open: number; readonly offset: number }> {
  let busiest = { open: 0, offset: 0 };
  for await (const { batch, view } of desk.steps()) {
    const { open } = openCount(view);
    if (open > busiest.open) busiest = { open, offset: batch.offset };
  }
  return busiest;
}

/** Who has changed a ticket, and its status since. */
export async function historyOf(desk: Helpdesk, ticket: number): Promise<readonly string[]> {
  const changes = await desk.history('tickets', ticket);
  return changes.map(({ meta, after }) => `${meta['actor'] ?? 'somebody'}: ${after?.status ?? 'deleted'}`);
}
