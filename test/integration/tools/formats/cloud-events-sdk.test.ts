import { execFileSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { join } from 'node:path';

import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { toCloudEvents } from '../../../../src/entries/formats.js';
import { createStore, date, event } from '../../../../src/entries/index.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

/** The SDK declares Node 24 as its latest version. As a dependency of the repository, it would make `npm ci` warn. */
function installSdk() {
  const dir = testFolder();
  execFileSync('npm', ['install', '--prefix', dir, '--ignore-scripts', 'cloudevents@10.0.0'], { stdio: 'pipe' });
  return createRequire(join(dir, 'package.json'))('cloudevents');
}

it('writes events that the SDK of CloudEvents accepts and reads back', () => {
  const { CloudEvent, HTTP } = installSdk();
  using store = createStore({
    tables: {},
    events: { Paid: event(t.strict({ cents: t.bigint, at: date }), { personal: [] }) },
  });
  store.transact(
    (tx) => {
      tx.emit('Paid', { cents: 5n, at: new Date(0) }, { stream: 'payments-ada@example.org' });
      tx.emit('Paid', { cents: 5n, at: new Date(0) });
    },
    { id: 'request-1', meta: { by: 'ada' } },
  );
  const events = toCloudEvents(store.batch(1), { lineage: store.lineage });
  expect(events).toHaveLength(2);
  for (const written of events) {
    const headers = { 'content-type': 'application/cloudevents+json' };
    const read = HTTP.toEvent({ headers, body: JSON.stringify(written) });
    expect(read.validate()).toBe(true);
    expect(read).toMatchObject(written);
    expect(new CloudEvent(written).id).toBe(written.id);
  }
});
