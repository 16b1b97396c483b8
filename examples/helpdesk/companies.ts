// Each company has a helpdesk in a store of its own. One more store, the directory, knows who works where.

import { join } from 'node:path';

import * as t from 'io-ts';
import { effects, openStore, table } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { fileLogs, openStores } from 'memoir/stores';

import { environmentName, helpdeskOptions, type Helpdesk, type SendMail } from './helpdesk.ts';

const users = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const memberships = table(t.strict({ user: t.string, company: t.string }), {
  primaryKey: ['user', 'company'],
  references: { user: { fields: ['user'], to: () => users, onDelete: 'cascade' } },
});
const events = { Hired: t.strict({ user: t.string, company: t.string, topics: t.array(t.string) }) };

export async function openCompanies(dir: string, send: SendMail) {
  // A helpdesk is in memory only while it is used, or has mails to send.
  const desks = await openStores({ ...helpdeskOptions(send), logs: fileLogs({ dir: join(dir, 'companies') }) });

  // No transaction spans two stores, so an effect adds the agent. With its key as the id, that happens once.
  const agents = effects({
    name: 'agents',
    events,
    on: {
      async Hired({ data: { user, company, topics } }, { key }) {
        const add = (desk: Helpdesk) => desk.transact((tx) => tx.agents.put({ id: user, topics }), { id: key });
        await desks.use(company, add, { create: true });
      },
    },
  });
  const log = fileLog({ dir: join(dir, 'directory') });
  const directory = await openStore({
    environment: environmentName(),
    tables: { users, memberships },
    events,
    effects: [agents],
    log,
  });

  return { desks, directory };
}
export type Companies = Awaited<ReturnType<typeof openCompanies>>;

/** Makes a user an agent of a company. A new company gets an empty helpdesk. */
export async function hire({ directory }: Companies, company: string, user: string, topics: string[]): Promise<void> {
  await directory.transact((tx) => {
    tx.users.put({ id: user });
    tx.memberships.put({ user, company });
    tx.emit('Hired', { user, company, topics }, { stream: company });
  });
}
