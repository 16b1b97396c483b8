import type { CommandSettings } from '../../commands/commands-feature.js';
import type { EventParts } from '../../commands/events/events-feature.js';
import type { QuotaParts } from '../../constraints/quotas/quotas-feature.js';
import type { TimerParts } from '../../commands/timers/timers-feature.js';
import type { DigestedSettings } from './definition-digests.js';
import type { PurityWatch } from './purity-watch.js';
import type { UnrecordedRules } from '../upgrade/recorded-rules.js';

export type MachineParts = EventParts &
  QuotaParts &
  TimerParts & { readonly settings: DigestedSettings & CommandSettings & MachineNeeds };

interface MachineNeeds {
  readonly purityWatch: PurityWatch | undefined;
  readonly machine:
    | {
        readonly bare?: { readonly lineage: string | undefined } | undefined;
        readonly unrecordedRules?: UnrecordedRules | undefined;
      }
    | undefined;
}
