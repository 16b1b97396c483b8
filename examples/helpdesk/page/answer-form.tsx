import { useCallback, useState } from 'react';

/** An answer that has not been sent yet. */
export interface Draft {
  readonly text: string;
  readonly caret: number;
}

interface AnswerFormProps {
  readonly draft: Draft;
  readonly onChange: (draft: Draft) => void;
  readonly onSend: () => void;
}

export function AnswerForm({ draft, onChange, onSend }: AnswerFormProps) {
  // A card that changes column is mounted again. The agent then types on, unless the focus is somewhere else.
  const [caret] = useState(draft.caret);
  const resume = useCallback(
    (input: HTMLInputElement | null) => {
      const focused = document.activeElement;
      if (focused !== document.body && !input?.closest('article')?.contains(focused)) return;
      input?.focus();
      input?.setSelectionRange(caret, caret);
    },
    [caret],
  );
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        onSend();
      }}
    >
      <input
        ref={resume}
        value={draft.text}
        onChange={({ target }) => onChange({ text: target.value, caret: target.selectionEnd ?? 0 })}
        aria-label="Your answer"
        placeholder="Type, then Enter"
        pattern=".*\S.*"
        required
      />
    </form>
  );
}
