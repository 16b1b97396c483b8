import * as t from 'io-ts';

import { event } from '../../../src/entries/index.js';
import { Amount, recordedShop } from '../servers/recorded-shop.js';

export const erasableEvents = {
  Added: event(Amount, { personal: [] }),
  Reminded: event(t.strict({ text: t.string }), { personal: [] }),
};

/** A recorded shop whose events declare their personal fields, as `erase` requires. */
export const erasableShop = (serveOptions: object = {}) => recordedShop({ events: erasableEvents }, serveOptions);
