import { ignoreRejection, SerialQueue } from '../../../core/facade.js';
import type { AgreementFile } from '../../../store/facade.js';
import { OutcomeDigests } from '../applying/outcome-digests.js';
import type { Check } from '../envelope.js';
import type { Runtime } from '../runtime.js';
import type { LoadedMachine } from '../state/node-machines.js';
import type { Alarms } from './alarms.js';
import type { ClusterDispute, MemberAgreement } from './divergence-types.js';
import {
  divergenceRefusal,
  isParty,
  isSameState,
  NO_FINDINGS,
  type Evidence,
  type Findings,
  type Judgement,
} from './findings.js';

/** The content of the file `memoir-agreement`. See docs/internals/format.md. */
interface Stored extends Omit<Evidence, 'samples' | 'canOmitTexts'> {
  /** The verdict on this node. */
  readonly divergedAt?: number;
}

/** How long a dispute must last before it is reported, in ms. Most end with the next report of a third member. */
const DISPUTE_MS = 1000;

/** What a node knows of the agreement between its own state and those of the other members. */
export class Agreement {
  readonly digests = new OutcomeDigests();
  readonly alarms: Alarms;
  readonly #runtime: Runtime;
  readonly #onAccused: () => void;
  readonly #saves = new SerialQueue();
  #file: AgreementFile | undefined;
  #stored: Stored = { lineage: '', stateId: '', findings: NO_FINDINGS };
  #savedText: string | undefined;
  #judgement: Judgement | undefined;
  /** The first difference from the leader that needs no majority: in a result, or in a stored check without a sum. */
  #mismatch: { readonly index: number; readonly isOfResult: boolean } | undefined;
  #disputedSince = Infinity;
  #reportedDispute: 'awaits voters' | 'no majority' | undefined;

  /** @param onAccused is called when this node gets a verdict, or becomes a party to a dispute */
  constructor(runtime: Runtime, alarms: Alarms, onAccused: () => void) {
    this.#onAccused = onAccused;
    this.#runtime = runtime;
    this.alarms = alarms;
  }

  async open(machine: LoadedMachine, file: AgreementFile | undefined): Promise<void> {
    this.#file = file;
    const stored = machine.isActive ? ((await file?.read()) as Stored | undefined) : undefined;
    if (stored?.lineage !== machine.fsm.store.lineage) return await this.begin(machine, stored?.copy);
    this.#stored = stored;
    this.#savedText = JSON.stringify(stored);
    this.digests.reset(machine);
    if (stored.divergedAt !== undefined) this.alarms.divergedFromMajority('this node', stored.divergedAt);
  }

