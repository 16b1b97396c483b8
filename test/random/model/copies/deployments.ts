// A store whose projection `contacts` cannot be folded again after an erasure, on each deployment.
import * as t from 'io-ts';
import { onTestFinished } from 'vitest';

import { commandOn } from '../../../../src/entries/commands.js';
import { openNode } from '../../../../src/entries/fsm.js';
import {
  createStore,
  event,
  openStore,
  projection,
  table,
  type ErasureReceipt,
} from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { fileLogs, openStores } from '../../../../src/entries/stores.js';
import { localCluster } from '../../../../src/entries/testing.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import type { Store } from '../harness/store-types.js';

export const ERASED = 'nobody@example.org';

const User = t.strict({ id: t.string, email: t.string });
const Mail = t.strict({ id: t.string, email: t.string, isWanted: t.boolean });
export type Mail = t.TypeOf<typeof Mail>;

const tables = { users: table(User, { primaryKey: 'id' }) };
const events = { Asked: event(Mail, { personal: { table: 'users', key: 'id', fields: { email: ERASED } } }) };
export const contactsTable = table(t.strict({ email: t.string }), { primaryKey: 'email' });

const contacts = projection({
  name: 'contacts',
  events,
  tables: { contacts: contactsTable },
  on: {
    Asked(tx, { data: { email, isWanted } }) {
      if (email === ERASED) throw new Error('not a real address');
      if (isWanted) tx.contacts.put({ email });
      else tx.contacts.delete(email);
    },
  },
});

const commands = {
  ask: commandOn(tables, events)(Mail, (tx, mail) => write(tx as never, mail)),
};

const definitions = { environment: 'test', tables, events, projections: [contacts], onError() {} } as const;

export interface Deployment {
  /** The store from which the copies are fed. */
  readonly reader: Store;
  /** Both resolve when the reader has the change. */
  ask(mail: Mail): Promise<void>;
  erase(key: string, options: object): Promise<ErasureReceipt>;
}

function write(tx: Parameters<Parameters<Store['transact']>[0]>[0], mail: Mail): void {
  tx['users']!.put({ id: mail.id, email: mail.email });
  tx.emit('Asked', mail, {});
}

function ofStores(writing: object, reading = writing): Deployment {
  const writer = writing as Store;
  const reader = reading as Store;
  return {
    reader,
    async ask(mail) {
      await reader.waitFor((await writer.transact((tx) => write(tx, mail))).offset);
    },
    async erase(key, options) {
      const receipt = await writer.erase({ table: 'users', key }, options);
      await reader.waitFor(receipt.offset);
      return receipt;
    },
  };
}

function closedAfterTest<A extends { close(): unknown }>(resource: A): A {
  onTestFinished(async () => void (await resource.close()));
  return resource;
}

async function twoProcesses(writers: 'one' | 'many'): Promise<Deployment> {
  const medium = new BlockMedium();
  const log = sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'copies', writers });
  const open = async () => closedAfterTest(await openStore({ ...definitions, log, retain: 'all' }));
  return ofStores(await open(), await open());
}

export const DEPLOYMENTS: Readonly<Record<string, () => Deployment | Promise<Deployment>>> = {
  memory: () => ofStores(closedAfterTest(createStore({ ...definitions, keep: 'all' }))),
  async folder() {
    const log = fileLog({ dir: testFolder(), fsync: 'never' });
    return ofStores(closedAfterTest(await openStore({ ...definitions, log })));
  },
  'one writer': () => twoProcesses('one'),
  'many writers': () => twoProcesses('many'),
  async tenant() {
    const logs = fileLogs({ dir: testFolder(), fsync: 'never' });
    const stores = closedAfterTest(await openStores({ ...definitions, logs }));
    const finished = Promise.withResolvers<void>();
    onTestFinished(() => finished.resolve());
    return new Promise((resolve, reject) => {
      const keepOpen = (store: object): Promise<void> => {
        resolve(ofStores(store));
        return finished.promise;
      };
      stores.use('acme', keepOpen, { create: true }).catch(reject);
    });
  },
  async cluster() {
    const log = fileLog({ dir: testFolder(), fsync: 'never' });
    const consensus = localCluster().member('a');
    const node = closedAfterTest(
      await openNode({ ...definitions, commands, subscriptions: ['search'], consensus, log }),
    );
    return {
      reader: node.store as never,
      ask: async (mail) => void (await node.run('ask', mail)),
      erase: (key, options) => node.erase({ table: 'users', key }, options),
    };
  },
};
