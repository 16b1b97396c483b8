import * as t from 'io-ts';

import { valueCoder, type ValueCoder } from '../core/facade.js';
import type { Call } from '../commands/run-once.js';

/** The call in an entry, as canonical JSON whatever the codec of inputs is. See src/log/format/format.md. */
export function callCoder(): ValueCoder<Call> {
  const codec: t.Mixed = t.intersection([
    t.type({ user: t.type({ id: t.union([t.string, t.number]) }), retentionMs: t.number }),
    t.partial({ refusal: t.type({ code: t.string }), after: t.string, trace: t.type({ traceparent: t.string }) }),
    t.partial({ hidden: t.array(t.tuple([t.string, t.string])) }),
    t.union([
      t.type({ client: t.string, sequence: t.number, confirmed: t.number }),
      t.type({ id: t.string, digest: t.number }),
    ]),
  ]);
  const plain = valueCoder(t.unknown);
  return {
    encode: (call) => plain.encode(call),
    decode(bytes) {
      const call = plain.decode(bytes);
      if (codec.is(call)) return call as Call;
      throw new TypeError('its call lacks the user, the sequence or the id');
    },
  };
}