  /** Call when the state was replaced, or has a new lineage. It ends the findings about this node. */
  async begin(machine: LoadedMachine, copy?: Evidence['copy']): Promise<void> {
    const { lineage } = machine.fsm.store;
    const findings = lineage === this.lineage ? without(this.findings, this.#stored.stateId) : NO_FINDINGS;
    this.#stored = { lineage, stateId: this.#runtime.randomId(), copy, findings };
    this.#judgement = undefined;
    this.#mismatch = undefined;
    this.digests.reset(machine);
    this.#reportDispute();
    if (machine.isActive) await this.#save();
  }

  /** Call before a copy replaces the state, so that it does not count after a crash either. */
  async expectCopy(): Promise<void> {
    this.#stored = { ...this.#stored, copy: {} };
    await this.#save();
  }

  get lineage(): string {
    return this.#stored.lineage;
  }

  get findings(): Findings {
    return this.#stored.findings;
  }

  /** The last judgement; before the first one, only the stored findings. */
  get judgement(): Judgement {
    const { lineage, findings } = this;
    return this.#judgement ?? { lineage, findings, confirmed: [], awaited: [], wanted: [] };
  }

  /** True while absent voters could decide a dispute. */
  get awaitsVoters(): boolean {
    return this.judgement.awaited.length > 0;
  }

  get evidence(): Evidence {
    const { divergedAt: _, ...stored } = this.#stored;
    return { ...stored, samples: this.digests.samples(this.judgement.wanted), canOmitTexts: true };
  }

  get hasDiverged(): boolean {
    return this.#stored.divergedAt !== undefined;
  }

  /** True if the node's history may be wrong, so that a copy must replace it instead of continuing it. */
  get isSuspect(): boolean {
    return this.hasDiverged || this.#mismatch?.isOfResult === false;
  }

  get dispute(): ClusterDispute | undefined {
    const { disputes } = this.findings;
    if (disputes.length === 0) return undefined;
    const index = Math.min(...disputes.map((one) => one.index));
    const ids = new Set(disputes.flatMap(({ parties }) => parties.map(({ id }) => id)));
    const { awaited } = this.judgement;
    const outlook = awaited.length > 0 ? `the verdict waits for ${awaited.join(', ')}` : 'no majority agrees';
    const problem = `${[...ids].sort().join(', ')} have diverged from each other at entry ${index}, and ${outlook}`;
    return { index, awaited, problem };
  }

  isDisputed(id: string): boolean {
    return this.findings.disputes.some((dispute) => isParty(dispute, id));
  }

  /** Describes the verdict on this node, if it has one. */
  problemOf(who: string): string | undefined {
    return this.hasDiverged ? `${who} has diverged from the majority at entry ${this.#stored.divergedAt}` : undefined;
  }

  /** Describes the dispute, if this node's present state is a party to it. */
  get ownDispute(): string | undefined {
    const { stateId, findings } = this.#stored;
    const isOwn = findings.disputes.some(({ parties }) => parties.some((one) => one.stateId === stateId));
    return isOwn ? this.dispute!.problem : undefined;
  }

  /** @throws `LogRefused` if this node has diverged */
  refuseIfDiverged(what: string, who = 'this node'): void {
    if (this.hasDiverged) throw divergenceRefusal(what, this.problemOf(who)!);
  }

  /** Call before this node's state is given to the others. @throws `LogRefused` if it may be that of a minority */
  refuseIfInDoubt(what: string): void {
    const problem = this.problemOf('this node') ?? this.dispute?.problem;
    if (problem !== undefined) throw divergenceRefusal(what, problem);
  }

  /** @param listed what the leader has last said of this node */
  status(id: string, listed: MemberAgreement | undefined): MemberAgreement & { readonly dispute?: ClusterDispute } {
    const dispute = this.#reportedDispute && this.dispute;
    const disputedAt = this.isDisputed(id) ? dispute?.index : undefined;
    const divergedAt = this.#stored.divergedAt ?? disputedAt ?? this.#mismatch?.index;
    const agreement = this.hasDiverged ? 'diverged' : this.#judgement && listed?.agreement;
    return {
      ...(agreement && { agreement }),
      ...(divergedAt !== undefined && { divergedAt }),
      ...(dispute && { dispute }),
    };
  }

  onCheck(check: Check): void {
    const index = this.digests.compare(check);
    if (index === undefined || this.#mismatch !== undefined || this.hasDiverged) return;
    this.#mismatch = { index, isOfResult: check.sum !== undefined };
    this.alarms.divergedFromLeader('this node', index);
  }

  /** Call when a majority agrees with this node. That overrules a stored check without a sum. */
  onAgreed(): void {
    if (this.#mismatch?.isOfResult === false) this.#mismatch = undefined;
  }

  /** Takes over the leader's conclusions. Do not call it while the state is replaced. @param id that of this node */
  adopt(judgement: Judgement, id: string): void {
    if (judgement.lineage !== this.lineage) return;
    const { findings, confirmed } = judgement;
    const own = { id, stateId: this.#stored.stateId };
    const verdict = findings.diverged.find((one) => isSameState(one, own));
    // Answers can arrive out of order, and an older one must not end the verdict.
    if (this.hasDiverged && verdict === undefined) return;
    const isNew = verdict !== undefined && !this.hasDiverged;
    const disputeBefore = this.ownDispute;
    const copy = confirmed.some((one) => isSameState(one, own)) ? undefined : this.#stored.copy;
    this.#stored = { ...this.#stored, findings, copy, ...(verdict && { divergedAt: verdict.index }) };
    this.#judgement = judgement;
    // The next judgement repeats a save that has failed.
    if (this.digests.checkedIndex !== undefined) ignoreRejection(this.#save());
    if (isNew || (disputeBefore === undefined && this.ownDispute !== undefined)) this.#onAccused();
    if (isNew) this.alarms.divergedFromMajority('this node', verdict.index);
    this.#reportDispute();
  }

  whenSaved(): Promise<void> {
    return this.#saves.whenIdle();
  }

  #reportDispute(): void {
    const { dispute } = this;
    if (dispute === undefined) {
      this.#disputedSince = Infinity;
      this.#reportedDispute = undefined;
      return;
    }
    const now = this.#runtime.elapsed();
    const kind = this.awaitsVoters ? 'awaits voters' : 'no majority';
    this.#disputedSince = Math.min(this.#disputedSince, now);
    if (now - this.#disputedSince < DISPUTE_MS || kind === this.#reportedDispute) return;
    this.#reportedDispute = kind;
    this.alarms.disputed(dispute);
  }

  #save(): Promise<void> {
    return this.#saves.run(async () => {
      const text = JSON.stringify(this.#stored);
      if (text !== this.#savedText) await this.#file?.write(text);
      this.#savedText = text;
    });
  }
}

function without({ diverged, disputes }: Findings, stateId: string): Findings {
  return {
    diverged: diverged.filter((one) => one.stateId !== stateId),
    disputes: disputes.filter(({ parties }) => parties.every((one) => one.stateId !== stateId)),
  };
}
