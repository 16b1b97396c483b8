// Events and `meta` declare their personal fields. An erasure replaces exactly these.
import { event } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { ERASABLE } from '../harness/kinds.js';
import type { Row } from '../harness/store-types.js';
import { Noted } from './events.js';

const personal = {
  table: 'people',
  key: 'person',
  fields: { text: 'gone', amount: 0 },
  from: { text: 'city' },
} as const;

export const personalFields = feature({
  name: 'personal fields',
  kinds: ERASABLE,
  start: ({ model }, tookEffect) => ({
    options: () => ({
      events: { Noted: event(Noted, { personal }) },
      personalMeta: { table: 'people', key: 'person', fields: { age: undefined } },
    }),
    eraseDeclared({ table, key, fields }) {
      function replace(data: Row, whole: Row, withCity: Row): Row {
        if (table !== 'people' || data['person'] !== key) return data;
        tookEffect();
        return { ...data, ...(fields === undefined ? { ...whole, person: 'erased' } : 'city' in fields && withCity) };
      }
      model.rewriteFacts(
        (data) => replace(data, { text: 'gone', amount: 0 }, { text: 'gone' }),
        (meta) => replace(meta, { age: undefined }, {}),
      );
    },
  }),
});
